// The deduplication tables of a node stay within its memory, however many partitions it has.
#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

#include "tests/sim/cluster/repartitioning_nodes.h"

namespace quorate::sim {
namespace {

class TrimmingTest : public ::testing::Test, protected RepartitioningNodes {
 protected:
  static constexpr size_t kRoom = size_t{16} << 10;  // for about 100 ids
  static constexpr int kWrites = 400;

  TrimmingTest() : RepartitioningNodes(/*seed=*/77, /*nodes=*/3) {}

  client::IncrementResult Add(int key, std::optional<client::RequestId> id = std::nullopt) {
    return Await<client::IncrementResult>([&](auto done) {
      client_.core().Increment(kExpiring, std::to_string(key), 1,
                               {.timeout = kTimeout, .request_id = id}, done);
    });
  }
  void FoundAndFill() {
    FoundWith({.replicas = 3, .partitions = 8});
    for (int key = 0; key < kWrites; ++key) {
      const client::IncrementResult added = Add(key);
      ASSERT_TRUE(added.ok()) << added.status;
      ids_.push_back(added.request_id);
      scheduler_.RunFor(std::chrono::milliseconds(100));
    }
  }
  uint64_t MemoryOf(uint32_t machine) {
    uint64_t bytes = 0;
    for (const ReplicaStats& replica : cluster_.node(machine)->replica_host()->Stats().replicas) {
      bytes += replica.request_memory_bytes;
    }
    return bytes;
  }
  void RestartWith(uint32_t machine, size_t room) {
    cluster_.replication().request_memory_bytes = room;
    cluster_.Crash(machine, CrashKind::kPowerLoss);
    ASSERT_TRUE(cluster_.Start(machine).ok());
  }
  void ExpectOnlyOldIdsAreForgotten() {
    EXPECT_EQ(Add(0, ids_.front()).reason, client::Reason::kRequestIdExpired);
    EXPECT_EQ(Read(kExpiring, "0").value, "1");
    EXPECT_EQ(Add(kWrites - 1, ids_.back()).value, 1);
  }

  std::vector<std::optional<client::RequestId>> ids_;
};

TEST_F(TrimmingTest, OldIdsGoAndNoWriteIsAppliedTwice) {
  cluster_.replication().request_memory_bytes = kRoom;
  FoundAndFill();
  scheduler_.RunFor(3 * kSecond);
  for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
    EXPECT_LE(MemoryOf(machine), kRoom);
    EXPECT_GE(MemoryOf(machine), kRoom / 2);
  }
  ExpectOnlyOldIdsAreForgotten();
  const uint64_t trims = cluster_.Sum("quorate_request_memory_trims_total");
  scheduler_.RunFor(10 * kSecond);
  EXPECT_EQ(cluster_.Sum("quorate_request_memory_trims_total"), trims) << "it comes to rest";
  CrashAll(CrashKind::kPowerLoss);
  ASSERT_TRUE(cluster_.HealAll().ok());
  ExpectOnlyOldIdsAreForgotten();
}

TEST_F(TrimmingTest, AFollowerWithLessMemoryHasIdlePartitionsTrimmed) {
  FoundAndFill();
  // After the last consistency check and a clean stop, it has no entry to apply when it starts.
  scheduler_.RunFor(40 * kSecond);
  cluster_.Stop(3, CrashKind::kProcess);
  ASSERT_TRUE(Within(10 * kSecond, [this] { return !cluster_.IsRunning(3); }));
  ASSERT_GT(MemoryOf(1), 3 * kRoom);
  cluster_.replication().request_memory_bytes = kRoom;
  ASSERT_TRUE(cluster_.Start(3).ok());
  scheduler_.RunFor(std::chrono::milliseconds(900));
  EXPECT_GT(MemoryOf(3), 3 * kRoom);
  scheduler_.RunFor(8 * kSecond);  // too short for any leader to return to it
  EXPECT_LE(MemoryOf(3), kRoom);
  EXPECT_GE(MemoryOf(3), kRoom / 2);
  EXPECT_EQ(MemoryOf(1), MemoryOf(3));
}

TEST_F(TrimmingTest, FormerPartitionsAreTrimmedEvenToNothing) {
  FoundAndFill();
  Repartition({.partitions = 16});
  scheduler_.RunFor(15 * kSecond);
  ASSERT_GT(MemoryOf(1), 6 * kRoom);
  RestartWith(3, 0);
  scheduler_.RunFor(9 * kSecond);
  EXPECT_EQ(MemoryOf(1), 0U);
  CrashAll(CrashKind::kPowerLoss);
  ASSERT_TRUE(cluster_.HealAll().ok());
  EXPECT_EQ(Add(kWrites - 1, ids_.back()).reason, client::Reason::kRequestIdExpired);
  EXPECT_EQ(Add(kWrites - 1).value, 2);
}

}  // namespace
}  // namespace quorate::sim
