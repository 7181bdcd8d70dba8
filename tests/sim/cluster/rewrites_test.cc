// Whole nodes whose disks would be filled by small commands that write much.
#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "proto/error_detail.h"
#include "tests/sim/cluster/filling_disk.h"
#include "tests/sim/cluster/transacting_nodes.h"

namespace quorate::sim {
namespace {

using TouchOnFullDiskTest = FillingDiskTest;

TEST_P(TouchOnFullDiskTest, TouchingAllKeysAtOnceLeavesRoomForLocksAndDeletes) {
  const int stored = Fill();
  for (int key = 0; key < stored; ++key) {
    client_.core().Touch(kExpiring, KeyOf(key),
                         {.timeout = 10 * kSecond, .ttl = std::chrono::hours(1)},
                         [](const auto& touch) {
                           EXPECT_NE(touch.outcome, client::Outcome::kUnknown) << touch.status;
                         });
  }
  scheduler_.RunFor(15 * kSecond);
  client::WriteOptions renewal{.timeout = kSecond, .ttl = std::chrono::hours(1)};
  renewal.condition.if_version = Read(kExpiring, KeyOf(0)).version;
  EXPECT_TRUE(Await<client::WriteResult>([&](auto done) {
                client_.core().Touch(kExpiring, KeyOf(0), renewal, done);
              }).ok());
  EXPECT_TRUE(Await<client::WriteResult>([&](auto done) {
                client_.core().Delete(kExpiring, KeyOf(0), {.timeout = 10 * kSecond}, done);
              }).ok());
}

INSTANTIATE_TEST_SUITE_P(Raft, TouchOnFullDiskTest, ::testing::Values(client::Replication::kRaft));

// Appends touches of one key that rewrite more than a disk holds.
client::BatchOperations TouchesOf(const std::string& key, client::BatchOperations steps = {}) {
  for (int touch = 0; touch < 500; ++touch) {
    steps.Touch(key, std::chrono::hours(1));
  }
  return steps;
}

class RewriteTest : public FillingDiskTest {
 protected:
  using Kind = client::BatchOperation::Kind;
  static constexpr std::chrono::hours kTtl{1};
  static constexpr std::chrono::milliseconds kBriefly{100};

  RewriteTest() { WriteKeys(kExpiring, kKeys, std::string(kValueBytes, 'v')); }

  void LeaveFree(uint64_t bytes, uint32_t first_machine = 1) {
    scheduler_.RunFor(kSecond);
    for (uint32_t machine = first_machine; machine <= 3; ++machine) {
      Disk(machine).LeaveFree(bytes);
    }
    scheduler_.RunFor(kSecond);
  }
  auto Counted() {
    return [this](const auto& result) {
      done_ += result.ok() ? 1 : 0;
      EXPECT_NE(result.outcome, client::Outcome::kUnknown) << result.status;
    };
  }
  void TouchEach() {
    for (int key = 0; key < kKeys; ++key) {
      client_.core().Touch(kExpiring, KeyOf(key), {.timeout = 10 * kSecond, .ttl = kTtl},
                           Counted());
    }
    scheduler_.RunFor(11 * kSecond);
  }
  void ReadAndDeleteEach() {
    for (int key = 0; key < 200; ++key) {
      client_.core().Transact({{kExpiring, {.kind = Kind::kGet, .key = KeyOf(key)}},
                               {kExpiring, {.kind = Kind::kDelete, .key = KeyOf(key)}}},
                              {.timeout = 10 * kSecond}, Counted());
    }
    scheduler_.RunFor(11 * kSecond);
  }
  client::BatchResult TouchAll() {
    client::BatchOperations touches;
    for (int key = 0; key < kKeys; ++key) {
      touches.Touch(KeyOf(key), client::kNeverExpires);
    }
    return Await<client::BatchResult>([&](auto done) {
      client_.core().Batch(kExpiring, touches, {.timeout = 5 * kSecond}, done);
    });
  }
  client::WriteResult Touch(const std::string& key, bool if_present) {
    client::WriteOptions options{.timeout = kSecond, .ttl = kTtl};
    options.condition.if_present = if_present;
    return Await<client::WriteResult>(
        [&](auto done) { client_.core().Touch("config", key, options, done); });
  }
  client::WriteResult Renew(const std::string& key = KeyOf(0)) {
    return Touch(key, /*if_present=*/true);
  }
  void ExpectSmallWritesToGoOn() {
    EXPECT_TRUE(Renew().ok());
    for (int key = 0; key < 16; ++key) {
      EXPECT_TRUE(Await<client::WriteResult>([&](auto done) {
                    client_.core().Delete(kExpiring, KeyOf(key), {.timeout = 5 * kSecond}, done);
                  }).ok());
    }
  }

  static constexpr int kKeys = 256;
  int done_ = 0;
};

TEST_P(RewriteTest, ManyTouchesLeaveRoomForSmallWrites) {
  LeaveFree(5 << 20);
  TouchEach();
  EXPECT_GT(done_, 0);
  ExpectSmallWritesToGoOn();
}

TEST_P(RewriteTest, ALeaderWithRoomDoesNotExhaustItsFollowers) {
  LeaveFree(3500 << 10, /*first_machine=*/2);
  scheduler_.RunFor(8 * kSecond);
  TouchEach();
  ExpectSmallWritesToGoOn();
}

TEST_P(RewriteTest, ConditionalTouchesGoOnButDoNotExhaustFollowers) {
  ASSERT_TRUE(Write("config", "lock", std::string(2048, 'v')).ok());
  LeaveFree(3500 << 10, /*first_machine=*/2);
  scheduler_.RunFor(8 * kSecond);
  client::WriteOptions options{.timeout = 30 * kSecond, .ttl = kTtl};
  options.condition.if_present = true;
  for (int key = 0; key < kKeys; ++key) {
    client_.core().Touch(kExpiring, KeyOf(key), options,
                         [this](const auto& touch) { done_ += touch.ok() ? 1 : 0; });
  }
  scheduler_.RunFor(kSecond);
  EXPECT_TRUE(Renew("lock").ok());
  scheduler_.RunFor(30 * kSecond);
  EXPECT_GT(done_, 8);
  ExpectSmallWritesToGoOn();
}

TEST_P(RewriteTest, OtherTouchesStopBeforeTheRenewalOfSmallLocks) {
  ASSERT_TRUE(Write("config", "huge", std::string(3 * kValueBytes, 'v')).ok());
  LeaveFree(3 << 20);
  scheduler_.RunFor(8 * kSecond);
  LeaveFree(3800 << 10);
  EXPECT_EQ(Renew("huge").outcome, client::Outcome::kNotDone);
  EXPECT_TRUE(Touch(KeyOf(0), /*if_present=*/false).ok());
  LeaveFree(1500 << 10);  // as during a compaction
  LeaveFree(2100 << 10);
  EXPECT_EQ(Touch(KeyOf(0), /*if_present=*/false).outcome, client::Outcome::kNotDone);
  EXPECT_TRUE(Renew().ok());
}

TEST_P(RewriteTest, SmallTouchesLeaveFollowersRoomForDeletes) {
  LeaveFree(1700 << 10, /*first_machine=*/2);
  scheduler_.RunFor(8 * kSecond);
  LeaveFree(1700 << 10, /*first_machine=*/2);  // they have freed some
  EXPECT_EQ(ReasonOf(Renew().status), kv::v1::REASON_QUOTA_EXCEEDED);
  EXPECT_TRUE(Remove(KeyOf(0)).ok());
}

TEST_P(RewriteTest, DeletesGoOnAfterFollowersWereBrieflyExhausted) {
  LeaveFree(3 << 20, /*first_machine=*/2);
  scheduler_.RunFor(30 * kSecond);  // they free what they can
  LeaveFree(800 << 10, /*first_machine=*/2);
  for (int second = 0; second < 8; ++second) {
    LeaveFree(1400 << 10, /*first_machine=*/2);
  }
  EXPECT_TRUE(Remove(KeyOf(0)).ok());
}

TEST_P(RewriteTest, ALeaderWithoutRoomForTouchesHandsOver) {
  for (uint32_t machine = 1; machine <= 3; ++machine) {
    LeaveFree(3 << 20);
    Disk(machine).LeaveFree(1500 << 10);
    scheduler_.RunFor(8 * kSecond);
    EXPECT_TRUE(Renew().ok()) << machine;
  }
}

TEST_P(RewriteTest, ABatchWhoseTouchesDoNotFitIsRefused) {
  LeaveFree(5 << 20);
  EXPECT_EQ(TouchAll().outcome, client::Outcome::kNotDone);
  ExpectSmallWritesToGoOn();
}

TEST_P(RewriteTest, TouchesOfABatchsOwnValueCount) {
  client::BatchOperations steps;
  steps.Put("new", std::string(kValueBytes, 'v'));
  const auto batch = Await<client::BatchResult>(
      [&](auto done) { client_.core().Batch(kExpiring, TouchesOf("new", steps), {}, done); });
  EXPECT_EQ(batch.outcome, client::Outcome::kNotDone);
}

TEST_P(RewriteTest, TouchesOfAValueInFlightCount) {
  LeaveFree(6 << 20);
  client_.core().Put(kExpiring, "new", std::string(kValueBytes, 'v'), {}, Counted());
  // The put is committed, but not stored, when the touches arrive.
  OnApplyLoops(&SimExecutor::Pause);
  scheduler_.RunFor(kBriefly);
  client_.core().Batch(kExpiring, TouchesOf("new"), {.timeout = kSecond}, Counted());
  scheduler_.RunFor(kBriefly);
  OnApplyLoops(&SimExecutor::Resume);
  scheduler_.RunFor(2 * kSecond);
  EXPECT_EQ(done_, 1);
  ExpectSmallWritesToGoOn();
}

TEST_P(RewriteTest, TouchesOfAValueThatANewLeaderInheritsCount) {
  LeaveFree(6 << 20);
  OnApplyLoops(&SimExecutor::Pause);
  client_.core().Put("config", "new", std::string(kValueBytes, 'v'), {.timeout = kBriefly},
                     [](const auto& /*unknown*/) {});
  scheduler_.RunFor(kBriefly);
  const auto view = cluster_.node(1)->cluster_view();
  const GroupId group(view->keyspace("config")->partitions(0).group_id());
  for (uint32_t machine = 1; machine <= 3; ++machine) {
    if (cluster_.node(machine)->replica_host()->LedTerm(group) != 0) {
      cluster_.Crash(machine, CrashKind::kProcess);
    }
  }
  client_.core().Batch(
      "config", TouchesOf("new"), {.timeout = 10 * kSecond}, [](const auto& touches) {
        EXPECT_EQ(ReasonOf(touches.status), kv::v1::REASON_QUOTA_EXCEEDED) << touches.status;
      });
  scheduler_.RunFor(4 * kSecond);
  OnApplyLoops(&SimExecutor::Resume);
  scheduler_.RunFor(7 * kSecond);
  ExpectSmallWritesToGoOn();
}

TEST_P(RewriteTest, ATransactionIsNotRetriedOnAFullDisk) {
  LeaveFree(3 << 20);
  scheduler_.RunFor(5 * kSecond);
  const client::BatchOperation put{.kind = Kind::kPut, .key = "k", .value = "v"};
  const MonotonicTime began = scheduler_.Now();
  const auto refused = Await<client::TransactionResult>(
      [&](auto done) { client_.core().Transact({{kExpiring, put}, {"config", put}}, {}, done); });
  EXPECT_EQ(ReasonOf(refused.status), kv::v1::REASON_QUOTA_EXCEEDED) << refused.status;
  EXPECT_EQ(refused.outcome, client::Outcome::kNotDone);
  EXPECT_EQ(DetailOf(refused.status).value_or(kv::v1::ErrorDetail()).field(), "disk");
  EXPECT_LT(scheduler_.Now() - began, kSecond);
}

TEST_P(RewriteTest, ReadsThatAreStoredForRetriesCount) {
  LeaveFree(5 << 20);
  ReadAndDeleteEach();
  EXPECT_GT(done_, 0);
  ExpectSmallWritesToGoOn();
}

TEST_P(RewriteTest, ReadsThatAreStoredForRetriesAreRefusedOnFullDisks) {
  LeaveFree(3500 << 10);
  ReadAndDeleteEach();
  EXPECT_EQ(done_, 0);
  ExpectSmallWritesToGoOn();
}

// Only node 3 lacks the room, so touches are committed.
class ShortFollowerTest : public RewriteTest {
 protected:
  ShortFollowerTest() {
    Disk(1).SetSize(8 * kDiskBytes);
    Disk(2).SetSize(8 * kDiskBytes);
    LeaveFree(2 << 20, /*first_machine=*/3);
    scheduler_.RunFor(20 * kSecond);  // the leaders write no more entries to drop old changes
  }
};

class RewriteOnFollowerTest : public ShortFollowerTest {
 protected:
  RewriteOnFollowerTest() {
    EXPECT_TRUE(TouchAll().ok());
    scheduler_.RunFor(kSecond);
  }
};

TEST_P(RewriteOnFollowerTest, ItAppliesThemOnceItHasRoom) {
  ExpectSmallWritesToGoOn();
  Disk(3).LeaveFree(std::nullopt);
  Disk(3).SetSize(8 * kDiskBytes);
  cluster_.Crash(1, CrashKind::kProcess);
  WriteKeys(kExpiring, 16, "needs node 3");
}

TEST_P(RewriteOnFollowerTest, ItLeavesLeadershipToFullerNodes) {
  for (const uint32_t machine : {1, 2}) {
    cluster_.Crash(machine, CrashKind::kProcess);
  }
  scheduler_.RunFor(3 * kSecond);  // node 3 will be the first to campaign
  StartAll();
  scheduler_.RunFor(15 * kBriefly);
  for (int step = 0; step < 80; ++step) {
    for (const uint32_t machine : {1, 2}) {  // halving leaves the memtables time to shrink
      Disk(machine).LeaveFree(std::max<uint64_t>(Disk(machine).FreeBytes() / 2, 1700 << 10));
    }
    scheduler_.RunFor(kBriefly);
  }
  for (int key = 0; key < 24; ++key) {
    const MonotonicTime began = scheduler_.Now();
    ASSERT_TRUE(Read(kExpiring, KeyOf(key)).ok());
    EXPECT_LT(scheduler_.Now() - began, 2 * kSecond);
    scheduler_.RunFor(3 * kBriefly);
  }
}

TEST_P(RewriteOnFollowerTest, ItTakesNoTransferOfLeadership) {
  int asked = 0;
  for (const client::ReplicaStatus& replica : ReplicasOn(1, kExpiring)) {
    if (replica.role == client::ReplicaRole::kLeader) {
      const auto transfer = Await<client::TransferLeaderResult>([&](auto done) {
        client_.core().TransferLeader(
            SimCluster::AddressOf(1),
            {.keyspace = kExpiring, .partition = replica.partition, .to_node = IdOn(3)}, {}, done);
      });
      EXPECT_THAT(transfer.status.ToString(), ::testing::HasSubstr("did not take over"));
      ++asked;
    }
  }
  EXPECT_GT(asked, 0);
}

TEST_P(RewriteOnFollowerTest, APurgeDoesNotWaitForRoom) {
  kv::v1::DropKeyspaceRequest drop;
  drop.set_name(kExpiring);
  ASSERT_TRUE(Send(drop).ok());
  scheduler_.RunFor(10 * kSecond);
  EXPECT_GT(Disk(3).FreeBytes(), kKeys * kValueBytes);
}

class ReadBehindRewriteTest : public ShortFollowerTest {
 protected:
  void ExpectPromptReads(const std::string& keyspace, const std::string& key,
                         client::ReadMode mode) {
    for (uint64_t seed = 1; seed <= 16; ++seed) {
      SimClient user(&scheduler_, &network_, &cluster_, "user", {SimCluster::AddressOf(3)}, seed);
      const MonotonicTime began = scheduler_.Now();
      const auto read = Await<client::GetResult>(
          [&](auto done) { user.core().Get(keyspace, key, {.read = mode}, done); });
      EXPECT_TRUE(read.ok()) << read.status;
      EXPECT_LT(scheduler_.Now() - began, 8 * kBriefly);
    }
  }
};

TEST_P(ReadBehindRewriteTest, AnotherReplicaServesIt) {
  ASSERT_TRUE(TouchAll().ok());
  scheduler_.RunFor(2 * kBriefly);
  ExpectPromptReads(kExpiring, KeyOf(20), client::ReadMode::kAny);  // one reaches the apply loop
  ExpectSmallWritesToGoOn();  // node 3 takes none of these entries
  ExpectPromptReads(kExpiring, KeyOf(20), client::ReadMode::kBounded);
}

TEST_P(ReadBehindRewriteTest, AlsoIfEachAttemptJoinsChunksFirst) {
  cluster_.replication().chunks = {.whole_bytes_max = 1024, .chunk_bytes = 1024};
  CrashAll(CrashKind::kProcess);
  StartAll();
  scheduler_.RunFor(20 * kSecond);
  client::BatchOperations steps;
  steps.Put("new", std::string(kValueBytes, 'v'));
  const auto batch = Await<client::BatchResult>([&](auto done) {
    client_.core().Batch("config", TouchesOf("new", steps), {.timeout = 5 * kSecond}, done);
  });
  ASSERT_TRUE(batch.ok()) << batch.status;
  for (int time = 0; time < 4; ++time) {
    scheduler_.RunFor(2 * kBriefly);
    ExpectPromptReads("config", KeyOf(0), client::ReadMode::kAny);
  }
}

using SiblingRewriteTest = FillingDiskTest;

TEST_P(SiblingRewriteTest, SmallSiblingsOfLargeValuesDoNotFillTheDisk) {
  constexpr int kKeys = 256;
  const client::Policy policy{
      .replication = GetParam(), .partitions = 4, .conflict = client::Conflict::kSiblings};
  ASSERT_TRUE(Await<client::CreateKeyspaceResult>([&](auto done) {
                client_.core().CreateKeyspace("carts", policy, {}, done);
              }).ok());
  WriteKeys("carts", kKeys, std::string(kValueBytes, 'v'));
  for (uint32_t machine = 1; machine <= 3; ++machine) {
    Disk(machine).LeaveFree(5 << 20);
  }
  scheduler_.RunFor(2 * kSecond);
  int stored = 0;
  for (int key = 0; key < kKeys; ++key) {
    client_.core().Put("carts", KeyOf(key), "small", {.timeout = 10 * kSecond},
                       [&stored](const auto& put) { stored += put.ok() ? 1 : 0; });
  }
  scheduler_.RunFor(11 * kSecond);
  EXPECT_GT(stored, 0);
  EXPECT_TRUE(Await<client::WriteResult>([&](auto done) {
                client_.core().Delete("config", KeyOf(0), {.timeout = 5 * kSecond}, done);
              }).ok());
}

INSTANTIATE_TEST_SUITE_P(Quorum, SiblingRewriteTest,
                         ::testing::Values(client::Replication::kQuorum));

// The coordinator fails after its commit, and others fill the participant's disk meanwhile.
using ResolveOnFullDiskTest = TransactingNodes;

TEST_F(ResolveOnFullDiskTest, APreparedTransactionKeepsItsRoom) {
  const uint32_t machine = LeaderOf("b");
  cluster_.Crash(machine, CrashKind::kProcess);
  SimDisk& disk = cluster_.machine(machine).disk();
  disk.SetSize(24 << 20);
  Revive(machine);
  EXPECT_TRUE(Write("b", "k", "0").ok());
  const std::string value(32 << 10, 'v');
  std::vector<Step> puts(100, {"b", {.kind = Kind::kPut, .key = "", .value = value}});
  for (size_t i = 0; i < puts.size(); ++i) {
    puts[i].operation.key = std::to_string(i);
  }
  const uint32_t coordinator = LeaderOf("a");
  EXPECT_EQ(Interrupt(puts, "a", "b"), machine);
  cluster_.Crash(coordinator, CrashKind::kProcess);
  ASSERT_TRUE(cluster_.Start(machine).ok());
  int stored = 0;
  while (stored < 1000 && Write("b", "other" + std::to_string(stored), value).ok()) {
    ++stored;
  }
  EXPECT_GT(stored, 100);
  Revive(coordinator);
  EXPECT_EQ(Read("b", "99").value.size(), value.size());
  EXPECT_EQ(disk.counts().writes_without_space, 0);
}

TEST_F(ResolveOnFullDiskTest, TouchesOfAPreparedValueCount) {
  const std::string value(32 << 10, 'v');
  const uint32_t coordinator = LeaderOf("a");
  const uint32_t machine =
      Interrupt({{"b", {.kind = Kind::kPut, .key = "k", .value = value}}}, "a", "b");
  cluster_.Crash(coordinator, CrashKind::kProcess);
  cluster_.machine(machine).disk().SetSize(24 << 20);
  ASSERT_TRUE(cluster_.Start(machine).ok());
  EXPECT_TRUE(Write("b", "other", "0").ok());
  scheduler_.RunFor(5 * kSecond);
  const auto touches = Await<client::BatchResult>(
      [&](auto done) { client_.core().Batch("b", TouchesOf("k"), {}, done); });
  EXPECT_THAT(touches.status.ToString(), ::testing::HasSubstr("disk"));
}

INSTANTIATE_TEST_SUITE_P(Raft, RewriteTest, ::testing::Values(client::Replication::kRaft));
INSTANTIATE_TEST_SUITE_P(Raft, ReadBehindRewriteTest,
                         ::testing::Values(client::Replication::kRaft));
INSTANTIATE_TEST_SUITE_P(Raft, RewriteOnFollowerTest,
                         ::testing::Values(client::Replication::kRaft));

}  // namespace
}  // namespace quorate::sim
