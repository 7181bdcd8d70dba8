#include "server/cluster/planning/replacements.h"

#include <cstdint>
#include <string>

#include "gtest/gtest.h"
#include "server/cluster/planning/reconciler_fixture.h"

namespace quorate {
namespace {

class MendingsTest : public ReconcilerTest {};

// The newcomer may have the only vote already, and writes that nobody else has: whoever is no
// longer named deletes what it holds.
TEST_F(MendingsTest, WhoTakesOverFromASingleReplicaGivesWayToNobody) {
  Begin(4);
  AddKeyspace("single", {{1}});
  Drain(1);
  Step();
  ASSERT_EQ(Partitions()[0].coming_size(), 1);
  const uint64_t newcomer = Partitions()[0].coming(0).node_id();
  Sight(newcomer) = {};  // silent for now
  Drain(newcomer);
  for (const Replacement& mending : ReplacementsFor(state_, sights_)) {
    EXPECT_FALSE(mending.begin) << mending.begin->DebugString();
  }
}

TEST_F(MendingsTest, APartitionThatCannotServeIsRepairedFirstAndAHiddenOneLast) {
  Begin(6);
  AddKeyspace("hidden", {{1, 2, 3}});
  AddKeyspace("degraded", {{1, 2, 3}});
  AddKeyspace("down", {{1, 3, 4}});
  for (kv::v1::Keyspace& keyspace : *state_.mutable_keyspaces()) {
    keyspace.mutable_policy()->set_replication(kv::v1::REPLICATION_QUORUM);
    keyspace.set_restoring(keyspace.name() == "hidden");
  }
  for (const uint64_t node : Nodes{3, 4}) {
    Lose(node);
    Drain(node, /*remove=*/true);
  }
  std::string order;
  for (const Replacement& each : ReplacementsFor(state_, sights_)) {
    order += each.keyspace->name() + " ";
  }
  EXPECT_EQ(order, "down degraded hidden ");
}

}  // namespace
}  // namespace quorate
