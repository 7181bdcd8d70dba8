#include "server/cluster/planning/move_end.h"

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace quorate {
namespace {

using ::testing::HasSubstr;
using ::testing::IsEmpty;

class MoveEndTest : public ::testing::Test {
 protected:
  MoveEndTest() {
    for (uint64_t node = 1; node <= 5; ++node) {
      state_.add_nodes()->mutable_node()->set_node_id(node);
      sights_[NodeId(node)].alive = true;
    }
  }
  void Remove(int node) {
    state_.mutable_nodes(node - 1)->mutable_node()->set_removed(true);
    sights_[NodeId(static_cast<uint64_t>(node))].alive = false;
  }
  // A replica's incarnation is its node's number, but for those that come: they are 10 more.
  std::string Why(const std::vector<uint64_t>& now, const std::vector<uint64_t>& coming) {
    kv::v1::PartitionPlacement moving;
    for (const uint64_t id : now) {
      Add(id, moving.add_replicas());
    }
    for (const uint64_t id : coming) {
      Add(id, moving.add_coming());
    }
    return WhyMoveCannotEnd(&keyspace_, moving, NodeConditions(state_, sights_));
  }
  static void Add(uint64_t incarnation, kv::v1::ReplicaRef* replica) {
    replica->set_incarnation(incarnation);
    replica->set_node_id(incarnation % 10);
  }

  internal::v1::ClusterState state_;
  NodeObservations sights_;
  kv::v1::Keyspace keyspace_;
};

TEST_F(MoveEndTest, ARaftGroupNeedsBothMajoritiesAndWhoComes) {
  sights_[NodeId(3)].alive = false;
  EXPECT_THAT(Why({1, 2, 3}, {1, 2, 14}), IsEmpty());
  EXPECT_THAT(Why({1, 2, 3}, {11, 2, 3}), HasSubstr("no majority without nodes 1 and 3"))
      << "what is built anew votes no more";
  sights_[NodeId(4)].alive = false;
  EXPECT_THAT(Why({1, 2, 3}, {1, 2, 14}), HasSubstr("is moving to node 4"));
  EXPECT_THAT(Why({1, 3, 4}, {1, 3, 15}), HasSubstr("no majority without nodes 3 and 4"));
  EXPECT_THAT(Why({1, 2, 3, 4, 5}, {1, 3, 4}), HasSubstr("no majority without nodes 3 and 4"));
  EXPECT_THAT(Why({3}, {15}), HasSubstr("no majority without node 3"));
  sights_[NodeId(2)].silent = {2};
  EXPECT_THAT(Why({1, 2, 3}, {1, 2, 15}), HasSubstr("no majority without nodes 2 and 3"));
}

TEST_F(MoveEndTest, ALostMajorityIsNamedOnceTheTargetIsGivenUp) {
  Remove(3);
  Remove(4);
  EXPECT_THAT(Why({1, 2, 3}, {1, 2, 14}), HasSubstr("is moving to node 4"));
  Remove(2);
  EXPECT_THAT(Why({1, 2, 3}, {1, 2, 14}), HasSubstr("no majority without nodes 2 and 3"));
}

TEST_F(MoveEndTest, ANewOwnerNeedsAllWhoMayHaveAWriteAlone) {
  keyspace_.mutable_policy()->set_replication(kv::v1::REPLICATION_QUORUM);
  EXPECT_THAT(Why({1, 2, 3}, {1, 2, 14}), IsEmpty());
  sights_[NodeId(3)].alive = false;
  EXPECT_THAT(Why({1, 2, 3}, {1, 2, 14}), IsEmpty()) << "two of three have each write";
  keyspace_.mutable_policy()->set_write_quorum(static_cast<kv::v1::QuorumSize>(1));
  EXPECT_THAT(Why({1, 2, 3}, {1, 2, 14}), HasSubstr("may be on node 3 alone"));
  EXPECT_THAT(Why({1, 2, 14}, {1, 2, 3}), HasSubstr("is moving to node 3")) << "turned back";
  Remove(3);
  EXPECT_THAT(Why({1, 2, 3}, {1, 2, 14}), IsEmpty()) << "what it had is lost";
  sights_[NodeId(2)].damaged = {2};
  EXPECT_THAT(Why({1, 2, 3}, {1, 2, 14}), HasSubstr("may be on node 2 alone"));
}

TEST_F(MoveEndTest, NodesAreNamedOnceEach) {
  EXPECT_EQ(NamesOf({NodeId(3)}), "node 3");
  EXPECT_EQ(NamesOf({NodeId(7), NodeId(3), NodeId(5), NodeId(3)}), "nodes 3, 5 and 7");
}

}  // namespace
}  // namespace quorate
