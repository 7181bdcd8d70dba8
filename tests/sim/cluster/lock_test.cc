// Locks: who gets one when, what it costs, and when its holder knows that it is lost.
#include <gtest/gtest.h>

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/src/lock/lock_call.h"
#include "client/src/watch/watch_call.h"
#include "tests/sim/cluster/expiring_nodes.h"
#include "tests/sim/workloads/lock_process.h"

namespace quorate::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class SimulatedLockTest : public testing::Test, protected ExpiringNodes {
 protected:
  static constexpr char kLock[] = "job";

  // One call of Acquire, and what came of it.
  struct Claim {
    LockProcess* process = nullptr;
    std::shared_ptr<client::LockCall> call;
    bool ended = false;
    client::TakenLock taken;
    int losses = 0;

    [[nodiscard]] bool held() const { return taken.key != nullptr && taken.key->held(); }
  };

  SimulatedLockTest() : ExpiringNodes(31, 3) {}

  void Begin(client::Routing routing = client::Routing::kTag) {
    FoundWith({.replicas = 3, .partitions = 1, .routing = routing});
  }
  LockProcess* NewProcess(double clock_rate = 1) {
    const std::string name = "process " + std::to_string(processes_.size());
    return processes_
        .emplace_back(
            std::make_unique<LockProcess>(&scheduler_, &network_, &cluster_, name, clock_rate))
        .get();
  }
  Claim* Ask(LockProcess* process, milliseconds ttl, std::optional<Duration> wait_max = {}) {
    Claim* const claim = claims_.emplace_back(std::make_unique<Claim>()).get();
    claim->process = process;
    claim->call = process->Acquire({.keyspace = kExpiring,
                                    .name = kLock,
                                    .ttl = ttl,
                                    .value = process->name(),
                                    .wait_max = wait_max,
                                    .on_lost = [claim] { ++claim->losses; }},
                                   [claim](const client::TakenLock& taken) {
                                     claim->ended = true;
                                     claim->taken = taken;
                                   });
    return claim;
  }
  // By a new process, which then has the lock or a place in the queue.
  Claim* Join(milliseconds ttl, std::optional<Duration> wait_max = {}) {
    Claim* const claim = Ask(NewProcess(), ttl, wait_max);
    scheduler_.RunFor(milliseconds(100));
    return claim;
  }
  bool Ends(const Claim* claim, Duration within) {
    return scheduler_.RunUntilTrue([claim] { return claim->ended; }, within);
  }
  bool Gets(const Claim* claim, Duration within) { return Ends(claim, within) && claim->held(); }
  client::Result Release(const Claim* claim) {
    return Await<client::Result>([&](auto done) { claim->taken.key->Release(done); });
  }
  client::BatchResult Commit(const Claim* claim, const std::string& value) {
    client::BatchOperations operations;
    operations.Put(client::KeyBesideLock(kLock, "state"), value);
    return Await<client::BatchResult>(
        [&](auto done) { claim->taken.key->Commit(operations, {}, done); });
  }
  size_t Keys() {
    return Await<client::ScanPage>([&](auto done) { client_.core().Scan(kExpiring, {}, {}, done); })
        .entries.size();
  }
  // Its next write is done, and it hears nothing from then on.
  void LoseAnswersOf(const LockProcess* process) {
    const uint64_t before = Leader().last;
    ASSERT_TRUE(scheduler_.RunUntilTrue([&] { return Leader().last > before; }, seconds(1)));
    for (const std::string& node : cluster_.Addresses()) {
      network_.Cut(node, process->name());
    }
  }

  std::vector<std::unique_ptr<Claim>> claims_;
  // Last: closing them tells the claims.
  std::vector<std::unique_ptr<LockProcess>> processes_;
};

TEST_F(SimulatedLockTest, AFreeLockCostsOneWriteAndIsKeptOverAChangeOfLeader) {
  Begin();
  const uint64_t before = Leader().last;
  const Claim* const holder = Join(seconds(9));
  ASSERT_TRUE(holder->held());
  EXPECT_EQ(Leader().last, before + 1);
  scheduler_.RunFor(milliseconds(5800));
  cluster_.Crash(Leader().machine, CrashKind::kProcess);
  scheduler_.RunFor(seconds(20));
  EXPECT_TRUE(holder->held());
  EXPECT_EQ(Read(kExpiring, kLock).version, holder->taken.key->token());
  EXPECT_TRUE(Release(holder).ok());
  EXPECT_FALSE(holder->held());
  EXPECT_EQ(Keys(), 0u);
  scheduler_.RunFor(seconds(10));
  EXPECT_EQ(holder->losses, 0);
}

TEST_F(SimulatedLockTest, WaitersGetItInTheirOrderAndNoHerdIsWoken) {
  Begin();
  std::vector<Claim*> line;
  line.reserve(7);
  for (int i = 0; i < 6; ++i) {
    line.push_back(Join(seconds(30)));
  }
  // The first one asks again as soon as it has released, and is the last.
  for (size_t i = 1; i < 7; ++i) {
    const uint64_t before = Leader().last;
    ASSERT_TRUE(line[i - 1]->held()) << i;
    line[i - 1]->taken.key->Release([&, i](const client::Result&) {
      if (i == 1) {
        line.push_back(Ask(line[0]->process, seconds(30)));
      }
    });
    scheduler_.RunFor(milliseconds(200));
    ASSERT_TRUE(line[i]->held()) << i;
    EXPECT_GT(line[i]->taken.key->token(), line[i - 1]->taken.key->token());
    // A release, a put, a place given up, and one try of who is the first now, however many wait.
    EXPECT_LE(Leader().last - before, i == 1 ? 5u : 4u);
  }
  EXPECT_EQ(Keys(), 1u);
}

TEST_F(SimulatedLockTest, AWaiterThatStandsStillLosesItsPlaceAndTakesAnother) {
  Begin();
  const Claim* const holder = Join(seconds(60));
  const Claim* const paused = Join(seconds(60));
  const Claim* const next = Join(seconds(60));
  paused->process->Pause();
  EXPECT_TRUE(Release(holder).ok());
  EXPECT_FALSE(Ends(next, seconds(9)));
  ASSERT_TRUE(Gets(next, seconds(2)));
  paused->process->Resume();
  EXPECT_FALSE(Ends(paused, seconds(1)));
  EXPECT_EQ(Keys(), 2u);
  EXPECT_TRUE(Release(next).ok());
  EXPECT_TRUE(Gets(paused, milliseconds(200)));
}

TEST_F(SimulatedLockTest, WhoGivesUpLearnsTheHolderAndLeavesNothing) {
  Begin();
  const Claim* const holder = Join(seconds(60));
  const Claim* const once = Join(seconds(60), Duration::zero());
  const Claim* const impatient = Join(seconds(60), seconds(1));
  const Claim* const stopped = Join(seconds(60));
  const Claim* const patient = Join(seconds(60));
  EXPECT_TRUE(once->ended);
  EXPECT_FALSE(impatient->ended);
  stopped->call->Stop();
  scheduler_.RunFor(seconds(1));
  for (const Claim* claim : {once, impatient}) {
    EXPECT_EQ(claim->taken.reason, client::Reason::kConditionFalse);
    EXPECT_EQ(claim->taken.holder, holder->process->name());
  }
  EXPECT_EQ(stopped->taken.reason, client::Reason::kCancelled);
  EXPECT_EQ(Keys(), 2u);
  EXPECT_TRUE(Release(holder).ok());
  EXPECT_TRUE(Gets(patient, milliseconds(200)));
}

TEST_F(SimulatedLockTest, WithRoutingByTheWholeKeyThereIsNoQueue) {
  Begin(client::Routing::kWhole);
  const Claim* const holder = Join(seconds(60));
  const Claim* const one = Join(seconds(60));
  const Claim* const other = Join(seconds(60));
  EXPECT_EQ(Keys(), 1u);
  EXPECT_TRUE(Release(holder).ok());
  scheduler_.RunFor(milliseconds(200));
  ASSERT_NE(one->held(), other->held());
  const Claim* const last = one->held() ? other : one;
  EXPECT_TRUE(Release(one->held() ? one : other).ok());
  EXPECT_TRUE(Gets(last, milliseconds(200)));
}

TEST_F(SimulatedLockTest, AWaiterForWhoseWatchThereIsNoRoomAsksAgain) {
  cluster_.watch_limits().watches_max = 0;
  Begin();
  const Claim* const holder = Join(seconds(60));
  const Claim* const next = Join(seconds(60));
  EXPECT_TRUE(Release(holder).ok());
  EXPECT_TRUE(Gets(next, seconds(3)));
}

TEST_F(SimulatedLockTest, paused_holder_is_refused) {
  Begin();
  const Claim* const paused = Join(seconds(2));
  const Claim* const next = Join(seconds(2));
  ASSERT_TRUE(Commit(paused, "first").ok());
  paused->process->Pause();
  ASSERT_TRUE(Gets(next, seconds(3)));
  ASSERT_TRUE(Commit(next, "second").ok());
  EXPECT_EQ(paused->losses, 0) << "no timer has run";
  EXPECT_FALSE(paused->held());
  paused->process->Resume();
  EXPECT_EQ(Commit(paused, "late").reason, client::Reason::kConditionFalse);
  EXPECT_EQ(paused->losses, 1);
  EXPECT_EQ(Read(kExpiring, client::KeyBesideLock(kLock, "state")).value, "second");
  EXPECT_TRUE(Release(paused).ok());
  EXPECT_EQ(Read(kExpiring, kLock).value, next->process->name());
}

TEST_F(SimulatedLockTest, AHolderWithASlowClockThatIsCutOffIsToldBeforeAnotherGetsIt) {
  Begin();
  const Claim* const holder = Ask(NewProcess(0.9901), seconds(30));
  ASSERT_TRUE(Gets(holder, seconds(1)));
  const Claim* const next = Join(seconds(30));
  network_.Isolate(holder->process->name());
  EXPECT_FALSE(Ends(next, seconds(29)));
  EXPECT_TRUE(holder->held());
  ASSERT_TRUE(Gets(next, seconds(2)));
  EXPECT_FALSE(holder->held());
  EXPECT_EQ(holder->losses, 1);
}

TEST_F(SimulatedLockTest, ARenewalCountsFromWhenItWasSent) {
  Begin();
  const Claim* const holder = Join(seconds(6));
  const Claim* const next = Join(seconds(60));
  scheduler_.RunFor(milliseconds(1500));
  const uint64_t before = Leader().last;
  ASSERT_TRUE(scheduler_.RunUntilTrue([&] { return Leader().last > before; }, seconds(1)));
  // The answer waits in its socket, and nothing more gets out.
  holder->process->Pause();
  for (const std::string& node : cluster_.Addresses()) {
    network_.Cut(holder->process->name(), node);
  }
  scheduler_.RunFor(milliseconds(700));
  holder->process->Resume();
  EXPECT_FALSE(Ends(next, seconds(5)));
  EXPECT_TRUE(holder->held()) << "by that renewal";
  ASSERT_TRUE(Gets(next, seconds(1)));
  EXPECT_FALSE(holder->held());
}

TEST_F(SimulatedLockTest, APutWhoseAnswerWasLostIsRepeatedAndKeepsItsKey) {
  Begin();
  const Claim* const claim = Ask(NewProcess(), seconds(8));
  LoseAnswersOf(claim->process);
  EXPECT_FALSE(Ends(claim, seconds(5)));
  const client::Version first = Read(kExpiring, kLock).version;
  network_.HealAll();
  ASSERT_TRUE(Gets(claim, milliseconds(2500)));
  EXPECT_EQ(claim->taken.key->token(), first);
}

TEST_F(SimulatedLockTest, TheRememberedAnswerOfALockThatHasExpiredGivesNone) {
  Begin();
  const Claim* const late = Ask(NewProcess(), seconds(1));
  LoseAnswersOf(late->process);
  const Claim* const next = Join(seconds(60));
  ASSERT_TRUE(Gets(next, seconds(2)));
  network_.HealAll();
  EXPECT_FALSE(Ends(late, seconds(6)));
  EXPECT_TRUE(Release(next).ok());
  ASSERT_TRUE(Gets(late, seconds(1)));
  EXPECT_GT(late->taken.key->token(), next->taken.key->token());
}

TEST_F(SimulatedLockTest, WhoGivesUpOnAnUnknownPutSaysSoAndRemovesItsKey) {
  Begin();
  const Claim* const claim = Ask(NewProcess(), seconds(60), Duration::zero());
  LoseAnswersOf(claim->process);
  ASSERT_TRUE(Ends(claim, seconds(3)));
  EXPECT_EQ(claim->taken.outcome, client::Outcome::kUnknown);
  EXPECT_EQ(Keys(), 1u);
  network_.HealAll();
  scheduler_.RunFor(seconds(5));
  EXPECT_EQ(Keys(), 0u);
  EXPECT_EQ(claim->losses, 0);
}

TEST_F(SimulatedLockTest, AKeyThatNobodyWaitsForIsRemovedAfterALongOutageToo) {
  Begin();
  const Claim* const claim = Ask(NewProcess(), seconds(600), seconds(1));
  LoseAnswersOf(claim->process);
  ASSERT_TRUE(Ends(claim, milliseconds(1200))) << "requests end with the wait";
  scheduler_.RunFor(seconds(60));
  network_.HealAll();
  scheduler_.RunFor(seconds(10));
  EXPECT_EQ(Keys(), 0u);
}

TEST_F(SimulatedLockTest, AReleaseTellsThatAnotherHasHadTheLock) {
  Begin();
  for (const bool is_stolen : {false, true}) {
    const Claim* const holder = Join(seconds(60));
    ASSERT_TRUE(!is_stolen || Write(kExpiring, kLock, "thief").ok());
    EXPECT_TRUE(Release(holder).ok());
    EXPECT_EQ(holder->taken.key->lost(), is_stolen);
  }
}

TEST_F(SimulatedLockTest, AFollowerThatIsCutOffDelaysNoHandOver) {
  Begin();
  for (const std::string& cut_off : cluster_.Addresses()) {
    for (const std::string& node : cluster_.Addresses()) {
      network_.CutBothWays(node, cut_off);
    }
    scheduler_.RunFor(seconds(5));
    const Claim* const holder = Ask(NewProcess(), seconds(60));
    ASSERT_TRUE(Gets(holder, seconds(20))) << cut_off;
    const Claim* const next = Ask(holder->process, seconds(60));
    scheduler_.RunFor(milliseconds(100));
    EXPECT_TRUE(Release(holder).ok());
    ASSERT_TRUE(Gets(next, milliseconds(200))) << cut_off;
    EXPECT_TRUE(Release(next).ok());
    network_.HealAll();
    scheduler_.RunFor(seconds(5));
  }
}

TEST_F(SimulatedLockTest, AReleaseDuringARenewalLeavesNoKeyAndTellsNoLoss) {
  Begin();
  const Claim* const holder = Join(seconds(3));
  const uint64_t before = Leader().last;
  ASSERT_TRUE(scheduler_.RunUntilTrue([&] { return Leader().last > before; }, seconds(2)));
  EXPECT_TRUE(Release(holder).ok());
  scheduler_.RunFor(seconds(2));
  EXPECT_FALSE(holder->held());
  EXPECT_EQ(holder->losses, 0);
  EXPECT_EQ(Leader().last, before + 2);
  EXPECT_EQ(Keys(), 0u);
}

TEST_F(SimulatedLockTest, ClosingTheClientLosesTheLockAndEndsTheWait) {
  Begin();
  const Claim* const holder = Join(seconds(60));
  const Claim* const waiter = Join(seconds(60));
  holder->process->core().Close();
  waiter->process->core().Close();
  EXPECT_FALSE(holder->held());
  EXPECT_EQ(holder->losses, 1);
  EXPECT_TRUE(waiter->ended);
  EXPECT_EQ(waiter->taken.reason, client::Reason::kCancelled);
}

TEST_F(SimulatedLockTest, AnObserverOfAnElectionSeesEachLeaderAndEachEnd) {
  Begin();
  const Claim* const dies = Join(seconds(2));
  const Claim* const resigns = Join(seconds(2));
  const Claim* const stays = Join(seconds(2));
  const auto watch = client_.core().Watch(kExpiring, {.key = kLock}, {});
  std::vector<std::string> seen;
  const auto observe = [&](size_t events) {
    for (int i = 0; i < 10 && seen.size() < events; ++i) {
      const auto update = Await<client::WatchUpdate>([&](auto done) { watch->Next(done); });
      for (const client::WatchEvent& event : update.events) {
        if (event.kind != client::WatchEvent::Kind::kReady) {
          seen.push_back(event.kind == client::WatchEvent::Kind::kExpire ? "expired" : event.value);
        }
      }
    }
  };
  observe(1);
  dies->process->core().Close();
  observe(3);
  ASSERT_TRUE(Gets(resigns, seconds(1)));
  EXPECT_TRUE(Release(resigns).ok());
  observe(5);
  watch->Cancel();
  EXPECT_TRUE(Gets(stays, seconds(1)));
  EXPECT_EQ(seen, (std::vector<std::string>{"process 0", "expired", "process 1", "", "process 2"}));
}

}  // namespace
}  // namespace quorate::sim
