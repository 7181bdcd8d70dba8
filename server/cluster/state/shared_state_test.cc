#include "server/cluster/state/shared_state.h"

#include <memory>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "proto/feature_level.h"
#include "server/cluster/state/cluster_delta.h"
#include "server/cluster/state/drawn_changes.h"

namespace quorate {
namespace {

using internal::v1::ClusterCommand;
using internal::v1::ClusterDelta;
using internal::v1::ClusterState;

ClusterDelta NextDelta(fakes::DrawnChanges* changes) {
  const ClusterCommand command = changes->Next();
  return DeltaOf(command, changes->state()).value();
}

// What a look through everything finds.
void ExpectAllGroupsFound(const SharedState& shared) {
  uint64_t groups = 0;
  for (const kv::v1::Keyspace& keyspace : shared.get().keyspaces()) {
    for (const kv::v1::PartitionPlacement& placement : keyspace.partitions()) {
      const GroupPlace found = shared.group(placement.group_id());
      ASSERT_EQ(found.keyspace, &keyspace);
      ASSERT_EQ(found.placement, &placement);
      ++groups;
    }
  }
  uint64_t found = 0;
  for (uint64_t group = 0; group <= shared.get().next_group_id(); ++group) {
    found += shared.group(group).placement == nullptr ? 0 : 1;
  }
  EXPECT_EQ(found, groups) << "groups of dropped keyspaces are found";
}

TEST(SharedStateTest, AfterChangesItIsWhatTheWholeStateWouldBe) {
  for (uint64_t seed = 1; seed <= 20; ++seed) {
    fakes::DrawnChanges changes(seed, seed % 2 == 0 ? kFeatureLevelKnown : 9);
    auto shared = std::make_shared<const SharedState>(changes.state());
    const auto first = shared;
    const std::string as_it_was = first->get().SerializeAsString();
    for (size_t round = 0; round < 100; ++round) {
      std::vector<ClusterDelta> deltas;
      while (deltas.size() <= round % 4) {
        deltas.push_back(NextDelta(&changes));
      }
      const SharedState whole(changes.state());
      deltas.back().set_sum(whole.sum());
      shared = SharedState::After(*shared, deltas);
      ASSERT_NE(shared, nullptr) << "seed " << seed;
      ASSERT_EQ(shared->get().SerializeAsString(), changes.state().SerializeAsString());
      ASSERT_EQ(shared->bytes(), whole.bytes());
      ExpectAllGroupsFound(*shared);
    }
    EXPECT_EQ(first->get().SerializeAsString(), as_it_was);
  }
}

TEST(SharedStateTest, WhatDidNotChangeIsSharedAndOutlivesWhereItWasFirst) {
  fakes::DrawnChanges changes(2);
  while (changes.state().keyspaces_size() < 3) {
    (void)changes.Next();
  }
  auto before = std::make_shared<const SharedState>(changes.state());
  ClusterCommand command;
  ClusterState state = changes.state();
  state.set_epoch(state.epoch() + 1);
  command.mutable_begin_move()->set_group_id(state.keyspaces(1).partitions(0).group_id());
  const auto after = SharedState::After(*before, {DeltaOf(command, state).value()});
  ASSERT_NE(after, nullptr);
  EXPECT_EQ(&after->get().keyspaces(0), &before->get().keyspaces(0));
  EXPECT_NE(&after->get().keyspaces(1), &before->get().keyspaces(1));
  EXPECT_EQ(&after->get().keyspaces(2), &before->get().keyspaces(2));
  before.reset();
  EXPECT_EQ(after->get().SerializeAsString(), state.SerializeAsString());
}

// A node whose disk went back may hold another state of the same epoch.
TEST(SharedStateTest, ChangesOfAnotherHistoryAreRefusedThoughTheEpochFits) {
  fakes::DrawnChanges changes(4);
  while (changes.state().epoch() < 20) {
    (void)changes.Next();
  }
  ClusterState other = changes.state();
  other.mutable_nodes(0)->mutable_node()->set_zone("elsewhere");
  const ClusterDelta unchecked = NextDelta(&changes);
  ClusterDelta delta = unchecked;
  delta.set_sum(SharedState(changes.state()).sum());
  EXPECT_EQ(SharedState::After(SharedState(other), {delta}), nullptr);
  EXPECT_EQ(SharedState::After(SharedState(changes.state()), {delta}), nullptr) << "a repeat";
}

// As they will lie once partitions are split: the children's groups are later ones.
TEST(SharedStateTest, GroupsAreFoundInWhateverOrderTheyLie) {
  ClusterState state;
  state.set_next_group_id(20);
  for (const auto& groups : {std::vector<uint64_t>{1, 9, 2, 10}, {3, 4, 5}, {6, 12, 7}, {}}) {
    kv::v1::Keyspace* const keyspace = state.add_keyspaces();
    for (const uint64_t group : groups) {
      keyspace->add_partitions()->set_group_id(group);
    }
  }
  ExpectAllGroupsFound(SharedState(state));
}

}  // namespace
}  // namespace quorate
