#include "server/admin/state_answer.h"

#include <memory>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "server/cluster/state/cluster_state.h"
#include "tests/fakes/fake_replica_host.h"

namespace quorate {
namespace {

// Keyspaces "a", "b" and "c" with two partitions each, of groups 10 and 11, 20 and 21, 30 and 31,
// all led by node 1, as the meta group is.
class StateAnswerTest : public ::testing::Test {
 protected:
  StateAnswerTest() {
    internal::v1::ClusterState state;
    state.set_cluster_id(std::string(16, '\x01'));
    state.set_epoch(5);
    state.add_nodes()->mutable_node()->set_node_id(1);
    state.add_meta_replicas()->set_node_id(1);
    host_.leaders[GroupId(0)] = NodeId(1);
    for (uint64_t number = 1; number <= 3; ++number) {
      kv::v1::Keyspace& keyspace = *state.add_keyspaces();
      keyspace.set_name(std::string(1, static_cast<char>('a' + number - 1)));
      for (uint64_t group = 10 * number; group < 10 * number + 2; ++group) {
        keyspace.add_partitions()->set_group_id(group);
        host_.leaders[GroupId(group)] = NodeId(1);
      }
    }
    view_ = std::make_unique<const ClusterView>(std::move(state), NodeId(1));
  }

  [[nodiscard]] kv::v1::GetClusterStateResponse Ask(const std::vector<std::string>& names,
                                                    uint64_t known_epoch = 0) const {
    kv::v1::GetClusterStateRequest request;
    request.set_named_only(true);
    request.mutable_keyspaces()->Assign(names.begin(), names.end());
    request.set_known_epoch(known_epoch);
    return StateAnswerOf(*view_, host_, request);
  }
  static std::string NamesIn(const kv::v1::GetClusterStateResponse& answer) {
    std::string names;
    for (const kv::v1::Keyspace& keyspace : answer.keyspaces()) {
      names += keyspace.name();
    }
    return names;
  }

  fakes::FakeReplicaHost host_{NodeId(1)};
  std::unique_ptr<const ClusterView> view_;
};

TEST_F(StateAnswerTest, WhoNamesNothingGetsAll) {
  const auto answer = StateAnswerOf(*view_, host_, {});
  EXPECT_FALSE(answer.named_only());
  EXPECT_EQ(answer.cluster_id(), HexId(view_->state().cluster_id()));
  EXPECT_EQ(answer.nodes_size(), 1);
  EXPECT_EQ(NamesIn(answer), "abc");
  EXPECT_EQ(answer.leaders_size(), 7);
  EXPECT_EQ(answer.meta().replicas_size(), 1);
}

TEST_F(StateAnswerTest, WhatIsNamedComesOnceWithItsLeaders) {
  const auto answer = Ask({"c", "absent", "a", "c", "c"});
  EXPECT_TRUE(answer.named_only());
  EXPECT_EQ(answer.epoch(), 5u);
  EXPECT_EQ(answer.nodes_size(), 1);
  EXPECT_EQ(NamesIn(answer), "ac");
  EXPECT_EQ(answer.leaders_size(), 1 + 4) << "the meta group's, too";
  EXPECT_EQ(NamesIn(Ask({})), "");
}

TEST_F(StateAnswerTest, LeadersAreToldWhereNothingElseIsNew) {
  const auto answer = Ask({"b"}, /*known_epoch=*/5);
  EXPECT_TRUE(answer.unchanged());
  EXPECT_EQ(answer.nodes_size() + answer.keyspaces_size(), 0);
  EXPECT_EQ(answer.leaders_size(), 1 + 2);
  EXPECT_EQ(NamesIn(Ask({"b"}, /*known_epoch=*/4)), "b");
}

}  // namespace
}  // namespace quorate
