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
  NamedReplicas named{ReplicaId()};
  named.Add(SpecOf(10, 20));
  EXPECT_FALSE(named.IsLeftOver(ReplicaId(10)));
  EXPECT_FALSE(named.IsLeftOver(ReplicaId(20)));
  EXPECT_TRUE(named.IsLeftOver(ReplicaId(9)));
  EXPECT_TRUE(named.IsLeftOver(ReplicaId(11)));
  EXPECT_FALSE(named.IsLeftOver(ReplicaId(kFirstPermanentReplica.value() + 1)));
}

TEST(LeftoversTest, WhatTheStateOfTheSpecsDidNotKnowIsNot) {
  NamedReplicas named{ReplicaId()};
  EXPECT_FALSE(named.IsLeftOver(ReplicaId(9))) << "nothing says how late the specs are";
  named.Add(SpecOf(10, 20));
  EXPECT_FALSE(named.IsLeftOver(ReplicaId(21)));

  const NamedReplicas none{ReplicaId(30)};
  EXPECT_TRUE(none.IsLeftOver(ReplicaId(29))) << "the node has no replica any more";
  EXPECT_FALSE(none.IsLeftOver(ReplicaId(30)));
}

}  // namespace
}  // namespace quorate
