#include "server/cluster/state/cluster_delta.h"

#include <map>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "server/cluster/state/drawn_changes.h"

namespace quorate {
namespace {

using internal::v1::ClusterCommand;
using internal::v1::ClusterDelta;
using internal::v1::ClusterState;

TEST(ClusterDeltaTest, WhoGetsTheChangesHasTheStateByteForByte) {
  std::map<int, int> kinds;
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    fakes::DrawnChanges changes(seed);
    ClusterState copy = changes.state();
    for (int i = 0; i < 300; ++i) {
      const ClusterCommand command = changes.Next();
      const auto delta = DeltaOf(command, changes.state());
      ASSERT_TRUE(delta) << "everybody would need everything after " << command.DebugString();
      ASSERT_TRUE(ApplyDelta(&copy, *delta)) << "seed " << seed << command.DebugString();
      ASSERT_EQ(copy.SerializeAsString(), changes.state().SerializeAsString())
          << "seed " << seed << command.DebugString();
      ++kinds[command.change_case()];
    }
  }
  EXPECT_EQ(kinds.size(), 20u) << "some kind of command was never drawn";
  for (const auto& [kind, count] : kinds) {
    EXPECT_GE(count, 30) << "of kind " << kind;
  }
}

// A version that does not know them hands them on, and may be the one that others get the state
// from.
TEST(ClusterDeltaTest, FieldsOfLaterVersionsAreKept) {
  fakes::DrawnChanges changes(1);
  ClusterState before;
  ClusterCommand command;
  do {
    before = changes.state();
    command = changes.Next();
  } while (command.change_case() != ClusterCommand::kBeginMove ||
           command.begin_move().group_id() == 0);
  ClusterState after = changes.state();
  for (ClusterState* state : {&before, &after}) {
    const auto add = [](google::protobuf::Message* message, uint64_t value) {
      message->GetReflection()->MutableUnknownFields(message)->AddVarint(99, value);
    };
    add(state, state->epoch());
    for (kv::v1::Keyspace& keyspace : *state->mutable_keyspaces()) {
      add(&keyspace, 7);
      add(keyspace.mutable_partitions(0), 8);
    }
  }
  const ClusterDelta delta = DeltaOf(command, after).value();
  ASSERT_TRUE(ApplyDelta(&before, delta));
  EXPECT_EQ(before.SerializeAsString(), after.SerializeAsString());
}

TEST(ClusterDeltaTest, WhatGoesOnFromAnotherStateIsRefusedAndChangesNothing) {
  fakes::DrawnChanges changes(3);
  std::vector<ClusterState> states = {changes.state()};
  std::vector<ClusterDelta> deltas;
  while (deltas.size() < 50) {
    const ClusterCommand command = changes.Next();
    deltas.push_back(DeltaOf(command, changes.state()).value());
    states.push_back(changes.state());
  }
  for (size_t at = 0; at < states.size(); ++at) {
    for (size_t i = 0; i < deltas.size(); ++i) {
      ClusterState state = states[at];
      ASSERT_EQ(ApplyDelta(&state, deltas[i]), i == at);
      ASSERT_EQ(state.SerializeAsString(), states[i == at ? at + 1 : at].SerializeAsString());
    }
  }
  // One partition of a keyspace that is not there.
  ClusterDelta strange;
  strange.set_from_epoch(changes.state().epoch());
  strange.add_keyspaces()->set_keyspace_id(1'000'000);
  strange.mutable_keyspaces(0)->add_partitions()->set_partition(3);
  ClusterState state = changes.state();
  EXPECT_FALSE(ApplyDelta(&state, strange));
  EXPECT_EQ(state.SerializeAsString(), changes.state().SerializeAsString());
}

// A change of one partition out of thousands.
TEST(ClusterDeltaTest, AMoveCostsNoMoreWhereThereAreMorePartitions) {
  ClusterState state;
  state.set_epoch(9);
  kv::v1::Keyspace* const keyspace = state.add_keyspaces();
  std::vector<size_t> sizes;
  for (const int partitions : {1, 4096}) {
    while (keyspace->partitions_size() < partitions) {
      kv::v1::PartitionPlacement* const placement = keyspace->add_partitions();
      placement->set_group_id(1000 + static_cast<uint64_t>(keyspace->partitions_size()));
      placement->add_replicas()->set_node_id(1);
    }
    ClusterCommand command;
    command.mutable_begin_move()->set_group_id(1001);
    sizes.push_back(DeltaOf(command, state)->ByteSizeLong());
  }
  EXPECT_EQ(sizes[0], sizes[1]);
  EXPECT_LT(sizes[0], 100U);
}

}  // namespace
}  // namespace quorate
