#include "server/cluster/planning/replacements.h"

#include <cstdint>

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

}  // namespace
}  // namespace quorate
