#include "server/jobs/copy/copy_plan.h"

#include <chrono>
#include <memory>

#include "common/testing/manual_loops.h"
#include "gmock/gmock.h"
#include "server/cluster/planning/reconciler_fixture.h"

namespace quorate {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

constexpr uint64_t kGiB = uint64_t{1} << 30;

class CopyPlanTest : public ReconcilerTest {
 protected:
  // Each node has a disk of 100 GiB that is half full.
  void Fill(uint64_t nodes, uint64_t partition_bytes) {
    if (state_.epoch() == 0) {
      Begin(nodes, /*partitions=*/1);
    }
    for (const kv::v1::ReplicaRef& replica : state_.keyspaces(0).partitions(0).replicas()) {
      Sight(replica.node_id()).disk = {.total_bytes = 100 * kGiB, .free_bytes = 50 * kGiB};
      Sight(replica.node_id()).sizes =
          std::make_shared<ReplicaBytes>(ReplicaBytes{{replica.incarnation(), partition_bytes}});
    }
  }
  absl::Status Plan() {
    const ClusterView view(state_, NodeId(1));
    kv::v1::KeyspacePolicy to = state_.keyspaces(0).policy();
    to.set_partitions(4);
    return PlanCopy(view, liveness_, sights_, {}, state_.keyspaces(0), to).status();
  }

  ManualScheduler clock_;
  Liveness liveness_{&clock_, std::chrono::seconds(3)};
};

TEST_F(CopyPlanTest, RefusesACopyThatWouldFillADisk) {
  Fill(/*nodes=*/3, 29 * kGiB);
  EXPECT_TRUE(Plan().ok()) << Plan();
  Fill(/*nodes=*/3, 31 * kGiB);
  EXPECT_THAT(std::string(Plan().message()), HasSubstr("on node 1, which has room for 30720 MiB"));
}

TEST_F(CopyPlanTest, CountsOtherCopiesAndRestoresAtTheirFinalSize) {
  Fill(/*nodes=*/3, 20 * kGiB);
  AddKeyspace("other", {{1, 2, 3}});
  kv::v1::Keyspace& other = *state_.mutable_keyspaces(1);
  other.set_restoring(true);
  other.set_expected_bytes(11 * kGiB);
  EXPECT_THAT(std::string(Plan().message()), HasSubstr("room for 19456 MiB beside the copies"));

  const kv::v1::Keyspace restored = other;
  const auto fits = [&](uint64_t bytes) {
    return CheckCopyFits(ClusterView(state_, NodeId(1)), sights_, bytes, restored).ok();
  };
  other.clear_restoring();
  EXPECT_TRUE(fits(44 * kGiB)) << "a restore need leave only the reserve of 5 GiB";
  state_.mutable_keyspaces(0)->mutable_copy()->set_target_id(other.keyspace_id());
  EXPECT_TRUE(fits(24 * kGiB));
  EXPECT_FALSE(fits(26 * kGiB));
}

TEST_F(CopyPlanTest, AdvisesMorePartitionsForLargeOnes) {
  Fill(/*nodes=*/3, 8 * kGiB);
  EXPECT_THAT(PartitionAdvice(state_, sights_), IsEmpty());
  Fill(/*nodes=*/3, 20 * kGiB);
  EXPECT_THAT(PartitionAdvice(state_, sights_), ElementsAre(HasSubstr("orders --partitions 4")));
}

TEST_F(CopyPlanTest, AdvisesMorePartitionsForIdleNodes) {
  Fill(/*nodes=*/7, kGiB / 2);
  EXPECT_THAT(PartitionAdvice(state_, sights_), IsEmpty());
  Fill(/*nodes=*/7, kGiB);
  EXPECT_THAT(PartitionAdvice(state_, sights_), ElementsAre(HasSubstr("only 3 of 7 nodes")));
}

}  // namespace
}  // namespace quorate
