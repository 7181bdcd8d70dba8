// Copies of a replica over a link of 150 ms and 10 MB/s.
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "tests/sim/cluster/regional_nodes.h"

namespace quorate::sim {
namespace {

// The only replica of a partition moves into ap, or out of it.
class DistantCopyTest : public ::testing::Test, protected RegionalNodes {
 protected:
  DistantCopyTest() : RegionalNodes(/*seed=*/1, /*nodes=*/3) {
    cluster_.SetWriteBuffer(size_t{8} << 20);
    cluster_.replication().log_keep_bytes = 1 << 20;
    cluster_.replication().log_age_max = std::chrono::seconds(1);
    Found("first", 1);
  }

  kv::v1::PartitionPlacement Placement() {
    return cluster_.NewestView()->keyspace("t")->partitions(0);
  }
  uint64_t IdOn(uint32_t machine) { return cluster_.node(machine)->identity().node_id.value(); }
  void BeginMove(client::Replication replication) {
    client::Policy policy{.replication = replication, .partitions = 1, .atomic = false};
    policy.replicas = 1;
    Create("t", policy);
    WriteKeys("t", records_, value_);
    Separate();
    network_.SetDefaultRule({.bytes_per_second = 10'000'000});
    const uint64_t from = Placement().replicas(0).node_id();
    target_ = from == IdOn(3) ? 1 : 3;
    client_.core().MovePartition({.keyspace = "t", .from_node = from, .to_node = IdOn(target_)},
                                 /*cancel=*/false, {}, [](const auto&) {});
    AwaitCopied(1);
  }
  void AwaitCopied(size_t bytes) {
    const auto copied = [&] {
      return cluster_.Sum("quorate_snapshot_sent_bytes_total") +
             cluster_.Sum("quorate_owner_copy_bytes_total");
    };
    for (int i = 0; i < 2000 && copied() < bytes; ++i) {
      scheduler_.RunFor(std::chrono::milliseconds(10));
    }
    ASSERT_GE(copied(), bytes);
  }
  void ExpectMoved() {
    for (int i = 0; i < 1200 && !Placement().coming().empty(); ++i) {
      scheduler_.RunFor(std::chrono::milliseconds(100));
    }
    ASSERT_EQ(Placement().replicas(0).node_id(), IdOn(target_));
    network_.SetDefaultRule({});
    ExpectKeys("t", records_, value_);
  }
  void ExpectHalfOfTheLink(client::Replication replication) {
    BeginMove(replication);
    const MonotonicTime began = scheduler_.Now();
    const size_t bytes = static_cast<size_t>(records_) * value_.size();
    AwaitCopied(bytes);
    // The counters miss the first page's journey, or the last chunks'.
    const std::chrono::duration<double> took = scheduler_.Now() - began + 2 * kToAp;
    const double rate = static_cast<double>(bytes) / took.count();
    RecordProperty("bytes_per_second", static_cast<int>(rate));
    EXPECT_GE(rate, 5e6);
    ExpectMoved();
  }
  void ExpectToSurviveFaults(client::Replication replication) {
    records_ = 40;
    BeginMove(replication);
    network_.SetDefaultRule({.delay_max = std::chrono::milliseconds(30),
                             .loss = 0.05,
                             .duplicate = 0.1,
                             .reorder = 0.3});
    ExpectMoved();
  }

  const std::string value_ = std::string(250'000, 'v');
  int records_ = 96;
  uint32_t target_ = 0;
};

TEST_F(DistantCopyTest, ASnapshotFillsTheLink) { ExpectHalfOfTheLink(client::Replication::kRaft); }

TEST_F(DistantCopyTest, AnOwnersCopyFillsTheLink) {
  ExpectHalfOfTheLink(client::Replication::kQuorum);
}

TEST_F(DistantCopyTest, ASnapshotSurvivesAnUnreliableLink) {
  ExpectToSurviveFaults(client::Replication::kRaft);
}

TEST_F(DistantCopyTest, AnOwnersCopySurvivesAnUnreliableLink) {
  ExpectToSurviveFaults(client::Replication::kQuorum);
}

}  // namespace
}  // namespace quorate::sim
