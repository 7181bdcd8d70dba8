// Whole nodes under loads whose sum is far above what one queue, message or turn may hold.
#include <gtest/gtest.h>

#include <algorithm>
#include <chrono>
#include <cstdlib>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/cluster/expiring_nodes.h"
#include "tests/sim/cluster/whole_nodes.h"
#include "tests/sim/workloads/load_workload.h"

namespace quorate::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;

class LoadTest : public testing::TestWithParam<uint64_t>, protected WholeNodes {
 protected:
  LoadTest() : WholeNodes(GetParam(), 3) {
    cluster_.SetWriteBuffer(size_t{16} << 20);
    Found("others", /*partitions=*/64);
  }

  // What the workload's counts come to when all was done, healed and read again.
  std::map<std::string, uint64_t> Play(LoadWorkload* workload, std::vector<Operation> operations) {
    for (const Fault& fault : DrawAway(mix_, scheduler_.RandomFor("faults"))) {
      scheduler_.After(fault.at, "fault", kNoNode,
                       [this, fault] { EXPECT_TRUE(cluster_.Inject(fault).ok()); });
    }
    player_ = std::make_unique<OperationPlayer>(
        &scheduler_, std::move(operations), [workload](const std::string&) { return workload; },
        [](const absl::Status& refused) { ADD_FAILURE() << refused; });
    scheduler_.RunFor(mix_.length);
    player_->Stop();
    workload->Stop();
    EXPECT_TRUE(cluster_.HealAll().ok());
    EXPECT_TRUE(scheduler_.RunUntilTrue([&] { return workload->Idle(); }, seconds(15)));
    workload->ReadAll();
    EXPECT_TRUE(scheduler_.RunUntilTrue([&] { return workload->Idle(); }, seconds(60)));
    for (const std::string& violation : workload->Violations()) {
      ADD_FAILURE() << violation;
    }
    std::map<std::string, uint64_t> counts;
    workload->Count(&counts);
    for (const auto& [name, count] : counts) {
      RecordProperty(name, std::to_string(count));
    }
    return counts;
  }
  [[nodiscard]] WorkloadContext Context() {
    return {.scheduler = &scheduler_, .network = &network_, .cluster = &cluster_};
  }

  const WorkloadMix mix_{.length = seconds(30), .partitions = 64};

 private:
  std::unique_ptr<OperationPlayer> player_;  // its events may come when it has stopped
};

// Method: one of three nodes is away while each of 256 partitions gets a megabyte; then it comes
// back. Oracle: its links carry all of that within seconds, and so it has it; nothing of it was too
// much for the transport; and others are served meanwhile.
TEST_P(LoadTest, WhoWasAwayCatchesUpOnHundredsOfPartitions) {
  ManyWorkload workload(Context());
  const auto counts = Play(&workload, DrawMany(mix_, scheduler_.RandomFor("many")));
  EXPECT_EQ(counts.at("caught_up"), 1u);
  EXPECT_GE(counts.at("groups_behind"), 256u);
  EXPECT_GE(counts.at("large_bytes_written"), uint64_t{200} << 20);
  EXPECT_GE(counts.at("served_meanwhile"), 20u);
  EXPECT_EQ(network_.counts().too_large, 0u);
  EXPECT_EQ(network_.counts().queue_full, 0u);
}

// Method: values of 1 and 16 MiB, batches and pages of 4 MiB, from up to 40 clients at one moment.
// Oracle: histories are linearizable, every call ends, and in the end each value is read.
TEST_P(LoadTest, LargestValuesBatchesAndPagesAreServedOrRefused) {
  LargeWorkload workload(Context());
  const auto counts = Play(&workload, DrawLarge(mix_, scheduler_.RandomFor("large")));
  EXPECT_GE(counts.at("large_bytes_written"), uint64_t{20} << 20);
  EXPECT_EQ(network_.counts().too_large, 0u);
}

INSTANTIATE_TEST_SUITE_P(Seeds, LoadTest, testing::Range<uint64_t>(1, 3));

class LargeExpiryTest : public testing::Test, protected ExpiringNodes {
 protected:
  LargeExpiryTest() : ExpiringNodes(37, 3) {
    cluster_.SetWriteBuffer(size_t{16} << 20);
    FoundWith({.replicas = 3, .partitions = 1});
  }

  void WriteAllDueAt(int records, MonotonicTime due) {
    for (int first = 0; first < records; first += 1000) {
      client::BatchOperations operations;
      for (int i = first; i < std::min(records, first + 1000); ++i) {
        operations.PutWithTtl("{due}" + KeyOf(i), "v",
                              std::chrono::ceil<milliseconds>(due - scheduler_.Now()));
      }
      const auto written = Await<client::BatchResult>(
          [&](auto done) { client_.core().Batch(kExpiring, operations, {.atomic = true}, done); });
      ASSERT_TRUE(written.ok()) << written.status;
    }
    ASSERT_LT(scheduler_.Now(), due);
  }
};

// Method: all records of one partition are due at one moment, while a client writes and reads
// there. Oracle: each of its calls takes a fifth of a second at most; neither entries that wait,
// timers nor what waits for the network grow; and removals come a thousand an entry. Once the
// records are flushed, an entry needs about 65 ms of reads, and a call may wait for two.
TEST_F(LargeExpiryTest, RecordsDueInOneSecondStopNoRequestAndFillNoQueue) {
  const char* const said = std::getenv("QUORATE_DUE_RECORDS");
  const int records = said == nullptr ? 50'000 : std::atoi(said);
  const MonotonicTime due = scheduler_.Now() + seconds(5) + milliseconds(records / 10);
  WriteAllDueAt(records, due);
  scheduler_.RunUntil(due);
  ASSERT_EQ(Expired(), 0u);
  const Seen before = Leader();
  const size_t timers = cluster_.machine(before.machine).timers();
  const uint64_t queued = network_.counts().queue_bytes_peak;
  uint64_t writes = 0;
  Duration slowest{};
  while (Expired() < 3 * static_cast<uint64_t>(records)) {
    ASSERT_LT(scheduler_.Now(), due + seconds(1) + milliseconds(records / 20)) << Expired();
    const MonotonicTime began = scheduler_.Now();
    ASSERT_TRUE(Write(kExpiring, "other", "v", seconds(1)).ok());
    const MonotonicTime written = scheduler_.Now();
    ASSERT_TRUE(Read(kExpiring, "other", seconds(1)).ok());
    slowest = std::max({slowest, written - began, scheduler_.Now() - written});
    ++writes;
    const Seen leader = Leader();
    ASSERT_LE(leader.last, leader.applied + 4);
    ASSERT_LE(cluster_.machine(before.machine).timers(), timers + 16);
  }
  RecordProperty("virtual_ms", std::to_string((scheduler_.Now() - due) / milliseconds(1)));
  RecordProperty("slowest_ms", std::to_string(slowest / milliseconds(1)));
  EXPECT_LE(slowest, milliseconds(200));
  EXPECT_GE(writes, static_cast<uint64_t>(records) / 10'000);
  EXPECT_LE(Leader().last - before.last, writes + static_cast<uint64_t>(records) / 1000 + 20);
  EXPECT_EQ(network_.counts().queue_bytes_peak, queued);
  EXPECT_EQ(Stored(), 3u);
}

// Eight writers have more rows under way than one command removes.
TEST_F(LargeExpiryTest, ExpiryKeepsPaceWithWriters) {
  network_.SetDefaultRule({.delay_min = milliseconds(30), .delay_max = milliseconds(30)});
  network_.SetClientRule({});
  int batches = 0;
  int done = 0;
  uint64_t overdue = 0;
  std::function<void()> write = [&] {
    client::BatchOperations operations;
    for (int i = 0; i < 500; ++i) {
      operations.PutWithTtl("{due}" + KeyOf(500 * batches + i), "v", milliseconds(1));
    }
    ++batches;
    client_.core().Batch(kExpiring, operations, {.timeout = kTimeout, .atomic = true},
                         [&](const client::BatchResult& written) {
                           EXPECT_TRUE(written.ok()) << written.status;
                           const uint64_t rows = 500 * static_cast<uint64_t>(++done);
                           overdue = rows - std::min(rows, Expired() / 3);
                           if (batches < 96) {
                             write();
                           }
                         });
  };
  for (int writer = 0; writer < 8; ++writer) {
    write();
  }
  ASSERT_TRUE(scheduler_.RunUntilTrue([&] { return done == 96; }, seconds(60)));
  EXPECT_LT(overdue, 24'000u);
}

// Just before the time is logged once more, which is the worst moment.
TEST_F(LargeExpiryTest, ARestartOfAllAfterAnIdleHourLosesTenMinutesAtMost) {
  const MonotonicTime sent = PutFor("k", minutes(61));
  scheduler_.RunFor(minutes(60) - seconds(10));
  CrashAll(CrashKind::kPowerLoss);
  StartAll();
  ExpectRemovalAt(sent + minutes(61), minutes(10));
}

TEST_F(LargeExpiryTest, AGroupWithoutExpiringRecordsLogsNothing) {
  ASSERT_TRUE(Write(kExpiring, "stays", "v").ok());
  PutFor("was there", seconds(1));
  scheduler_.RunFor(minutes(1));
  const uint64_t last = Leader().last;
  scheduler_.RunFor(minutes(11));
  EXPECT_EQ(Leader().last, last);
  EXPECT_TRUE(Leader().quiet);
}

}  // namespace
}  // namespace quorate::sim
