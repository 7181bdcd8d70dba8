// What a store of hints takes; what becomes of them is hint_keeper_test's.
#include "server/quorum/hint_store.h"

#include <memory>
#include <string>
#include <utility>

#include "common/testing/manual_loops.h"
#include "gtest/gtest.h"
#include "server/cluster/state/replica_specs.h"
#include "server/storage/version.h"
#include "tests/fakes/fake_replica_host.h"

namespace quorate::testing {
namespace {

constexpr uint64_t kSloppyGroup = 5;
constexpr NodeId kKeeper{2};

// Node 2 may keep 100 bytes for a partition of node 1.
class HintStoreTest : public ::testing::Test {
 protected:
  HintStoreTest() {
    internal::v1::ClusterState state;
    state.set_epoch(1);
    kv::v1::Keyspace& keyspace = *state.add_keyspaces();
    keyspace.mutable_policy()->set_replication(kv::v1::REPLICATION_QUORUM);
    keyspace.mutable_policy()->set_on_partition(kv::v1::ON_PARTITION_SLOPPY);
    kv::v1::PartitionPlacement& placement = *keyspace.add_partitions();
    placement.set_group_id(kSloppyGroup);
    placement.set_epoch(1);
    placement.add_replicas()->set_node_id(1);
    for (const uint64_t node : {uint64_t{1}, kKeeper.value()}) {
      state.add_nodes()->mutable_node()->set_node_id(node);
    }
    view_.Set(std::make_shared<ClusterView>(state, kKeeper));
    host_.leaders[GroupOfOwner(HintOwnerOf(kKeeper))] = kKeeper;
  }

  bool Takes(size_t bytes) {
    internal::v1::OwnerRequest request;
    request.set_group_id(kSloppyGroup);
    request.set_placement_epoch(1);
    request.mutable_merge()->set_key("k");
    request.mutable_merge()->set_value(std::string(bytes - 1, 'v'));
    request.mutable_merge()->set_version(Version::Make(1, ++stamp_).ToBytes());
    bool taken = false;
    store_.Serve(std::move(request), time_.Now() + std::chrono::seconds(1),
                 [&taken](const internal::v1::OwnerAnswer& answer) { taken = answer.code() == 0; });
    return taken;
  }

  ManualScheduler time_;
  fakes::FakeReplicaHost host_{kKeeper};
  PublishedView view_;
  MetricsRegistry metrics_;
  uint64_t stamp_ = 0;
  HintStore store_{{.clock = &time_, .host = &host_, .view = &view_, .metrics = &metrics_},
                   /*bytes_max=*/100};
};

TEST_F(HintStoreTest, ALookGivesBackWhatIsGoneButNotWhatWasTakenMeanwhile) {
  EXPECT_TRUE(Takes(80));
  EXPECT_FALSE(Takes(30));
  const uint64_t before = store_.bytes();
  EXPECT_TRUE(Takes(20));
  store_.Settle(before, /*found=*/10);
  EXPECT_EQ(store_.bytes(), 30u);
  EXPECT_FALSE(Takes(71));
  EXPECT_TRUE(Takes(70));
}

TEST_F(HintStoreTest, AHintIsUnscannedUntilALaterScanHasEnded) {
  EXPECT_FALSE(store_.HasUnscanned());
  store_.BeginScan();
  EXPECT_TRUE(Takes(10));
  store_.Settle(/*before=*/10, /*found=*/0);  // as if it had begun after the reservation
  EXPECT_EQ(store_.bytes(), 0u);
  EXPECT_TRUE(store_.HasUnscanned());
  store_.BeginScan();
  EXPECT_TRUE(store_.HasUnscanned());
  store_.Settle(/*before=*/0, /*found=*/10);
  EXPECT_FALSE(store_.HasUnscanned());
}

}  // namespace
}  // namespace quorate::testing
