// Tombstones in quorum keyspaces, which go when nothing is left that could come back.
#include <gtest/gtest.h>

#include <string>

#include "tests/sim/cluster/store_files.h"
#include "tests/sim/cluster/whole_nodes.h"

namespace quorate::sim {
namespace {

using std::chrono::minutes;
using std::chrono::seconds;

constexpr char kPurged[] = "purged";

class PurgeTest : public testing::TestWithParam<client::Conflict>, protected WholeNodes {
 protected:
  PurgeTest() : WholeNodes(19, 3) {
    Found("first", 1);
    client::Policy policy;
    policy.replication = client::Replication::kQuorum;
    policy.atomic = false;
    policy.partitions = 2;
    policy.conflict = GetParam();
    const auto created = Await<client::CreateKeyspaceResult>(
        [&](auto done) { client_.core().CreateKeyspace(kPurged, policy, {}, done); });
    EXPECT_TRUE(created.ok()) << created.status;
    scheduler_.RunFor(seconds(2));
  }

  void DeleteKeys(int count) {
    for (int i = 0; i < count; ++i) {
      const auto removed = Await<client::WriteResult>(
          [&](auto done) { client_.core().Delete(kPurged, KeyOf(i), {}, done); });
      ASSERT_TRUE(removed.ok()) << removed.status;
    }
  }
  // Tombstones and values that all owners have.
  uint64_t Records() {
    uint64_t records = 0;
    for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
      if (!cluster_.IsRunning(machine)) {
        continue;
      }
      for (const client::ReplicaStatus& replica : ReplicasOn(machine, kPurged)) {
        records += replica.records;
      }
    }
    return records;
  }
  uint64_t Purged() { return cluster_.Sum("quorate_purged_marks_total"); }
};

TEST_P(PurgeTest, MarksGoWhenAllOwnersAreEqual) {
  WriteKeys(kPurged, 20, "v");
  DeleteKeys(15);
  ASSERT_TRUE(scheduler_.RunUntilTrue([&] { return Purged() >= 45; }, minutes(2)));
  scheduler_.RunFor(seconds(20));
  EXPECT_EQ(Records(), 15u) << "five values on each owner";
  for (int i = 0; i < 20; ++i) {
    EXPECT_EQ(Read(kPurged, KeyOf(i)).ok(), i >= 15) << i;
  }
  WriteKeys(kPurged, 20, "again");
  ExpectKeys(kPurged, 20, "again");
}

// Method: an owner is away while keys that it has are removed, for far longer than tombstones are
// kept. Oracle: they are kept until it was there, and its values do not come back.
TEST_P(PurgeTest, tombstone_outlives_absent_owner_and_hints) {
  WriteKeys(kPurged, 10, "v");
  scheduler_.RunFor(seconds(5));
  cluster_.Crash(3, CrashKind::kPowerLoss);
  DeleteKeys(10);
  scheduler_.RunFor(minutes(5));
  EXPECT_EQ(Purged(), 0u);
  EXPECT_EQ(Records(), 20u) << "ten marks on each of two";
  ASSERT_TRUE(cluster_.Start(3).ok());
  ASSERT_TRUE(scheduler_.RunUntilTrue([&] { return Purged() >= 30; }, minutes(2)));
  scheduler_.RunFor(seconds(20));
  EXPECT_EQ(Records(), 0u);
  for (int i = 0; i < 10; ++i) {
    EXPECT_EQ(Read(kPurged, KeyOf(i)).reason, client::Reason::kKeyNotFound) << i;
  }
}

// Method: a copy of an owner's stores is taken, keys are removed, the tombstones of that go
// everywhere, and the owner gets its copy back, which has the keys' values. Oracle: while it is
// found out and rebuilt, and afterwards, all keys stay away.
class RestoredDiskTest : public PurgeTest {
 protected:
  static constexpr int kKeys = 10;

  void GoBackBehindThePurge() {
    WriteKeys(kPurged, kKeys, "v");
    scheduler_.RunFor(seconds(5));
    const StoreFiles copy = CopyStores(&cluster_.machine(3));
    DeleteKeys(kKeys);
    ASSERT_TRUE(scheduler_.RunUntilTrue([&] { return Purged() >= 3 * kKeys; }, minutes(2)));
    scheduler_.RunFor(seconds(20));
    ASSERT_EQ(Records(), 0u);
    RestoreStores(&cluster_, 3, copy);
    ASSERT_TRUE(cluster_.Start(3).ok());
  }
  int Found() {
    int found = 0;
    for (int i = 0; i < kKeys; ++i) {
      const auto read = Read(kPurged, KeyOf(i));
      found += read.ok() ? 1 : 0;
      EXPECT_TRUE(read.ok() || read.reason == client::Reason::kKeyNotFound) << read.status;
    }
    return found;
  }
};

TEST_P(RestoredDiskTest, restored_disk_cannot_resurrect) {
  GoBackBehindThePurge();
  for (int i = 0; i < 30; ++i) {
    ASSERT_EQ(Found(), 0) << i;
    scheduler_.RunFor(seconds(2));
  }
  EXPECT_EQ(Records(), 0u);
}

// What keeps them away is that others remember more than the disk does.
TEST_P(RestoredDiskTest, WithoutTheQuestionTheyComeBack) {
  cluster_.replication().held_at_start = false;
  GoBackBehindThePurge();
  scheduler_.RunFor(seconds(30));
  EXPECT_GT(Found(), 0);
}

INSTANTIATE_TEST_SUITE_P(Both, RestoredDiskTest,
                         testing::Values(client::Conflict::kLww, client::Conflict::kSiblings));
INSTANTIATE_TEST_SUITE_P(Both, PurgeTest,
                         testing::Values(client::Conflict::kLww, client::Conflict::kSiblings));

}  // namespace
}  // namespace quorate::sim
