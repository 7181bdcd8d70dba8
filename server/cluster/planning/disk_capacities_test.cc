// What the reconciler makes of disks that are full or have failed.
#include "server/cluster/planning/disk_capacities.h"

#include <cstdint>
#include <map>
#include <memory>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/cluster/planning/reconciler_fixture.h"

namespace quorate {
namespace {

using ::testing::AllOf;
using ::testing::Each;
using ::testing::Field;
using ::testing::HasSubstr;
using ::testing::IsEmpty;
using ::testing::SizeIs;

// All volumes have 1,000 GiB, and all figures here are GiB.
class DiskRoomsTest : public ReconcilerTest {
 protected:
  static constexpr uint64_t kGibibyte = uint64_t{1} << 30;

  // With all voters of the meta group.
  void Grow(uint64_t nodes) {
    Begin(nodes);
    Run();
  }
  void Use(uint64_t node, uint64_t used) {
    Sight(node).disk = {.total_bytes = 1000 * kGibibyte, .free_bytes = (1000 - used) * kGibibyte};
  }
  // Of each partition; told of the replicas that there are now.
  void Hold(const std::vector<uint64_t>& sizes) {
    std::map<uint64_t, ReplicaBytes> told;
    for (size_t i = 0; i < sizes.size(); ++i) {
      const PartitionPlacement placement = Partitions()[i];
      for (const kv::v1::ReplicaRef& replica : placement.replicas()) {
        told[replica.node_id()][replica.incarnation()] = sizes[i] * kGibibyte;
      }
    }
    for (const auto& [node, bytes] : told) {
      Sight(node).sizes = std::make_shared<const ReplicaBytes>(bytes);
    }
  }
  [[nodiscard]] std::vector<uint32_t> Moving() const {
    std::vector<uint32_t> moving;
    for (const PartitionPlacement& placement : Partitions()) {
      if (placement.coming_size() > 0) {
        moving.push_back(placement.partition());
      }
    }
    return moving;
  }
  // Four nodes; partitions of these sizes have to go from node 3 to node 4.
  void DrainWith(const std::vector<uint64_t>& sizes, uint64_t used_of_node_4) {
    Grow(4);
    Drain(3);
    Run();
    ClusterCommand undo;
    undo.mutable_set_node_state()->set_node_id(3);
    Apply(undo);
    AddKeyspace("orders", std::vector<Nodes>(sizes.size(), {1, 2, 3}));
    Hold(sizes);
    Use(4, used_of_node_4);
    Drain(3);
  }
};

TEST_F(DiskRoomsTest, WhatBeginsAndWhatIsOnItsWayFitTogether) {
  DrainWith({60, 60}, 700);
  Step();
  EXPECT_THAT(Moving(), SizeIs(1));
  EXPECT_THAT(Step(), IsEmpty());
  EXPECT_THAT(HeldUp(state_, sights_),
              AllOf(SizeIs(1), Each(Field(&BlockedPartition::why, HasSubstr("disk of node 4")))));
  EXPECT_TRUE(PlanReconciliation(state_, sights_).disks_are_tight);
  Use(4, 680);
  Step();
  EXPECT_THAT(Moving(), SizeIs(2)) << "80 % exactly";
  Use(4, 990);
  EXPECT_THAT(Step(), IsEmpty()) << "nothing is turned back";
}

TEST_F(DiskRoomsTest, WhatHasArrivedInPartIsNotCountedTwice) {
  DrainWith({60, 40}, 700);
  Sight(4).disk.free_bytes -= 1;
  Step();
  ASSERT_THAT(Moving(), testing::ElementsAre(0));
  Use(4, 750);
  Sight(4).sizes = std::make_shared<const ReplicaBytes>(ReplicaBytes{
      {ReplicaOn(NodeId(4), Partitions()[0].coming())->incarnation(), 50 * kGibibyte}});
  Step();
  EXPECT_THAT(Moving(), SizeIs(2));
}

TEST_F(DiskRoomsTest, WhatFitsNowhereIsInNobodysWay) {
  DrainWith({200, 200, 200, 200, 200, 200, 30, 30}, 700);
  Step();
  EXPECT_THAT(Moving(), testing::ElementsAre(6, 7));
  EXPECT_THAT(HeldUp(state_, sights_), SizeIs(6));
}

TEST_F(DiskRoomsTest, WhatIsLostMayFillADiskFurtherButNotUp) {
  DrainWith({30, 30}, 850);
  EXPECT_THAT(Step(), IsEmpty());
  Lose(3);
  Step();
  Step();
  EXPECT_THAT(Moving(), SizeIs(1));
}

TEST_F(DiskRoomsTest, AFullDiskThatHoldsNothingBackIsNoReasonToLookAgain) {
  Grow(3);
  Use(1, 0);
  Use(2, 900);
  EXPECT_FALSE(PlanReconciliation(state_, sights_).disks_are_tight);
}

TEST_F(DiskRoomsTest, WhatIsNotKnownStandsInNobodysWay) {
  DrainWith({900}, 0);
  Sight(4).disk = {};
  EXPECT_THAT(NextSteps(state_, sights_), SizeIs(1));
  EXPECT_FALSE(PlanReconciliation(state_, sights_).disks_are_tight);
  Use(4, 900);
  for (auto& [node, sight] : sights_) {
    sight.sizes = nullptr;
  }
  EXPECT_THAT(NextSteps(state_, sights_), SizeIs(1));
}

TEST_F(DiskRoomsTest, FiguresBeyondAllReasonAreOnlyLarge) {
  DrainWith({UINT64_MAX / kGibibyte, 1}, 0);
  Sight(1).disk = {.total_bytes = UINT64_MAX, .free_bytes = UINT64_MAX};
  Sight(2).disk = {.total_bytes = 1, .free_bytes = UINT64_MAX};
  Step();
  EXPECT_THAT(Moving(), testing::ElementsAre(1));
}

TEST_F(DiskRoomsTest, OnAVolumeThatOthersFillAClusterWorksWhileItIsSmall) {
  Begin(2);
  AddNode(3, "a");
  AddNode(4, "b");
  AddNode(5, "c");
  for (uint64_t node = 1; node <= 5; ++node) {
    Use(node, 850);
  }
  AddKeyspace("orders", std::vector<Nodes>(4, {1, 2, 3}));
  Hold({0, 2, 2, 11});
  EXPECT_THAT(DiskCapacities(state_, sights_).FullNodes(), IsEmpty())
      << "one is as good as another";
  Run();
  EXPECT_THAT(MetaNodes(), SizeIs(5));
  EXPECT_EQ(HeldBy(4) + HeldBy(5), 3u) << "all are spread over zones but the large one";
}

TEST_F(DiskRoomsTest, AnEmptyReplicaGoesToAFullDiskOnlyWhereThereIsNoChoice) {
  Grow(5);
  AddKeyspace("orders", {{1, 2, 3}, {1, 2, 3}, {1, 2, 3}, {1, 3, 5}});
  Use(4, 1000);
  Use(5, 100);
  Drain(3);
  Run();
  EXPECT_EQ(HeldBy(3), 0u);
  EXPECT_EQ(HeldBy(5), 4u);
  EXPECT_EQ(HeldBy(4), 0u);
  Drain(2);
  Run();
  EXPECT_EQ(HeldBy(4), 4u);
}

TEST_F(DiskRoomsTest, VotersOfTheMetaGroupAvoidFullDisksAndFailedStores) {
  Begin(4);
  Use(2, 900);
  Use(3, 100);
  const auto before = state_;
  Run();
  EXPECT_THAT(MetaNodes(), testing::UnorderedElementsAre(1, 3, 4));
  state_ = before;
  Sight(4).disk.failed = true;
  Run();
  EXPECT_THAT(MetaNodes(), testing::UnorderedElementsAre(1, 2, 3));
}

TEST_F(DiskRoomsTest, NothingGoesToAFailedStoreAndWhatWasOnItsWayIsTurnedBack) {
  DrainWith({1}, 0);
  Sight(4).disk.failed = true;
  EXPECT_THAT(Step(), IsEmpty());
  EXPECT_THAT(HeldUp(state_, sights_),
              testing::Contains(Field(&BlockedPartition::why, HasSubstr("failed on node 4"))));
  Sight(4).disk.failed = false;
  ASSERT_THAT(Step(), SizeIs(1));
  Sight(4).disk.failed = true;
  const auto steps = Step();
  ASSERT_THAT(steps, SizeIs(1));
  EXPECT_TRUE(steps[0].has_cancel_move());
}

TEST_F(DiskRoomsTest, ADamagedReplicaIsBuiltAnewInHalfOfWhatIsFree) {
  Grow(3);
  AddKeyspace("orders", std::vector<Nodes>(2, {1, 2, 3}));
  Hold({60, 60});
  for (const PartitionPlacement& placement : Partitions()) {
    Sight(3).damaged.insert(ReplicaOn(NodeId(3), placement.replicas())->incarnation());
  }
  Use(3, 0);
  Sight(3).disk.failed = true;
  EXPECT_THAT(Step(), IsEmpty());
  Use(3, 881);
  EXPECT_THAT(Step(), IsEmpty());
  EXPECT_THAT(HeldUp(state_, sights_),
              AllOf(SizeIs(2), Each(Field(&BlockedPartition::why, HasSubstr("disk is too full")))));
  Use(3, 880);
  EXPECT_THAT(Step(), SizeIs(1));
}

}  // namespace
}  // namespace quorate
