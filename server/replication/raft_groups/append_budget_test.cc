#include "server/replication/raft_groups/append_budget.h"

#include <map>

#include "gtest/gtest.h"

namespace quorate {
namespace {

constexpr size_t kOneSlice = size_t{1} << 20;
constexpr NodeId kNode{3};

AppendBudget::Inflight To(NodeId node, size_t bytes, bool held_back = false) {
  return {.node = node, .bytes = bytes, .held_back = held_back};
}

// Groups with much to send, none of which hears anything. Each takes what it may.
size_t SendAll(AppendBudget& budget, uint64_t groups, size_t bytes) {
  for (uint64_t group = 1; group <= groups; ++group) {
    const size_t sent = std::min(bytes, budget.Allowance(GroupId(group), kNode));
    budget.Report(GroupId(group), {To(kNode, sent, sent < bytes)});
  }
  return budget.BytesTo(kNode);
}

TEST(AppendBudgetTest, BoundsTheSumAndNotEachGroup) {
  AppendBudget budget(8 * kOneSlice);
  EXPECT_LE(SendAll(budget, 1'000, 4 * kOneSlice), 12 * kOneSlice);
  EXPECT_EQ(budget.Allowance(GroupId(2'000), kNode.Next()), 8 * kOneSlice) << "another node";
}

TEST(AppendBudgetTest, OneGroupAloneHasAllOfIt) {
  AppendBudget budget(8 * kOneSlice);
  budget.Report(GroupId(1), {To(kNode, 3 * kOneSlice)});
  EXPECT_EQ(budget.Allowance(GroupId(1), kNode), 5 * kOneSlice);
}

// Each answer makes room for a slice. Whoever had one waits for all others.
TEST(AppendBudgetTest, GroupsTakeTurns) {
  AppendBudget budget(2 * kOneSlice);
  SendAll(budget, 10, 100 * kOneSlice);
  std::map<uint64_t, int> turns;
  for (int i = 0; i < 50; ++i) {
    for (uint64_t group = 1; group <= 10; ++group) {
      budget.Report(GroupId(group), {To(kNode, 0, true)});  // all was acknowledged
    }
    const auto next = budget.Next();
    ASSERT_TRUE(next.has_value());
    const size_t sent = budget.Allowance(*next, kNode);
    EXPECT_EQ(sent, kOneSlice);
    budget.Report(*next, {To(kNode, sent, true)});
    ++turns[next->value()];
  }
  for (uint64_t group = 1; group <= 10; ++group) {
    EXPECT_EQ(turns[group], 5) << group;
  }
}

TEST(AppendBudgetTest, SmallWritesGoPastTheLine) {
  AppendBudget budget(8 * kOneSlice);
  for (uint64_t group = 1; group <= 9; ++group) {
    budget.Report(GroupId(group), {To(kNode, group == 9 ? 0 : kOneSlice, true)});
  }
  EXPECT_EQ(budget.Allowance(GroupId(9), kNode), 0u) << "it waits for its turn";
  EXPECT_GT(budget.Allowance(GroupId(10), kNode), 0u);
}

// However it ends: nothing is given back, a group only stops telling of it.
TEST(AppendBudgetTest, WhatAGroupDoesNotTellOfIsNoMoreUnderWay) {
  AppendBudget budget(kOneSlice);
  budget.Report(GroupId(1), {To(kNode, kOneSlice), To(kNode.Next(), 7)});
  budget.Report(GroupId(2), {To(kNode, 0, true)});
  EXPECT_FALSE(budget.Next().has_value());
  budget.Report(GroupId(1), {To(kNode.Next(), 7)});
  EXPECT_EQ(budget.BytesTo(kNode), 0u);
  EXPECT_EQ(budget.BytesTo(kNode.Next()), 7u);
  EXPECT_EQ(budget.Next(), GroupId(2));
  budget.Report(GroupId(2), {});
  EXPECT_FALSE(budget.Next().has_value());
}

// While a damaged replica is rebuilt on its own node, both are members.
TEST(AppendBudgetTest, TwoReplicasOfAGroupOnOneNodeCountTogether) {
  AppendBudget budget(kOneSlice);
  budget.Report(GroupId(1), {To(kNode, 5), To(kNode, 6, true)});
  EXPECT_EQ(budget.BytesTo(kNode), 11u);
  EXPECT_EQ(budget.Next(), GroupId(1));
}

}  // namespace
}  // namespace quorate
