#include "server/cluster/state/lineage.h"

#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/cluster/state/cluster_delta.h"
#include "server/cluster/state/cluster_state.h"
#include "server/cluster/state/drawn_changes.h"
#include "server/cluster/state/state_lookup.h"
#include "server/cluster/state/state_recovery.h"

namespace quorate {
namespace {

using internal::v1::ClusterCommand;
using internal::v1::ClusterState;
using ::testing::HasSubstr;

// A state, and one life of a node that changes it. Copies go on by themselves.
struct History {
  History() {
    ClusterCommand command;
    command.mutable_init()->set_cluster_id(std::string(kIdBytes, 'C'));
    command.mutable_init()->set_meta_incarnation(1);
    *command.mutable_init()->mutable_first_node() = Record(1, 1);
    Do(command);
    Boot(2);
    Boot(3);
  }
  [[nodiscard]] History By(uint64_t other_origin) const {
    History other = *this;
    other.origin = other_origin;
    return other;
  }
  [[nodiscard]] History Recovered(uint64_t voter, uint64_t line) const {
    History other = By(9000 + voter);
    ClusterCommand command;
    *command.mutable_begin_line()->mutable_state() =
        FirstOfLine(state, {.voter = NodeId(voter), .line = line, .origin = other.origin}).value();
    other.state.Clear();
    EXPECT_TRUE(ApplyClusterCommand(&other.state, command).ok());
    return other;
  }

  static internal::v1::NodeRecord Record(uint64_t node, uint64_t boot) {
    internal::v1::NodeRecord record;
    record.set_disk_id(std::string(kIdBytes, static_cast<char>('a' + node)));
    record.set_boot(boot);
    record.mutable_node()->set_peer_address("peer");
    record.mutable_node()->set_weight(1);
    return record;
  }
  History& Do(ClusterCommand command) {
    command.set_origin(origin);
    const absl::Status status = ApplyClusterCommand(&state, command);
    EXPECT_TRUE(status.ok()) << status;
    return *this;
  }
  History& Boot(uint64_t node) {
    const auto* const known = FindNodeByDisk(state, Record(node, 1).disk_id());
    ClusterCommand command;
    auto& record = *command.mutable_upsert_node()->mutable_node();
    record = Record(node, known == nullptr ? 1 : known->boot() + 1);
    record.mutable_node()->set_feature_level(FeatureLevelIn(state));
    return Do(command);
  }
  // With one partition and one replica.
  History& Create(const std::string& name, uint64_t node) {
    ClusterCommand command;
    command.mutable_create_keyspace()->set_planned_epoch(state.epoch());
    kv::v1::Keyspace& keyspace = *command.mutable_create_keyspace()->mutable_keyspace();
    keyspace.set_name(name);
    keyspace.mutable_policy()->set_partitions(1);
    keyspace.mutable_policy()->set_replicas(1);
    keyspace.add_partitions()->add_replicas()->set_node_id(node);
    return Do(command);
  }
  History& Drop(const std::string& name) {
    ClusterCommand command;
    command.mutable_drop_keyspace()->set_name(name);
    command.mutable_drop_keyspace()->set_keyspace_id(FindKeyspace(state, name)->keyspace_id());
    return Do(command);
  }
  // Empty: the node follows.
  [[nodiscard]] std::string Refusal(uint64_t node, const History& offered) const {
    EXPECT_GT(offered.state.epoch(), state.epoch());
    return std::string(MayFollow(state, offered.state, NodeId(node)).message());
  }

  ClusterState state;
  uint64_t origin = 1;
};

TEST(DescentTest, EveryStateIsFollowedByAllLaterOnes) {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    fakes::DrawnChanges changes(seed);
    std::vector<ClusterState> states = {changes.state()};
    while (states.size() < 60) {
      changes.Next();
      for (const ClusterState& earlier : states) {
        ASSERT_TRUE(MayFollow(earlier, changes.state(), NodeId(1)).ok()) << seed;
        ASSERT_TRUE(IsOutsideDescent(MarkOf(changes.state()), earlier));
      }
      states.push_back(changes.state());
    }
    EXPECT_GT(changes.state().descent_size(), 3);
  }
}

TEST(DescentTest, WhatAnOldCopyMadeIsRefusedThoughItsEpochAndCountersAreHigher) {
  const History copy;
  const History real = History(copy).Create("real", 2);
  const History fork = copy.By(2).Create("other", 1).Create("another", 1).Boot(1);
  EXPECT_THAT(real.Refusal(2, fork), HasSubstr("went back in time"));
  EXPECT_EQ(copy.Refusal(2, fork), "") << "who has seen neither cannot tell";
}

TEST(DescentTest, ALifeThatMadeChangesInTwoHistoriesIsNotTheSameStretch) {
  const History copy;
  const History real = copy.By(2).Boot(1).Boot(1);
  const History fork = copy.By(3).Boot(2).By(2).Boot(1).Boot(1);
  EXPECT_NE(real.Refusal(2, fork), "");
}

TEST(DescentTest, OfStatesWithoutStretchesTheCountersMustNotGoBack) {
  History copy = History().By(0);
  copy.state.clear_descent();
  const History real = History(copy).Create("real", 2);
  EXPECT_NE(real.Refusal(2, History(copy).Boot(1).Boot(1)), "");
  EXPECT_EQ(real.Refusal(2, real.By(5).Boot(1)), "") << "upgraded since";
  EXPECT_NE(History(real).Boot(2).Refusal(2, real.By(5).Boot(1).Boot(1)), "");
}

TEST(DescentTest, ANodeThatWasAwayForLongerThanIsKeptFollows) {
  const History away = History().Create("kept", 2);
  History real = away;
  for (uint64_t life = 2; life < 2 * kStretchesMax; ++life) {
    real.origin = life;
    real.Boot(1);
  }
  EXPECT_EQ(real.state.descent_size(), kStretchesMax);
  EXPECT_EQ(away.Refusal(2, real), "");
  EXPECT_NE(away.Refusal(2, real.Recovered(1, 1)), "") << "nobody knows what that has lost";

  const ClusterState before = real.state;
  real.origin = 1;
  real.Boot(1);
  ClusterCommand command;
  *command.mutable_upsert_node()->mutable_node() = History::Record(1, 1);
  const auto delta = DeltaOf(command, real.state).value();
  EXPECT_LT(delta.ByteSizeLong(), 200u);
  ClusterState copy = before;
  ASSERT_TRUE(ApplyDelta(&copy, delta));
  EXPECT_EQ(copy.SerializeAsString(), real.state.SerializeAsString());
}

TEST(DescentTest, AMetaGroupThatLostWhatItsProposerHoldsChangesNothing) {
  History copy;
  const ClusterState before = copy.state;
  ClusterCommand command;
  *command.mutable_upsert_node()->mutable_node() = History::Record(1, 7);
  command.set_origin(2);
  *command.mutable_seen() = MarkOf(History(copy).Create("real", 2).state);
  EXPECT_THAT(std::string(ApplyClusterCommand(&copy.state, command).message()),
              HasSubstr("kvctl cluster recover"));
  EXPECT_EQ(copy.state.SerializeAsString(), before.SerializeAsString());
  ClusterState none;
  EXPECT_TRUE(absl::IsDataLoss(ApplyClusterCommand(&none, command))) << "it has lost all";
}

TEST(NewLineTest, WhoHoldsNothingThatWasLostFollowsIt) {
  const History behind = History().Create("kept", 2);
  const History base = History(behind).Create("later", 2);
  const History line = base.Recovered(1, 1).Drop("kept");
  EXPECT_EQ(behind.Refusal(2, line), "");
  EXPECT_EQ(base.Refusal(2, line), "");
  EXPECT_EQ(History(base).Boot(2).Create("lost", 3).Refusal(2, line), "");
}

TEST(NewLineTest, WhoWouldDeleteWhatLostChangesGaveItRefuses) {
  const History base;
  for (const uint64_t origin : {1, 2}) {  // in the same stretch, and in a further one
    const History ahead = base.By(origin).Create("lost", 2);
    EXPECT_THAT(ahead.Refusal(2, base.Recovered(1, 1)), HasSubstr("gave this node partition 0 of"));
  }
  // Under a number that the other history has given, too.
  const History fork = base.By(2).Create("forked", 2);
  EXPECT_THAT(fork.Refusal(2, History(base).Create("real", 2).Recovered(1, 1)),
              HasSubstr("forked"));
}

TEST(NewLineTest, WhoWouldBeginEmptyWhatLostChangesTookRefuses) {
  const History base = History().Create("dropped", 2);
  const History line = base.Recovered(1, 1);
  EXPECT_THAT(History(base).Drop("dropped").Refusal(2, line), HasSubstr("taken, partition 0"));
  ClusterCommand remove;
  remove.mutable_set_node_state()->set_node_id(2);
  remove.mutable_set_node_state()->set_drained(true);
  remove.mutable_set_node_state()->set_removed(true);
  EXPECT_THAT(History(base).Do(remove).Refusal(2, line), HasSubstr("removed this node"));
  EXPECT_THAT(History(base).Boot(4).Refusal(4, line), HasSubstr("let this node in"));
}

TEST(NewLineTest, WhoFollowedAnotherRecoveryBeginsNoReplicaOfTheOldLine) {
  const History base;
  const History created = History(base).Create("dropped", 2);
  const History first = base.Recovered(1, 1);
  ASSERT_EQ(History(created).Drop("dropped").Refusal(2, first), "");
  EXPECT_THAT(first.Refusal(2, created.Recovered(3, 2)), HasSubstr("partition 0 of dropped"));
}

TEST(NewLineTest, AKeyspaceThatEarlierVersionsMadeIsNotDeletedEither) {
  History copy = History().By(0);
  copy.state.clear_descent();
  const History real = History(copy).Create("real", 2);
  EXPECT_THAT(real.Refusal(2, copy.Boot(1).Boot(1).Recovered(1, 1)), HasSubstr("of real"));
}

TEST(NewLineTest, OfTwoRecoveriesToOneLineNeitherIsFollowedUntilAThird) {
  const History base = History().Create("kept", 2);
  const History first = base.Recovered(1, 1).Boot(1);
  const History second = base.Recovered(2, 1);
  EXPECT_NE(second.Refusal(2, first), "");
  EXPECT_EQ(second.Refusal(2, first.Recovered(1, 2)), "");
}

TEST(NewLineTest, NothingIsGivenThatTheOldLineMayHaveGiven) {
  const History base = History().Create("kept", 2);
  History old = base;
  for (uint64_t i = 0; i < 50; ++i) {
    old.Create("lost" + std::to_string(i), 2).Boot(4 + i);
  }
  const ClusterState line = base.Recovered(3, 1).state;
  EXPECT_GT(line.epoch(), old.state.epoch());
  EXPECT_GT(line.next_node_id(), old.state.next_node_id());
  EXPECT_GT(line.next_keyspace_id(), old.state.next_keyspace_id());
  EXPECT_GT(line.next_group_id(), old.state.next_group_id());
  EXPECT_GT(line.era(), old.state.era());
  EXPECT_GT(line.keyspaces(0).policy_epoch(), 1000u);
  EXPECT_GT(line.keyspaces(0).partitions(0).epoch(), 1000u);
  ASSERT_EQ(line.meta_replicas_size(), 1);
  EXPECT_EQ(line.meta_replicas(0).node_id(), 3u);
  EXPECT_GT(line.meta_replicas(0).incarnation(), old.state.next_incarnation());
  EXPECT_FALSE(IsLineToBegin(line));
}

TEST(NewLineTest, IsRefusedWhereNoErasAreLeft) {
  EXPECT_TRUE(absl::IsOutOfRange(
      FirstOfLine(History().state, {.voter = NodeId(1), .line = 200, .origin = 5}).status()));
}

TEST(NewLineTest, BeginsOnce) {
  const History base;
  History line = base.Recovered(1, 1).Create("new", 1);
  const std::string before = line.state.SerializeAsString();
  ClusterCommand again;
  *again.mutable_begin_line()->mutable_state() =
      FirstOfLine(base.state, {.voter = NodeId(1), .line = 1, .origin = 5}).value();
  EXPECT_EQ(line.Do(again).state.SerializeAsString(), before);
}

}  // namespace
}  // namespace quorate
