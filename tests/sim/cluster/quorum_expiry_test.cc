// Values of quorum keyspaces expire by wall clocks, and then count as their own tombstones.
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <vector>

#include "proto/error_detail.h"
#include "tests/sim/cluster/expiring_nodes.h"

namespace quorate::sim {
namespace {

using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

// One partition on three of four machines.
class QuorumExpiryTest : public testing::Test, protected ExpiringNodes {
 protected:
  using Got = absl::StatusOr<kv::v1::GetResponse>;

  QuorumExpiryTest() : ExpiringNodes(31, 4) {}

  void Begin(client::Policy policy = {}) {
    policy.replication = client::Replication::kQuorum;
    policy.partitions = 1;
    policy.atomic = policy.atomic.value_or(false);
    FoundWith(policy);
    spare_ = Spare();
    owners_ = {1, 2, 3, 4};
    std::erase(owners_, spare_);
  }
  // With that owner as the coordinator.
  Got GetAt(uint32_t machine, const std::string& key = "k") {
    kv::v1::GetRequest request;
    request.mutable_header()->set_keyspace(kExpiring);
    request.set_key(key);
    return Await<Got>(
        [&](auto done) { cluster_.node(machine)->key_value_service()->Call({}, request, done); });
  }
  absl::Status PutAt(uint32_t machine, const std::string& key, uint64_t ttl_ms) {
    kv::v1::PutRequest request;
    request.mutable_header()->set_keyspace(kExpiring);
    request.set_key(key);
    request.set_ttl_ms(ttl_ms);
    return Await<absl::Status>([&](auto done) {
      cluster_.node(machine)->key_value_service()->Call(
          {}, request,
          [done](const absl::StatusOr<kv::v1::PutResponse>& got) { done(got.status()); });
    });
  }
  bool Hidden(uint32_t machine) {
    return ReasonOf(GetAt(machine).status()) == kv::v1::REASON_KEY_NOT_FOUND;
  }
  // R = 1: with nobody else to ask it shows "k" until `due`, and no longer.
  void ExpectAloneToKnow(uint32_t machine, MonotonicTime due) {
    CrashAll(CrashKind::kProcess, machine);
    ASSERT_LT(scheduler_.Now(), due - seconds(5));
    scheduler_.RunUntil(due - seconds(1));
    const Got got = GetAt(machine);
    ASSERT_TRUE(got.ok()) << got.status();
    EXPECT_NEAR(static_cast<double>(got->ttl_ms()), 1000, 100);
    scheduler_.RunUntil(due + milliseconds(100));
    EXPECT_TRUE(Hidden(machine));
  }
  void AwaitAtLeast(const std::string& metric, uint64_t count) {
    for (int i = 0; i < 1200 && cluster_.Sum(metric) < count; ++i) {
      scheduler_.RunFor(milliseconds(100));
    }
    ASSERT_GE(cluster_.Sum(metric), count) << metric;
  }

  std::vector<uint32_t> owners_;
  uint32_t spare_ = 0;
};

TEST_F(QuorumExpiryTest, ACoordinatorWhoseClockIsWrongEitherWayIsRefused) {
  Begin();
  SimClock& clock = cluster_.machine(owners_[0]).clock();
  for (const milliseconds wrong : {milliseconds(-1500), milliseconds(1500)}) {
    clock.JumpWall(wrong);
    const absl::Status refused = PutAt(owners_[0], "refused", 60'000);
    EXPECT_EQ(ReasonOf(refused), kv::v1::REASON_TOO_FEW_OWNERS) << wrong.count() << refused;
    EXPECT_TRUE(PutAt(owners_[1], "by another", 60'000).ok());
    clock.JumpWall(-wrong + wrong / 3);
    scheduler_.RunFor(seconds(2));  // its stamps do not go back with its clock
    EXPECT_TRUE(PutAt(owners_[0], "within the bound", 60'000).ok());
    clock.JumpWall(-wrong / 3);
  }
}

// Method: an owner has an older value that does not expire, and is away until long after the newer
// one has. Oracle: the key is absent whoever is asked, before the purge and after it.
TEST_F(QuorumExpiryTest, AnExpiredValueHidesAnOlderOneForGood) {
  Begin();
  ASSERT_TRUE(Write(kExpiring, "k", "old").ok());
  scheduler_.RunFor(seconds(1));
  cluster_.Crash(owners_[0], CrashKind::kPowerLoss);
  PutFor("k", seconds(2));
  scheduler_.RunFor(seconds(40));
  EXPECT_EQ(Stored(), 2u) << "not purged while an owner is away";
  cluster_.Crash(owners_[1], CrashKind::kPowerLoss);
  ASSERT_TRUE(cluster_.Start(owners_[0]).ok());
  scheduler_.RunFor(seconds(1));
  EXPECT_TRUE(Read(kExpiring, "k").absent());
  ASSERT_TRUE(cluster_.Start(owners_[1]).ok());
  for (int i = 0; i < 60 && Stored() > 0; ++i) {
    ASSERT_TRUE(Read(kExpiring, "k").absent()) << i;
    scheduler_.RunFor(seconds(2));
  }
  EXPECT_EQ(Stored(), 0u);
  for (const uint32_t owner : owners_) {
    EXPECT_TRUE(Hidden(owner)) << owner;
  }
}

TEST_F(QuorumExpiryTest, RepairCarriesTheExpiry) {
  Begin({.read_quorum = client::QuorumSize::kOne});
  cluster_.Crash(owners_[0], CrashKind::kPowerLoss);
  scheduler_.RunFor(seconds(5));
  const MonotonicTime sent = PutFor("k", seconds(40));
  scheduler_.RunFor(seconds(5));
  ASSERT_TRUE(cluster_.Start(owners_[0]).ok());
  AwaitAtLeast("quorate_repair_keys_total", 1);
  scheduler_.RunFor(seconds(1));
  ExpectAloneToKnow(owners_[0], sent + seconds(40));
}

TEST_F(QuorumExpiryTest, HintsCarryTheExpiry) {
  cluster_.SetRepair(false);
  Begin({.read_quorum = client::QuorumSize::kOne,
         .write_quorum = client::QuorumSize::kAll,
         .on_partition = client::OnPartition::kSloppy});
  cluster_.Crash(owners_[0], CrashKind::kPowerLoss);
  scheduler_.RunFor(seconds(5));
  const MonotonicTime sent = PutFor("k", seconds(40));
  scheduler_.RunFor(seconds(5));
  ASSERT_TRUE(cluster_.Start(owners_[0]).ok());
  AwaitAtLeast("quorate_hints_brought_total", 1);
  ExpectAloneToKnow(owners_[0], sent + seconds(40));
}

TEST_F(QuorumExpiryTest, AMoveCarriesTheExpiry) {
  cluster_.SetRepair(false);
  Begin({.read_quorum = client::QuorumSize::kOne});
  const MonotonicTime sent = PutFor("k", seconds(40));
  scheduler_.RunFor(seconds(3));
  Move(owners_[0], spare_);
  scheduler_.RunFor(seconds(2));
  ExpectAloneToKnow(spare_, sent + seconds(40));
}

// Method: each owner's clock is an hour ahead in turn, and so is that of the node that owns
// nothing, while deletions keep purges going.
TEST_F(QuorumExpiryTest, AFastClockRemovesNothingForOthers) {
  Begin();
  PutFor("k", minutes(30));
  for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
    ASSERT_TRUE(Await<client::WriteResult>([&](auto done) {
                  client_.core().Delete(kExpiring, KeyOf(static_cast<int>(machine)), {}, done);
                }).ok());
    cluster_.machine(machine).clock().JumpWall(hours(1));
    EXPECT_TRUE(machine == spare_ || Hidden(machine)) << machine;
    scheduler_.RunFor(seconds(20));
    const Got got = GetAt(machine == owners_[0] ? owners_[1] : owners_[0]);
    EXPECT_TRUE(got.ok()) << machine << ": " << got.status();
    cluster_.machine(machine).clock().JumpWall(-hours(1));
  }
  EXPECT_GE(Stored(), 3u);
}

// The value's stamp is below the purge floor long before it expires.
TEST_F(QuorumExpiryTest, AnAtomicExpiryIgnoresAFastClockIsFinalAndIsPurged) {
  Begin({.atomic = true});
  const MonotonicTime sent = PutFor("k", seconds(60));
  ASSERT_TRUE(Await<client::WriteResult>([&](auto done) {
                client_.core().Delete(kExpiring, "other", {}, done);
              }).ok());
  cluster_.machine(owners_[0]).clock().JumpWall(hours(1));
  EXPECT_TRUE(GetAt(owners_[0]).ok());
  cluster_.machine(owners_[0]).clock().JumpWall(-hours(1));
  scheduler_.RunUntil(sent + seconds(61));
  EXPECT_TRUE(Hidden(owners_[0]));
  cluster_.machine(owners_[1]).clock().JumpWall(-hours(1));
  EXPECT_TRUE(Hidden(owners_[1]));
  cluster_.machine(owners_[1]).clock().JumpWall(hours(1));
  for (int i = 0; i < 60 && Stored() > 0; ++i) {
    scheduler_.RunFor(seconds(2));
  }
  EXPECT_EQ(Stored(), 0u);
}

TEST_F(QuorumExpiryTest, ExpiredValuesArePurgedFromAllOwnersAndNoOthers) {
  Begin();
  for (int i = 0; i < 10; ++i) {
    PutFor(KeyOf(i), seconds(2));
  }
  PutFor("k", seconds(100));
  ASSERT_TRUE(Write(kExpiring, "stays", "v").ok());
  AwaitAtLeast("quorate_purged_marks_total", 30);
  EXPECT_EQ(Stored(), 6u);
  EXPECT_TRUE(Read(kExpiring, "k").ok());
  // Nothing is written any more, and a purge has passed this one over.
  AwaitAtLeast("quorate_purged_marks_total", 33);
  EXPECT_EQ(Stored(), 3u);
  EXPECT_TRUE(Read(kExpiring, "stays").ok());
}

// Method: by one owner's clock the values have expired, by the others' not. Oracle: comparisons go
// on, find the owners equal, and send no key.
TEST_F(QuorumExpiryTest, merkle_treats_expired_as_tombstone) {
  Begin();
  PutFor("k", minutes(10));
  scheduler_.RunFor(seconds(10));
  const uint64_t mended = cluster_.Sum("quorate_repair_keys_total");
  cluster_.machine(owners_[0]).clock().JumpWall(minutes(20));
  ASSERT_TRUE(Hidden(owners_[0]));
  // So that it sums up its records anew, by that clock.
  cluster_.Crash(owners_[0], CrashKind::kProcess);
  ASSERT_TRUE(cluster_.Start(owners_[0]).ok());
  scheduler_.RunFor(seconds(15));
  for (const uint32_t owner : owners_) {
    ASSERT_TRUE(Await<client::RunRepairResult>([&](auto done) {
                  client_.core().RunRepair(SimCluster::AddressOf(owner), kExpiring, {}, done);
                }).ok());
  }
  scheduler_.RunFor(seconds(5));
  size_t equal = 0;
  for (const uint32_t owner : owners_) {
    const auto status = Await<client::RepairStatusResult>([&](auto done) {
      client_.core().GetRepairStatus(SimCluster::AddressOf(owner), kExpiring, {}, done);
    });
    for (const client::RepairProgress& progress : status.progress) {
      const bool with_it = owner == owners_[0] || progress.peer_node == IdOn(owners_[0]);
      equal +=
          with_it && !progress.due && progress.equal_since.value_or(hours(1)) < seconds(10) ? 1 : 0;
    }
  }
  EXPECT_GE(equal, 2u);
  EXPECT_EQ(cluster_.Sum("quorate_repair_keys_total"), mended);
  EXPECT_TRUE(GetAt(owners_[1]).ok());
}

}  // namespace
}  // namespace quorate::sim
