// What tests of a Group's parts share: a Raft group without hosts around it.
#ifndef SERVER_REPLICATION_RAFT_GROUPS_TEST_PARTS_H_
#define SERVER_REPLICATION_RAFT_GROUPS_TEST_PARTS_H_

#include <cstdint>
#include <utility>

#include "gtest/gtest.h"
#include "raft/testing/test_cluster.h"
#include "server/replication/host_context.h"
#include "server/replication/replica_spec.h"

namespace quorate {

// Replicas 1, 2 and 3, on nodes of these numbers; the first leads. A test gives a part the nodes of
// the core, and the time, as a Group does. There are no stores.
class GroupPartTest : public ::testing::Test {
 protected:
  GroupPartTest() : raft_(ThreeVoters()) {
    spec_.group = GroupId(7);
    spec_.self = ReplicaId(1);
    for (uint64_t id = 1; id <= 3; ++id) {
      spec_.members.emplace_back(ReplicaId(id), NodeId(id));
      raft_.Start(id);
    }
    raft_.Campaign(1);
    raft_.DeliverAll();
    EXPECT_EQ(raft_.Leader(), 1U);
  }

  raft::TestCluster raft_;
  ReplicaSpec spec_;  // the first replica's
  HostContext context_{Runtime(), WithoutStores(), ReplicaHost::Parts{}};

 private:
  static raft::TestGroup ThreeVoters() {
    raft::TestGroup group;
    group.initial.voters = {ReplicaId(1), ReplicaId(2), ReplicaId(3)};
    return group;
  }
  static ReplicaHost::Options WithoutStores() {
    ReplicaHost::Options options;
    options.held_at_start = false;
    return options;
  }
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_RAFT_GROUPS_TEST_PARTS_H_
