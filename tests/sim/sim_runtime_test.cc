#include "tests/sim/sim_runtime.h"

#include <gtest/gtest.h>
#include <rocksdb/env.h>

#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace quorate::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

class SimRuntimeTest : public ::testing::Test {
 protected:
  SimScheduler scheduler_{1};
  SimNetwork network_{&scheduler_};
  SimRuntime machine_{
      &scheduler_, &network_, {.node = 0, .address = "n0", .threads = {.workers = 2}}};
};

TEST_F(SimRuntimeTest, GivesEverySeam) {
  const Runtime& runtime = machine_.runtime();
  EXPECT_EQ(runtime.workers.size(), 2u);
  EXPECT_NE(runtime.log_writer, nullptr);
  EXPECT_EQ(runtime.apply.size(), 1u);
  EXPECT_NE(runtime.background, nullptr);
  EXPECT_NE(runtime.network, nullptr);
  EXPECT_NE(runtime.env, nullptr);
  EXPECT_NE(runtime.clock, nullptr);
}

TEST_F(SimRuntimeTest, CrashSilencesTheProcessAndRestartBeginsAnother) {
  const Runtime dead = machine_.runtime();
  int ran = 0;
  dead.workers[0]->Post([&] { ++ran; });
  machine_.Crash(CrashKind::kProcess);
  EXPECT_FALSE(dead.workers[0]->Post([&] { ++ran; }));
  EXPECT_FALSE(network_.IsUp("n0"));
  machine_.Restart();
  EXPECT_TRUE(network_.IsUp("n0"));
  scheduler_.RunFor(seconds(1));
  EXPECT_EQ(ran, 0);
  EXPECT_NE(machine_.runtime().seed, dead.seed);
  EXPECT_TRUE(machine_.runtime().workers[0]->Post([&] { ++ran; }));
  scheduler_.RunFor(seconds(1));
  EXPECT_EQ(ran, 1);
  // The dead process's pointers are good for what destroys it.
  dead.network->SetReceiver(nullptr);
  EXPECT_GT(dead.clock->Now(), MonotonicTime());
}

TEST_F(SimRuntimeTest, OnlyALossOfPowerMakesAnotherBoot) {
  const std::string boot_id = machine_.runtime().boot_id;
  EXPECT_NE(boot_id, "");
  machine_.Crash(CrashKind::kProcess);
  machine_.Restart();
  EXPECT_EQ(machine_.runtime().boot_id, boot_id);
  machine_.Crash(CrashKind::kPowerLoss);
  machine_.Restart();
  EXPECT_NE(machine_.runtime().boot_id, boot_id);
}

TEST_F(SimRuntimeTest, PauseStopsEveryLoop) {
  int ran = 0;
  for (Executor* loop : {machine_.runtime().workers[1], machine_.runtime().log_writer,
                         machine_.runtime().apply[0], machine_.runtime().background}) {
    loop->Post([&] { ++ran; });
  }
  machine_.Pause();
  scheduler_.RunFor(seconds(1));
  EXPECT_EQ(ran, 0);
  machine_.Resume();
  scheduler_.RunFor(seconds(1));
  EXPECT_EQ(ran, 4);
}

TEST_F(SimRuntimeTest, ProcessMayCrashInItsOwnTask) {
  auto held = std::make_shared<int>(0);
  machine_.runtime().workers[0]->Post([&, held] { machine_.Crash(CrashKind::kPowerLoss); });
  machine_.runtime().workers[0]->Post([held] { ++*held; });
  scheduler_.RunFor(seconds(1));
  EXPECT_TRUE(machine_.crashed());
  EXPECT_EQ(*held, 0);
  EXPECT_EQ(held.use_count(), 1);
}

TEST_F(SimRuntimeTest, ArmedCrashLetsNothingOutAfterwards) {
  SimRuntime other(&scheduler_, &network_, {.node = 1, .address = "n1"});
  int received = 0;
  other.runtime().network->SetReceiver([&](const std::string& /*bytes*/) { ++received; });
  machine_.ArmCrashAtDiskOperation(1);
  bool write_failed = false;
  machine_.runtime().log_writer->Post([&] {
    machine_.runtime().network->Send("n1", "before");
    write_failed =
        !rocksdb::WriteStringToFile(machine_.runtime().env, "x", "/data/f", /*should_sync=*/true)
             .ok();
    machine_.runtime().network->Send("n1", "after");
    EXPECT_FALSE(machine_.runtime().workers[0]->Post([] {}));
  });
  int crashes = 0;
  scheduler_.SetAfterEvent([&] {
    if (machine_.crash_pending()) {
      ++crashes;
      machine_.Crash(CrashKind::kPowerLoss);
    }
  });
  scheduler_.RunFor(seconds(1));
  EXPECT_TRUE(write_failed);
  EXPECT_EQ(crashes, 1);
  EXPECT_EQ(received, 1);
  machine_.Restart();
  EXPECT_EQ(machine_.disk().Contents("/data/f"), std::nullopt);
  scheduler_.SetAfterEvent(nullptr);
}

// Between two looks at the clock, as a read under a lease has them.
TEST_F(SimRuntimeTest, StallsInTheMiddleOfATask) {
  SimRuntime other(&scheduler_, &network_, {.node = 1, .address = "n1"});
  std::vector<std::string> received;
  other.runtime().network->SetReceiver(
      [&](std::string bytes) { received.push_back(std::move(bytes)); });
  const Runtime& runtime = machine_.runtime();
  Duration between{};
  int ran = 0;
  runtime.workers[0]->Post([&] {
    runtime.network->Send("n1", "before");
    const MonotonicTime first = runtime.clock->Now();
    between = runtime.clock->Now() - first;
    runtime.network->Send("n1", "after");
  });
  machine_.ArmStallAtReading(2, seconds(2));
  scheduler_.RunFor(seconds(1));
  EXPECT_EQ(between, seconds(2));
  EXPECT_EQ(received, std::vector<std::string>{"before"});
  EXPECT_TRUE(machine_.paused());
  machine_.Resume();
  EXPECT_TRUE(machine_.paused()) << "its clock would go back";
  runtime.workers[1]->Post([&] { ++ran; });
  scheduler_.RunFor(milliseconds(900));
  EXPECT_EQ(ran, 0);
  scheduler_.RunFor(seconds(1));
  EXPECT_EQ(received, (std::vector<std::string>{"before", "after"}));
  EXPECT_EQ(ran, 1);
  EXPECT_EQ(machine_.stalls(), 1u);
}

TEST_F(SimRuntimeTest, StallsInAnFsyncThatIsDurable) {
  machine_.ArmStallAtSync(1, seconds(2));
  const Clock& clock = *machine_.runtime().clock;
  Duration took{};
  machine_.runtime().log_writer->Post([&] {
    const MonotonicTime before = clock.Now();
    EXPECT_TRUE(
        rocksdb::WriteStringToFile(machine_.runtime().env, "x", "/data/f", /*should_sync=*/true)
            .ok());
    took = clock.Now() - before;
  });
  scheduler_.RunFor(seconds(1));
  EXPECT_EQ(took, seconds(2));
  EXPECT_TRUE(machine_.paused());
  machine_.Crash(CrashKind::kPowerLossWorst);
  machine_.Restart();
  scheduler_.RunFor(seconds(2));
  EXPECT_FALSE(machine_.paused());
}

TEST_F(SimRuntimeTest, ArmedCrashAtASendLetsNothingOut) {
  SimRuntime other(&scheduler_, &network_, {.node = 1, .address = "n1"});
  int received = 0;
  other.runtime().network->SetReceiver([&](const std::string& /*bytes*/) { ++received; });
  machine_.ArmCrashAtSend(2);
  const Runtime runtime = machine_.runtime();
  runtime.workers[0]->Post([&] {
    for (int i = 0; i < 4; ++i) {
      runtime.network->Send("n1", "x");
    }
    EXPECT_FALSE(rocksdb::WriteStringToFile(runtime.env, "x", "/data/f").ok());
  });
  scheduler_.RunFor(seconds(1));
  EXPECT_TRUE(machine_.crash_pending());
  EXPECT_EQ(received, 1);
  machine_.Crash(CrashKind::kPowerLoss);
}

TEST_F(SimRuntimeTest, DiskAndClockOutliveTheProcess) {
  ASSERT_TRUE(rocksdb::WriteStringToFile(machine_.runtime().env, "x", "/data/f").ok());
  const MonotonicTime before = machine_.clock().Now();
  machine_.Crash(CrashKind::kProcess);
  machine_.Restart();
  std::string contents;
  ASSERT_TRUE(rocksdb::ReadFileToString(machine_.runtime().env, "/data/f", &contents).ok());
  EXPECT_EQ(contents, "x");
  EXPECT_GE(machine_.runtime().clock->Now(), before);
}

}  // namespace
}  // namespace quorate::sim
