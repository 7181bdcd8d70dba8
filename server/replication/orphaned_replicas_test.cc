#include "server/replication/orphaned_replicas.h"

#include "gtest/gtest.h"
#include "server/replication/permanent_replica.h"

namespace quorate {
namespace {

ReplicaSpec SpecOf(uint64_t self, uint64_t other) {
  ReplicaSpec spec;
  spec.self = ReplicaId(self);
  spec.members = {{ReplicaId(self), NodeId(1)}, {ReplicaId(other), NodeId(2)}};
  return spec;
}

TEST(LeftoversTest, WhatNoSpecSpeaksOfIsLeftOver) {
  ReferencedReplicas named{ReplicaId()};
  named.Add(SpecOf(10, 20));
  EXPECT_FALSE(named.IsOrphan(ReplicaId(10)));
  EXPECT_FALSE(named.IsOrphan(ReplicaId(20)));
  EXPECT_TRUE(named.IsOrphan(ReplicaId(9)));
  EXPECT_TRUE(named.IsOrphan(ReplicaId(11)));
  EXPECT_FALSE(named.IsOrphan(ReplicaId(kFirstPermanentReplica.value() + 1)));
}

TEST(LeftoversTest, WhatTheStateOfTheSpecsDidNotKnowIsNot) {
  ReferencedReplicas named{ReplicaId()};
  EXPECT_FALSE(named.IsOrphan(ReplicaId(9))) << "nothing says how late the specs are";
  named.Add(SpecOf(10, 20));
  EXPECT_FALSE(named.IsOrphan(ReplicaId(21)));

  const ReferencedReplicas none{ReplicaId(30)};
  EXPECT_TRUE(none.IsOrphan(ReplicaId(29))) << "the node has no replica any more";
  EXPECT_FALSE(none.IsOrphan(ReplicaId(30)));
}

}  // namespace
}  // namespace quorate
