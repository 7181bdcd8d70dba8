#include "server/cluster/planning/rebuilds_for_space.h"

#include <memory>

#include "gmock/gmock.h"
#include "server/cluster/planning/balancing.h"
#include "server/cluster/planning/reconciler_fixture.h"
#include "server/cluster/state/cluster_state_moves.h"
#include "server/cluster/state/replica_specs.h"
#include "server/cluster/state/state_lookup.h"

namespace quorate {
namespace {

// Node 3 has two replicas of 40 GiB and 15 GiB free, and no room for their snapshots.
class RebuildsForSpaceTest : public ReconcilerTest {
 protected:
  RebuildsForSpaceTest() {
    Begin(/*nodes=*/3, /*partitions=*/2);
    SetSizes(1, 40, 30);
    SetSizes(2, 40, 30);
    SetSizes(3, 40, 40);
    Sight(3).disk = {.total_bytes = uint64_t{100} << 30, .free_bytes = uint64_t{15} << 30};
    Sight(3).without_room = {IncarnationOn(3, 0), IncarnationOn(3, 1)};
  }

  uint64_t IncarnationOn(uint64_t node, int partition) {
    return ReplicaOn(NodeId(node), state_.keyspaces(0).partitions(partition).replicas())
        ->incarnation();
  }
  void SetSizes(uint64_t node, uint64_t first_gib, uint64_t second_gib) {
    Sight(node).sizes = std::make_shared<ReplicaBytes>(ReplicaBytes{
        {IncarnationOn(node, 0), first_gib << 30}, {IncarnationOn(node, 1), second_gib << 30}});
  }
  // Applies the planned moves of partitions, and returns the replicas that they remove.
  std::vector<uint64_t> BeginRebuilds() {
    std::vector<uint64_t> leaving;
    for (const ClusterCommand& step : NextSteps(state_, sights_)) {
      if (step.begin_move().group_id() != 0) {
        leaving.push_back(step.begin_move().leaving(0));
        Apply(step);
      }
    }
    return leaving;
  }
};

TEST_F(RebuildsForSpaceTest, ASecondBeginsOnlyIfTheFirstStillLacksRoom) {
  EXPECT_EQ(BeginRebuilds(), std::vector{IncarnationOn(3, 1)}) << "it frees most";
  EXPECT_EQ(std::ranges::count(SpecsOf(state_, NodeId(3)), ReplicaId(IncarnationOn(3, 1)),
                               &ReplicaSpec::discarded),
            1);
  EXPECT_THAT(BeginRebuilds(), ::testing::IsEmpty());
  Sight(3).without_room.insert(Rebuilt(state_.keyspaces(0).partitions(1))->incarnation());
  Sight(3).disk.free_bytes = uint64_t{35} << 30;
  EXPECT_EQ(BeginRebuilds(), std::vector{IncarnationOn(3, 0)});
}

TEST_F(RebuildsForSpaceTest, ARebuildBeginsAgainIfItsSecondSnapshotDoesNotFit) {
  ASSERT_EQ(BeginRebuilds(), std::vector{IncarnationOn(3, 1)});
  const uint64_t rebuilt = Rebuilt(state_.keyspaces(0).partitions(1))->incarnation();
  Sight(3).without_room = {rebuilt};
  Sight(3).sizes = std::make_shared<ReplicaBytes>(ReplicaBytes{{rebuilt, uint64_t{30} << 30}});
  EXPECT_EQ(BeginRebuilds(), std::vector{rebuilt});
  EXPECT_EQ(
      std::ranges::count(SpecsOf(state_, NodeId(3)), ReplicaId(rebuilt), &ReplicaSpec::discarded),
      1);
  EXPECT_THAT(BeginRebuilds(), ::testing::IsEmpty());
}

TEST_F(RebuildsForSpaceTest, NothingIsDeletedWithoutAHealthyMajority) {
  Sight(2).without_room = {IncarnationOn(2, 0)};
  Sight(1).damaged = {IncarnationOn(1, 1)};
  Sight(2).reported = false;
  EXPECT_THAT(BeginRebuilds(), ::testing::IsEmpty());
  Sight(1).damaged = {};
  Sight(2).reported = true;
  Sight(2).without_room.insert(IncarnationOn(2, 1));
  EXPECT_THAT(BeginRebuilds(), ::testing::IsEmpty());
}

TEST_F(RebuildsForSpaceTest, NothingIsDeletedWhereTheOthersMayLoseWrites) {
  state_.mutable_keyspaces(0)->mutable_policy()->set_durability(kv::v1::DURABILITY_BUFFERED);
  EXPECT_THAT(BeginRebuilds(), ::testing::IsEmpty());
}

TEST_F(RebuildsForSpaceTest, NothingIsDeletedOnADiskThatIsTooSmallAnyway) {
  SetSizes(1, 50, 45);
  SetSizes(2, 50, 45);
  EXPECT_THAT(BeginRebuilds(), ::testing::IsEmpty());
  EXPECT_THAT(HeldUp(state_, sights_).at(0).why, ::testing::HasSubstr("node 3 needs a snapshot"));
}

TEST_F(RebuildsForSpaceTest, BalancingWaitsForNoCopyOrNewNodeWhileADiskIsLow) {
  state_.mutable_settings()->set_balance(true);
  state_.mutable_keyspaces(0)->set_copy_of(7);
  Sight(1).changed_lately = true;
  EXPECT_NE(WhyNotBalancing(state_, sights_, {}), "");
  Sight(3).disk.state = {.level = DiskLevel::kLow, .lasting = true};
  EXPECT_EQ(WhyNotBalancing(state_, sights_, {}), "");
}

}  // namespace
}  // namespace quorate
