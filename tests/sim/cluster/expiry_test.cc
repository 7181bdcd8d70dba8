// Records of raft keyspaces go when they are due by their group's time, and not before.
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

class ExpiryTest : public testing::Test, protected ExpiringNodes {
 protected:
  explicit ExpiryTest(uint32_t nodes = 3) : ExpiringNodes(29, nodes) {}

  void Begin(uint32_t partitions = 1) { FoundWith({.replicas = 3, .partitions = partitions}); }
  void HandOverTo(uint32_t machine) {
    const uint32_t leader = Leader().machine;
    if (leader == machine) {
      return;
    }
    const auto handed = Await<client::TransferLeaderResult>([&](auto done) {
      client_.core().TransferLeader(SimCluster::AddressOf(leader),
                                    {.keyspace = kExpiring, .to_node = IdOn(machine)}, {}, done);
    });
    ASSERT_TRUE(handed.ok()) << handed.status;
    ASSERT_TRUE(scheduler_.RunUntilTrue([&] { return Leader().machine == machine; }, seconds(1)));
  }
  client::WriteResult Touch(const std::string& key, milliseconds ttl) {
    return Await<client::WriteResult>(
        [&](auto done) { client_.core().Touch(kExpiring, key, {.ttl = ttl}, done); });
  }
};

TEST_F(ExpiryTest, ARecordGoesWithinATenthOfASecondOfItsTimeAndNotBefore) {
  Begin();
  for (const int ttl : {1, 37, 250, 1000, 3333}) {
    ExpectRemovalAt(PutFor("k", milliseconds(ttl + 20)) + milliseconds(ttl + 20));
    EXPECT_TRUE(Read(kExpiring, "k").absent()) << ttl;
  }
  EXPECT_EQ(Expired(), 15u) << "five on each replica";
  EXPECT_EQ(Stored(), 0u);
}

TEST_F(ExpiryTest, TheLastWriteOrTouchDecides) {
  Begin();
  PutFor("longer", seconds(1));
  const MonotonicTime longer = PutFor("longer", seconds(3));
  PutFor("shorter", seconds(5));
  const MonotonicTime shorter = PutFor("shorter", seconds(2));
  PutFor("never", seconds(1));
  ASSERT_TRUE(Write(kExpiring, "never", "stays").ok());
  PutFor("touched", seconds(1));
  const client::Version version = Read(kExpiring, "touched").version;
  const MonotonicTime touched = scheduler_.Now();
  EXPECT_EQ(Touch("touched", seconds(4)).version, version);
  ExpectRemovalAt(shorter + seconds(2));
  ExpectRemovalAt(longer + seconds(3));
  EXPECT_EQ(Read(kExpiring, "touched").version, version);
  ExpectRemovalAt(touched + seconds(4));
  scheduler_.RunFor(seconds(5));
  EXPECT_EQ(Expired(), 9u);
  EXPECT_EQ(Read(kExpiring, "never").value, "stays");
  EXPECT_TRUE(Touch("touched", seconds(1)).absent());
}

TEST_F(ExpiryTest, WallClocksHaveNoSayWhileThereIsALeader) {
  Begin();
  for (const hours jump : {hours(5), hours(-9)}) {
    const MonotonicTime sent = PutFor("k", seconds(3));
    for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
      cluster_.machine(machine).clock().JumpWall(jump * machine);
    }
    scheduler_.RunFor(seconds(1));
    HandOverTo(Leader().machine % 3 + 1);
    ExpectRemovalAt(sent + seconds(3));
  }
}

TEST_F(ExpiryTest, AQuietGroupIsWokenAndGoesQuietAgain) {
  Begin();
  const MonotonicTime sent = PutFor("k", seconds(50));
  PutFor("later", hours(1));
  scheduler_.RunFor(seconds(49));
  ASSERT_TRUE(Leader().quiet);
  ExpectRemovalAt(sent + seconds(50));
  scheduler_.RunFor(seconds(30));
  for (const Seen& replica : Replicas()) {
    EXPECT_TRUE(replica.quiet) << replica.machine;
  }
  EXPECT_EQ(Expired(), 3u);
}

// Neither the time since the last entry nor that of the election.
TEST_F(ExpiryTest, ALeaderThatCrashesLosesNoTime) {
  Begin();
  const MonotonicTime sent = PutFor("k", seconds(12));
  scheduler_.RunFor(seconds(4));
  cluster_.Crash(Leader().machine, CrashKind::kPowerLoss);
  ExpectRemovalAt(sent + seconds(12));
}

TEST_F(ExpiryTest, WallClocksThatJumpAfterAnElectionHaveNoSay) {
  Begin();
  const MonotonicTime sent = PutFor("k", seconds(20));
  cluster_.Crash(Leader().machine, CrashKind::kProcess);
  scheduler_.RunFor(seconds(5));
  for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
    cluster_.machine(machine).clock().JumpWall(hours(5));
  }
  scheduler_.RunFor(seconds(5));
  ASSERT_TRUE(Write(kExpiring, "other", "v").ok());
  ExpectRemovalAt(sent + seconds(20));
}

TEST_F(ExpiryTest, TimeInWhichNoNodeRanCounts) {
  Begin();
  PutFor("short", seconds(10));
  const MonotonicTime sent = PutFor("long", seconds(80));
  CrashAll(CrashKind::kPowerLoss);
  scheduler_.RunFor(seconds(60));
  StartAll();
  EXPECT_TRUE(Read(kExpiring, "short").absent()) << "the very first read";
  EXPECT_LT(Read(kExpiring, "long").ttl.value_or(hours(1)), seconds(22));
  scheduler_.RunFor(seconds(1));
  ExpectRemovalAt(sent + seconds(80), seconds(1) + kLate);
}

TEST_F(ExpiryTest, OneWrongClockNeitherLengthensNorShortensAStop) {
  Begin();
  for (const hours wrong_by : {hours(5), hours(-5)}) {
    for (uint32_t machine = 1; machine <= cluster_.size(); ++machine) {
      const MonotonicTime sent = PutFor("k", seconds(20));
      CrashAll(CrashKind::kProcess);
      scheduler_.RunFor(seconds(10));
      cluster_.machine(machine).clock().JumpWall(wrong_by);
      StartAll();
      scheduler_.RunFor(seconds(5));  // earlier removals are applied again
      ExpectRemovalAt(sent + seconds(20), seconds(1) + kLate);
      cluster_.machine(machine).clock().JumpWall(-wrong_by);
      scheduler_.RunFor(seconds(5));
    }
  }
}

TEST_F(ExpiryTest, AClockThatIsAheadCountsNoStopWithOnlyOneOther) {
  Begin();
  PutFor("k", minutes(5));
  CrashAll(CrashKind::kProcess);
  cluster_.machine(1).clock().JumpWall(hours(5));
  ASSERT_TRUE(cluster_.Start(1).ok() && cluster_.Start(2).ok());
  EXPECT_GT(Read(kExpiring, "k").ttl.value_or(seconds(0)), minutes(4));
}

TEST_F(ExpiryTest, ASoleReplicaTrustsItsOwnClock) {
  FoundWith({.replicas = 1, .partitions = 1});
  const MonotonicTime sent = PutFor("k", seconds(70));
  CrashAll(CrashKind::kPowerLoss);
  scheduler_.RunFor(seconds(60));
  StartAll();
  ExpectRemovalAt(sent + seconds(70));
}

TEST_F(ExpiryTest, AHandOverToANodeThatHasJustStartedLosesNothing) {
  Begin();
  const MonotonicTime sent = PutFor("k", seconds(50));
  scheduler_.RunFor(seconds(43));
  const uint32_t next = Leader().machine % 3 + 1;
  cluster_.Crash(next, CrashKind::kProcess);
  ASSERT_TRUE(cluster_.Start(next).ok());
  scheduler_.RunFor(seconds(2));
  HandOverTo(next);
  ExpectRemovalAt(sent + seconds(50));
}

TEST_F(ExpiryTest, ALeaderThatStopsCleanlyLosesNothing) {
  Begin();
  const MonotonicTime sent = PutFor("k", seconds(55));
  scheduler_.RunFor(seconds(40));
  const uint32_t leader = Leader().machine;
  for (const uint32_t other : {leader % 3 + 1, (leader + 1) % 3 + 1}) {
    cluster_.Crash(other, CrashKind::kProcess);
    ASSERT_TRUE(cluster_.Start(other).ok());
    scheduler_.RunFor(seconds(2));
  }
  cluster_.Stop(Leader().machine, CrashKind::kProcess);
  ExpectRemovalAt(sent + seconds(55));
}

// Method: the records are written while a node is away, and the log that held them is dropped.
// Oracle: when that node leads, it removes them on time, and no others.
TEST_F(ExpiryTest, snapshot_holds_config_dedup_clock_leases_ttl) {
  cluster_.replication().log_keep_bytes = 4096;
  Begin();
  const uint32_t away = Leader().machine % 3 + 1;
  cluster_.Crash(away, CrashKind::kPowerLoss);
  const MonotonicTime sent = PutFor("k", seconds(40));
  PutFor("later", hours(1));
  scheduler_.RunFor(seconds(10));
  WriteKeys(kExpiring, 40, std::string(16 << 10, 'v'));
  scheduler_.RunFor(seconds(10));
  ASSERT_TRUE(cluster_.Start(away).ok());
  scheduler_.RunFor(seconds(10));
  ASSERT_GT(cluster_.Sum("quorate_snapshots_installed_total"), 0u);
  HandOverTo(away);
  ExpectRemovalAt(sent + seconds(40));
  EXPECT_EQ(Stored(), 3u * 41);
}

class MovedExpiryTest : public ExpiryTest {
 protected:
  MovedExpiryTest() : ExpiryTest(4) {}
};

TEST_F(MovedExpiryTest, AReplicaThatCameByAMoveRemovesWhatItGot) {
  Begin();
  const MonotonicTime sent = PutFor("k", seconds(30));
  scheduler_.RunFor(seconds(5));
  const uint32_t spare = Spare();
  Move(Leader().machine, spare);
  scheduler_.RunFor(seconds(2));
  HandOverTo(spare);
  ExpectRemovalAt(sent + seconds(30));
  EXPECT_EQ(Stored(), 0u);
}

TEST_F(ExpiryTest, ManyPartitionsAreDueAtOnceAndOthersAreServed) {
  Begin(/*partitions=*/32);
  client::BatchOperations operations;
  for (int i = 0; i < 500; ++i) {
    operations.PutWithTtl(KeyOf(i), "v", seconds(8));
  }
  const MonotonicTime due = scheduler_.Now() + seconds(8);
  ASSERT_TRUE(Await<client::BatchResult>([&](auto done) {
                client_.core().Batch(kExpiring, operations, {}, done);
              }).ok());
  const MonotonicTime all_due = scheduler_.Now() + seconds(8);
  scheduler_.RunUntil(due);
  EXPECT_EQ(Expired(), 0u);
  for (int i = 0; scheduler_.Now() < all_due + kLate; ++i) {
    ASSERT_TRUE(Write(kExpiring, "other" + std::to_string(i), "v", milliseconds(100)).ok()) << i;
  }
  scheduler_.RunFor(milliseconds(100));
  EXPECT_EQ(Expired(), 1500u);
}

TEST_F(ExpiryTest, AlteringAnotherKnobKeepsTheTtl) {
  FoundWith({.replicas = 3, .partitions = 1, .ttl = seconds(15)});
  const auto alter = [this](const client::PolicyKnobs& knobs) {
    const auto altered = Await<client::AlterKeyspaceResult>(
        [&](auto done) { client_.core().AlterKnobs(kExpiring, knobs, {}, done); });
    EXPECT_TRUE(altered.ok()) << altered.status;
    scheduler_.RunFor(seconds(10));  // until it is through
  };
  alter({.value_bytes_max = 1000});
  // As a client that does not know the knob: the whole policy, without it.
  const auto altered = Await<client::AlterKeyspaceResult>([&](auto done) {
    client_.core().AlterKeyspace(
        kExpiring, {.replicas = 3, .partitions = 1, .value_bytes_max = 2000}, 0, {}, done);
  });
  ASSERT_TRUE(altered.ok() && altered.changed) << altered.status;
  scheduler_.RunFor(seconds(10));
  const MonotonicTime sent = scheduler_.Now();
  ASSERT_TRUE(Write(kExpiring, "before", "v").ok());
  alter({.ttl = client::kNeverExpires});
  ASSERT_TRUE(Write(kExpiring, "after", "v").ok());
  ExpectRemovalAt(sent + seconds(15));
  scheduler_.RunFor(seconds(20));
  EXPECT_TRUE(Read(kExpiring, "after").ok());
}

}  // namespace
}  // namespace quorate::sim
