// Watches on whole nodes, with single events that are made to happen.
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <vector>

#include "common/routing_key.h"
#include "server/watch/watch_token.h"
#include "tests/sim/cluster/watching_nodes.h"

namespace quorate::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class WatchTest : public testing::Test, protected WatchingNodes {
 protected:
  explicit WatchTest(uint32_t nodes = 3) : WatchingNodes(1, nodes) {}

  uint32_t Follower() { return Leader().machine % 3 + 1; }
  uint64_t Memory() { return cluster_.Sum("quorate_watch_memory_bytes"); }
  client::AlterKeyspaceResult Keep(milliseconds changes) {
    auto altered = Await<client::AlterKeyspaceResult>(
        [&](auto done) { client_.core().AlterKnobs(kExpiring, {.changes = changes}, {}, done); });
    scheduler_.RunFor(seconds(10));  // until it is through
    return altered;
  }
  // Stops it after each few messages, in its state and behind it, and lets it go on.
  void ExpectExactResumptions(uint32_t machines) {
    SimWatcher& watcher = Watcher();
    watcher.SetPace(milliseconds(100));
    for (uint32_t round = 0; round < 30; ++round) {
      watcher.OpenAt(round % machines + 1);
      scheduler_.RunFor(milliseconds(150));
      ChangeSome(1);
      watcher.Stop();
      ChangeSome(1);
    }
    watcher.OpenAt(1);
    ExpectRight(&watcher);
    EXPECT_GT(watcher.seen().Count(Kind::kPut), 20u);
  }
};

// One of them has no replica.
class WatchOfFourTest : public WatchTest {
 protected:
  WatchOfFourTest() : WatchTest(4) {}
};

// Some partitions have their majority on machines 4 and 5.
class WatchOfFiveTest : public WatchTest {
 protected:
  static constexpr uint32_t kPartitions = 8;

  WatchOfFiveTest() : WatchTest(5) {
    Begin(kKept, kPartitions);
    ChangeSome(23);
    scheduler_.RunFor(seconds(2));
    std::vector<std::vector<client::PartitionRecovery>> left(kPartitions);
    for (uint32_t machine = 1; machine <= 3; ++machine) {
      for (const client::ReplicaStatus& replica : ReplicasOn(machine, kExpiring)) {
        left.at(replica.partition)
            .push_back({.keyspace = kExpiring,
                        .partition = replica.partition,
                        .from_node = IdOn(machine),
                        .incarnation = replica.incarnation,
                        .accept_loss = true});
      }
    }
    for (uint32_t partition = 0; partition < kPartitions; ++partition) {
      if (left[partition].size() == 1) {
        weak_.push_back(partition);
        recoveries_.push_back(left[partition].front());
      } else {
        strong_.push_back(partition);
      }
    }
  }

  static std::string KeyIn(uint32_t partition) {
    int number = 100;
    while (PartitionOfKey(KeyOf(number), RoutingRule::kTag, kPartitions) != partition) {
      ++number;
    }
    return KeyOf(number);
  }
  void LoseTwo() {
    cluster_.Crash(4, CrashKind::kPowerLossWorst);
    cluster_.Crash(5, CrashKind::kPowerLossWorst);
  }

  std::vector<uint32_t> weak_;
  std::vector<uint32_t> strong_;
  std::vector<client::PartitionRecovery> recoveries_;
};

TEST_F(WatchTest, watch_resumes_exactly) {
  cluster_.watch_limits().page_bytes = 200;
  Begin(kKept, 4);
  ChangeSome(46, 100);
  ExpectExactResumptions(3);
}

TEST_F(WatchTest, ResumesAtTheSameNodeWithoutTheKnob) {
  cluster_.watch_limits().page_bytes = 200;
  Begin(kNotKept, 4);
  ChangeSome(46, 100);
  ExpectExactResumptions(1);
}

// Method: changes are kept for 20 s, and written for 60. Oracle: a token of 18 s ago has them all;
// the first one is told that they are gone, in the way that it has asked for.
TEST_F(WatchTest, watch_across_compaction) {
  Begin(seconds(20));
  const SeenWatch old = UpToNow();
  SeenWatch young;
  for (int second = 0; second < 60; ++second) {
    if (second == 47) {
      young = UpToNow();
    }
    ChangeSome(1);
    scheduler_.RunFor(seconds(1));
  }
  RestartAll();
  SimWatcher& replayed = OpenedAt(2, young);
  ExpectRight(&replayed);
  EXPECT_EQ(replayed.seen().Count(Kind::kPut), 13u);
  ExpectRight(&OpenedAt(2, old), /*resets=*/1);
  SimWatcher& failing = OpenedAt(2, old, /*fail_on_gap=*/true);
  EXPECT_EQ(EndOf(failing), kv::v1::REASON_CHANGES_GONE);
  EXPECT_EQ(failing.seen().Count(Kind::kPut), 0u);
}

// Method: a watcher goes from the leader to a replica that lacks what it has seen, and stays
// behind. Oracle: it is neither refused nor reset, and hears nothing twice.
TEST_F(WatchTest, watch_on_lagging_replica) {
  Begin(kKept);
  const uint32_t behind = Follower();
  SimWatcher& watcher = ReadyAt(Leader().machine);
  SimWatcher& there = ReadyAt(behind);
  CutOff(behind);
  ChangeSome(10);
  ASSERT_TRUE(Told(watcher, Kind::kPut, 10));
  ASSERT_EQ(there.seen().Count(Kind::kPut), 0u);
  watcher.OpenAt(behind);
  ChangeSome(10);
  scheduler_.RunFor(seconds(1));
  network_.HealAll();
  ChangeSome(10);
  // A question to another replica may have been lost in the cut.
  EXPECT_TRUE(Told(watcher, Kind::kPut, 30, seconds(10)));
  ExpectRight(&watcher);
  ExpectRight(&there);
}

TEST_F(WatchTest, BeginsExactlyAtALaggingReplica) {
  Begin(kNotKept);
  const uint32_t behind = Follower();
  ReadyAt(behind);  // so the replica has a feed, whose head looks good enough
  network_.SetRule(SimCluster::AddressOf(Leader().machine), SimCluster::AddressOf(behind),
                   {.delay_min = milliseconds(250), .delay_max = milliseconds(250)});
  ChangeSome(10);
  scheduler_.RunFor(milliseconds(1));
  SimWatcher& from_now = OpenedAt(behind, {.from_now = true});
  SimWatcher& with_state = OpenedAt(behind);
  ASSERT_TRUE(Told(from_now, Kind::kReady, 1) && Told(with_state, Kind::kReady, 1));
  EXPECT_EQ(with_state.seen().Count(Kind::kPresent), 10u);
  ChangeSome(5);
  ExpectRight(&from_now);
  ExpectRight(&with_state);
  EXPECT_EQ(from_now.seen().Count(Kind::kPut), 5u);
}

TEST_F(WatchTest, watch_of_future_token) {
  Begin(kKept);
  ChangeSome(3);
  const SeenWatch present = UpToNow();
  // By the least step, and by days.
  for (const uint64_t ahead : {uint64_t{1}, uint64_t{1} << 45}) {
    SeenWatch future = present;
    auto token = DecodeWatchToken(future.messages.back().token);
    ASSERT_TRUE(token.ok()) << token.status();
    token->cursors.at(0).set_stamp(token->cursors.at(0).stamp() + ahead);
    future.messages.back().token = EncodeWatchToken(*token);
    EXPECT_EQ(EndOf(OpenedAt(Follower(), future)), kv::v1::REASON_INVALID_FIELD) << ahead;
  }
  SeenWatch damaged = present;
  damaged.messages.back().token.back() ^= 1;
  EXPECT_EQ(EndOf(OpenedAt(1, damaged)), kv::v1::REASON_INVALID_FIELD);
  SeenWatch of_other_keys = present;
  of_other_keys.range.prefix = "k1";
  EXPECT_EQ(EndOf(OpenedAt(1, of_other_keys)), kv::v1::REASON_INVALID_FIELD);
  ExpectRight(&OpenedAt(1, present));
}

// Method: 4 MiB are written while two watchers read nothing. Oracle: the node holds no more for
// them than its bounds, they hear of the gap, and one that keeps up notices nothing.
TEST_F(WatchTest, slow_watcher_told) {
  constexpr size_t kFeed = size_t{128} << 10;
  cluster_.watch_limits().feed_bytes_each = kFeed;
  cluster_.watch_limits().page_bytes = kFeed / 2;
  cluster_.SetWriteBuffer(size_t{16} << 20);
  Begin(kNotKept);
  const uint32_t machine = Leader().machine;
  SimWatcher& fast = ReadyAt(machine);
  SimWatcher& slow = ReadyAt(machine);
  SimWatcher& failing = ReadyAt(machine, {}, /*fail_on_gap=*/true);
  slow.SetPace(kKept);
  failing.SetPace(kKept);
  uint64_t peak = 0;
  for (int i = 0; i < 256; ++i) {
    ChangeSome(1, size_t{16} << 10);
    peak = std::max(peak, Memory());
  }
  EXPECT_GT(peak, kFeed / 2);
  EXPECT_LT(peak, 4 * kFeed);
  EXPECT_TRUE(Within(kTimeout, [&] { return cluster_.Sum("quorate_watches_lagging") == 2; }));
  ExpectRight(&fast);
  ExpectRight(&slow, /*resets=*/1);
  EXPECT_EQ(cluster_.Sum("quorate_watch_resets_total"), 1u);
  failing.SetPace(Duration::zero());
  EXPECT_EQ(EndOf(failing), kv::v1::REASON_CHANGES_GONE);
}

TEST_F(WatchTest, ASlowWatcherMissesNothingThatIsKept) {
  cluster_.watch_limits().feed_bytes_each = 2000;
  cluster_.watch_limits().page_bytes = 2000;
  Begin(kKept);
  SimWatcher& slow = ReadyAt(1);
  slow.SetPace(kKept);
  ChangeSome(100, 500);
  ASSERT_LT(slow.seen().Count(Kind::kPut), 10u);
  ExpectRight(&slow);
}

TEST_F(WatchTest, AStateComesInPagesAmidWrites) {
  // Less than is written while the state comes.
  cluster_.watch_limits().feed_bytes_each = 8000;
  cluster_.watch_limits().page_bytes = 2000;
  Begin(kNotKept);
  for (int key = 0; key < 200; ++key) {
    Change(KeyOf(key), 400);
  }
  SimWatcher& watcher = Watcher();
  watcher.SetPace(milliseconds(50));
  watcher.OpenAt(1);
  for (int i = 0; i < 300 && watcher.seen().Count(Kind::kReady) == 0; ++i) {
    Change(KeyOf(i * 37 % 200), 400);
    scheduler_.RunFor(milliseconds(50));
  }
  EXPECT_EQ(watcher.seen().Count(Kind::kReady), 1u);
  EXPECT_GT(watcher.seen().Count(Kind::kPut), 5u);
  ExpectRight(&watcher);
}

TEST_F(WatchOfFourTest, ANodeWithoutAReplicaServes) {
  Begin(kNotKept);
  ChangeSome(5);
  SimWatcher& watcher = ReadyAt(Spare());
  ChangeSome(30);
  EXPECT_TRUE(Told(watcher, Kind::kPut, 30, milliseconds(50)));
  ExpectRight(&watcher);
}

// One value takes longer on the link than a node may be silent, and than a poll may take.
TEST_F(WatchOfFourTest, ASlowLinkIsWaitedFor) {
  Begin(kKept);
  SimWatcher& watcher = ReadyAt(Spare());
  for (const Seen& replica : Replicas()) {
    network_.SetRule(SimCluster::AddressOf(replica.machine), SimCluster::AddressOf(Spare()),
                     {.bytes_per_second = 60'000});
  }
  ChangeSome(2, 900'000);
  EXPECT_TRUE(Told(watcher, Kind::kPut, 2, seconds(40))) << watcher.error();
  ExpectRight(&watcher);
}

// Each replica in turn still answers the watcher's node, and hears nothing from its group.
TEST_F(WatchOfFourTest, AReplicaThatIsCutOffIsLeft) {
  Begin(kKept);
  const uint32_t spare = Spare();
  SimWatcher& watcher = Watcher();
  for (const Seen& replica : Replicas()) {
    watcher.OpenAt(spare);
    scheduler_.RunFor(seconds(3));
    CutOff(replica.machine, /*but=*/spare);
    ChangeSome(3);
    EXPECT_TRUE(Told(watcher, Kind::kPut, run_.writes.size(), seconds(15)))
        << replica.machine << ": " << watcher.error();
    network_.HealAll();
  }
  ExpectRight(&watcher);
}

// Each node in turn still answers clients, and no other node.
TEST_F(WatchTest, TheLibraryLeavesANodeThatIsCutOff) {
  Begin(kKept);
  SimWatcher& watcher = Watcher();
  watcher.Open();
  Duration longest{};
  for (uint32_t turn = 0; turn < 3; ++turn) {
    scheduler_.RunFor(seconds(3));
    CutOff(turn + 1);
    ChangeSome(3);
    const MonotonicTime written = scheduler_.Now();
    EXPECT_TRUE(Told(watcher, Kind::kPut, run_.writes.size(), seconds(30))) << turn;
    longest = std::max(longest, scheduler_.Now() - written);
    network_.HealAll();
  }
  EXPECT_GT(longest, milliseconds(100)) << "its node was never cut off";
  ExpectRight(&watcher);
}

// Each replica in turn is away for too long, so none has applied all entries itself.
TEST_F(WatchTest, ChangesTravelWithSnapshots) {
  Begin(kKept);
  const SeenWatch before = UpToNow();
  for (uint32_t machine = 1; machine <= 3; ++machine) {
    cluster_.Crash(machine, CrashKind::kProcess);
    ChangeSome(60, 500);
    scheduler_.RunFor(seconds(15));
    ChangeSome(5, 500);
    StartAll();
    ASSERT_TRUE(Within(kTimeout, [&] {
      return cluster_.machine(machine).runtime().metrics->Sum("quorate_snapshots_installed_total") >
             0;
    })) << machine;
    scheduler_.RunFor(seconds(3));
  }
  for (uint32_t machine = 1; machine <= 3; ++machine) {
    ExpectRight(&OpenedAt(machine, before));
  }
}

TEST_F(WatchOfFourTest, ChangesOutliveAllReplicasAndProcesses) {
  Begin(kKept);
  const SeenWatch before = UpToNow();
  SimWatcher& through_all = ReadyAt(Leader().machine);
  for (const Seen& replica : Replicas()) {
    ChangeSome(20, 300);
    Move(replica.machine, Spare());
  }
  ChangeSome(3);
  EXPECT_TRUE(Told(through_all, Kind::kPut, 63, kTimeout));
  ExpectRight(&through_all);
  RestartAll();
  ExpectRight(&OpenedAt(1, before));
}

TEST_F(WatchTest, TheKnobIsTurnedOnAndOff) {
  Begin(kNotKept);
  const auto expect_resets_after_restart = [this](uint64_t resets) {
    ChangeSome(1);
    const SeenWatch before = UpToNow();
    const uint64_t stored = cluster_.Sum("quorate_changes_stored_bytes_total");
    // So much that the stores flush: entries that are applied again are kept as the knob is then.
    ChangeSome(12, size_t{64} << 10);
    scheduler_.RunFor(seconds(2));
    RestartAll();
    EXPECT_EQ(cluster_.Sum("quorate_changes_stored_bytes_total") > stored, resets == 0);
    ExpectRight(&OpenedAt(2, before), resets);
  };
  const SeenWatch oldest = UpToNow();
  expect_resets_after_restart(1);
  ASSERT_TRUE(Keep(kKept).ok());
  expect_resets_after_restart(0);
  const SeenWatch before_the_hole = UpToNow();
  ExpectRight(&OpenedAt(3, oldest), /*resets=*/1);
  ASSERT_TRUE(Keep(kNotKept).ok());
  expect_resets_after_restart(1);
  ASSERT_TRUE(Keep(kKept).ok());
  expect_resets_after_restart(0);
  ExpectRight(&OpenedAt(3, before_the_hole), /*resets=*/1);
}

// Method: a watcher is told a write that only two machines have, and these are lost. Oracle: it is
// reset, and its copy is without that write.
TEST_F(WatchOfFiveTest, RecoveryWithLossResets) {
  ASSERT_FALSE(weak_.empty());
  SimWatcher& watcher = Watcher();
  watcher.OpenAt(4);
  ASSERT_TRUE(Told(watcher, Kind::kReady, 1));
  for (uint32_t machine = 1; machine <= 3; ++machine) {
    if (IdOn(machine) == recoveries_.front().from_node) {
      cluster_.Crash(machine, CrashKind::kProcess);
    }
  }
  ASSERT_TRUE(Write(kExpiring, KeyIn(weak_.front()), "lost").ok());
  ASSERT_TRUE(Told(watcher, Kind::kPut, 1, kTimeout));
  LoseTwo();
  for (uint32_t machine = 1; machine <= 3; ++machine) {
    ASSERT_TRUE(cluster_.Start(machine).ok());
  }
  scheduler_.RunFor(seconds(5));
  SimWatcher& meanwhile = OpenedAt(1, watcher.seen());
  for (const client::PartitionRecovery& recovery : recoveries_) {
    const auto recovered = Await<client::RecoverPartitionResult>(
        [&](auto done) { client_.core().RecoverPartition(recovery, {}, done); });
    ASSERT_TRUE(recovered.ok()) << recovered.status;
  }
  ASSERT_TRUE(Read(kExpiring, KeyIn(weak_.front())).absent());
  ChangeSome(23);
  watcher.OpenAt(2);
  for (const SimWatcher* each : {&watcher, &meanwhile}) {
    ASSERT_TRUE(Told(*each, Kind::kReady, 2, kTimeout)) << each->error();
    scheduler_.RunFor(seconds(10));
    ExpectRightSinceItsLastReset(*each);
  }
}

TEST_F(WatchOfFiveTest, APartitionWithoutMajorityHoldsUpNoOther) {
  ASSERT_FALSE(weak_.empty() || strong_.empty());
  SimWatcher& watcher = ReadyAt(1);
  const auto stalled = [&] { return watcher.seen().messages.back().stalled; };
  LoseTwo();
  EXPECT_TRUE(Within(seconds(30), [&] { return stalled() == weak_; }))
      << testing::PrintToString(stalled());
  for (const uint32_t partition : strong_) {
    Change(KeyIn(partition));
  }
  EXPECT_TRUE(Told(watcher, Kind::kPut, strong_.size(), seconds(1)));
  StartAll();
  Change(KeyIn(weak_.front()));
  EXPECT_TRUE(Within(kTimeout, [&] { return stalled().empty(); }));
  ExpectRight(&watcher);
}

TEST_F(WatchTest, ADroppedKeyspaceEndsItAndItsSuccessorResets) {
  Begin(kKept, 2);
  ChangeSome(5);
  SimWatcher& watcher = ReadyAt(1);
  ASSERT_TRUE(Await<client::DropKeyspaceResult>([&](auto done) {
                client_.core().DropKeyspace(kExpiring, {}, done);
              }).ok());
  EXPECT_EQ(EndOf(watcher), kv::v1::REASON_KEYSPACE_NOT_FOUND);
  CreateKeyspace(kExpiring, 4);
  run_ = {.partitions = 4};
  ChangeSome(3);
  watcher.OpenAt(1);
  ASSERT_TRUE(Told(watcher, Kind::kReady, 2)) << watcher.error();
  ExpectRightSinceItsLastReset(watcher);
}

TEST_F(WatchTest, ANodeTakesSoManyWatchesAndPolls) {
  cluster_.watch_limits().watches_max = 3;
  cluster_.watch_limits().polls_max = 9;
  Begin(kNotKept, 4);
  SimWatcher& first = ReadyAt(1);
  ReadyAt(1);
  EXPECT_EQ(EndOf(OpenedAt(1)), kv::v1::REASON_QUEUE_FULL) << "12 partitions";
  first.Stop();
  scheduler_.RunFor(seconds(6));
  SimWatcher& one_key = ReadyAt(1, {.range = {.key = "k0"}});
  ReadyAt(1, {.range = {.key = "k1"}});
  EXPECT_EQ(EndOf(OpenedAt(1, {.range = {.key = "k2"}})), kv::v1::REASON_QUEUE_FULL) << "4 watches";
  ChangeSome(3);
  ExpectRight(&one_key);
}

TEST_F(WatchTest, MemoryIsBoundedForAllPartitionsAndWatchersTogether) {
  constexpr size_t kEach = size_t{64} << 10;
  cluster_.watch_limits().feed_bytes_max = kEach;
  cluster_.watch_limits().event_bytes_max = kEach;
  cluster_.watch_limits().page_bytes = kEach / 8;
  Begin(kKept, 4);
  ChangeSome(23, 4000);
  for (int i = 0; i < 20; ++i) {
    OpenedAt(1).SetPace(milliseconds(200));
  }
  uint64_t peak = 0;
  for (int i = 0; i < 100; ++i) {
    ChangeSome(1, 4000);
    scheduler_.RunFor(milliseconds(20));
    peak = std::max(peak, Memory());
  }
  EXPECT_GT(peak, kEach / 2);
  EXPECT_LT(peak, 3 * kEach);
  for (const auto& watcher : watchers_) {
    watcher->SetPace(Duration::zero());
  }
  scheduler_.RunFor(seconds(10));
  ExpectRight(watchers_.front().get());
  ExpectRight(watchers_.back().get());
}

TEST_F(WatchTest, QuorumKeyspacesRefuse) {
  FoundWith({.replication = client::Replication::kQuorum, .replicas = 3, .partitions = 1});
  EXPECT_EQ(EndOf(OpenedAt(1)), kv::v1::REASON_NEEDS_RAFT);
  EXPECT_EQ(Keep(kKept).outcome, client::Outcome::kNotDone);
}

// Far more is written to other keys than is remembered.
TEST_F(WatchTest, AnIdleWatchersTokenMovesOn) {
  cluster_.watch_limits().feed_bytes_each = 4000;
  Begin(kNotKept);
  SimWatcher& watcher = ReadyAt(1, {.range = {.key = "idle"}});
  ChangeSome(100, 500);
  scheduler_.RunFor(seconds(16));
  const std::vector<SeenMessage>& messages = watcher.seen().messages;
  for (size_t i = 1; i < messages.size(); ++i) {
    EXPECT_LT(messages[i].at - messages[i - 1].at, milliseconds(5100));
  }
  EXPECT_GE(messages.size(), 4u);
  EXPECT_LT(messages.size(), 20u) << "writes of other keys are no news";
  watcher.Stop();
  Change("idle");
  watcher.OpenAt(1);
  ExpectRight(&watcher);
}

TEST_F(WatchOfFourTest, AWatcherThatHasGoneLeavesNothing) {
  Begin(kNotKept);
  ReadyAt(Spare());
  ReadyAt(Leader().machine);
  ChangeSome(10, 100);
  scheduler_.RunFor(seconds(20));
  EXPECT_EQ(cluster_.Sum("quorate_watches"), 2u);
  EXPECT_EQ(cluster_.Sum("quorate_watches_lagging"), 0u);
  EXPECT_GE(cluster_.Sum("quorate_watch_events_total"), 20u);
  EXPECT_GT(Memory(), 0u);
  for (const auto& watcher : watchers_) {
    watcher->Stop();
  }
  scheduler_.RunFor(seconds(1));
  EXPECT_EQ(cluster_.Sum("quorate_watches"), 0u);
  scheduler_.RunFor(cluster_.watch_limits().feed_lingers + seconds(15));
  EXPECT_EQ(Memory(), 0u);
  EXPECT_TRUE(Within(kTimeout, [&] { return Leader().quiet; }));
}

}  // namespace
}  // namespace quorate::sim
