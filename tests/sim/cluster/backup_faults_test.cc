// kvctl's own backup and restore, on simulated nodes under faults.
#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <cstdlib>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "tests/sim/cluster/sim_backup.h"
#include "tests/sim/cluster/whole_nodes.h"
#include "tools/kvctl/backup/backup_writer.h"
#include "tools/kvctl/backup/file_names.h"
#include "tools/kvctl/backup/restore.h"

namespace quorate::sim {
namespace {

using Kind = client::BatchOperation::Kind;
using Records = std::map<std::string, std::string>;
using std::chrono::milliseconds;

constexpr int kAccounts = 12;
constexpr int kFiller = 60;
constexpr std::array<const char*, 2> kKeyspaces{"east", "west"};

// Three kinds of clients write while backups are taken and restored, and nodes crash and swap
// replicas. Transfers keep a total. A token moves from key to key, so a deleted key that returns
// shows. One client counts in east and then in west, so a snapshot that is not one moment shows.
class BackupFaultsTest : public ::testing::TestWithParam<uint64_t>, protected WholeNodes {
 protected:
  BackupFaultsTest()
      : WholeNodes(GetParam(), /*nodes=*/5),
        random_(GetParam()),
        link_(&scheduler_, &client_, {.first_timeout = 60 * kSecond, .bytes_per_second = 8'000}) {
    cluster_.replication().log_keep_bytes = 1;
    Found("east", 4);
    CreateKeyspace("west", 2);
    WriteKeys("east", kFiller, std::string(200, 'e'));
    EXPECT_TRUE(Write("east", "token0", "").ok());
    for (int i = 0; i < 3; ++i) {
      Transfer();
    }
    Count(1, 0);
    MoveToken(0);
    link_.meanwhile = [this] { Disturb(); };
    store_.fails = [this](const auto& /*path*/) {
      last_file_at_ = scheduler_.Now();
      return Chance(random_, 0.05);
    };
  }
  ~BackupFaultsTest() override { stopped_ = true; }

  // Clients slow down while the backup waits for a dead machine, which keeps the test short.
  void Later(uint64_t most_ms, std::function<void()> next) {
    const bool is_stalled = scheduler_.Now() > last_file_at_ + 3 * kSecond;
    if (!stopped_) {
      scheduler_.After(milliseconds(UniformBelow(random_, is_stalled ? 2000 : most_ms)), "next",
                       kNoNode, std::move(next));
    }
  }
  void Run(std::vector<client::TransactionStep> steps, std::function<void(bool)> next) {
    client_.core().Transact(steps, {.timeout = 60 * kSecond}, [this, next](const auto& result) {
      Later(80, [next, ok = result.ok()] { next(ok); });
    });
  }
  client::TransactionStep Add(int64_t delta, uint64_t account) {
    return {kKeyspaces.at(account % 2),
            {.kind = Kind::kIncrement, .key = "account" + std::to_string(account), .delta = delta}};
  }
  void Transfer() {
    const uint64_t from = UniformBelow(random_, kAccounts);
    const uint64_t to = (from + 1 + UniformBelow(random_, kAccounts - 1)) % kAccounts;
    Run({Add(-7, from), Add(7, to)}, [this](bool) { Transfer(); });
  }
  void Count(int64_t number, size_t side) {
    client_.core().Put(
        kKeyspaces.at(side), "count", std::to_string(number), {.timeout = 60 * kSecond},
        [this, number, side](const client::WriteResult& result) {
          if (result.ok() && !stopped_) {
            counted_ = side == 1 ? number : counted_;
            Later(15, [=, this] { Count(number + static_cast<int64_t>(side), 1 - side); });
          }
        });
  }
  void MoveToken(int at) {
    Run({{"east", {.kind = Kind::kDelete, .key = "token" + std::to_string(at)}},
         {"east", {.kind = Kind::kPut, .key = "token" + std::to_string(at + 1)}}},
        [this, at](bool ok) { ok ? MoveToken(at + 1) : void(); });
  }

  void Disturb() {
    if (scheduler_.Now() < next_fault_) {
      return;
    }
    next_fault_ = scheduler_.Now() + milliseconds(300 + UniformBelow(random_, 2000));
    const auto machine = static_cast<uint32_t>(1 + UniformBelow(random_, cluster_.size()));
    if (down_ != 0) {
      ASSERT_TRUE(cluster_.Start(std::exchange(down_, 0)).ok());
      return;
    }
    const auto view = cluster_.node(machine)->cluster_view();
    const auto& keyspaces = view->state().keyspaces();
    const kv::v1::Keyspace& keyspace =
        keyspaces[static_cast<int>(UniformBelow(random_, keyspaces.size()))];
    client_.core().MovePartition({.keyspace = keyspace.name(),
                                  .partition = static_cast<uint32_t>(UniformBelow(random_, 2)),
                                  .from_node = keyspace.partitions(0).replicas(0).node_id(),
                                  .to_node = machine},
                                 /*cancel=*/false, {}, [](const auto& /*often refused*/) {});
    if (Chance(random_, 0.7)) {
      cluster_.Crash(down_ = machine,
                     Chance(random_, 0.5) ? CrashKind::kProcess : CrashKind::kPowerLoss);
    }
  }

  Records Scan(const std::string& keyspace) {
    Records records;
    client::ScanOptions options{.timeout = kTimeout};
    do {
      const auto page = Await<client::ScanPage>(
          [&](auto done) { client_.core().Scan(keyspace, {}, options, done); });
      EXPECT_TRUE(page.ok()) << page.status;
      for (const client::ScanEntry& entry : page.entries) {
        records[entry.key] = entry.value;
      }
      options.page_token = page.next_page_token;
    } while (!options.page_token.empty());
    return records;
  }

  // Repeats it as a user would after each kill.
  Records Restored(const std::string& keyspace, absl::Time at, const std::string& name) {
    absl::Status status = absl::UnknownError("");
    for (int i = 0; i < 100 && !status.ok(); ++i) {
      status =
          kvctl::Restore(&link_, &store_,
                         {.keyspace = keyspace, .as = name, .at = at, .shape = {.partitions = 2}})
              .status();
      EXPECT_TRUE(status.ok() || status.message() == "the store fails") << status;
    }
    return Scan(name);
  }

  static void ExpectOneMoment(Records east, Records west, int64_t counted_before) {
    int64_t total = 0;
    for (int i = 0; i < kAccounts; ++i) {
      const std::string& balance = (i % 2 == 0 ? east : west)["account" + std::to_string(i)];
      total += balance.empty() ? 0 : std::stoll(balance);
    }
    EXPECT_EQ(total, 0);
    const int64_t first = std::stoll("0" + east["count"]);
    const int64_t second = std::stoll("0" + west["count"]);
    EXPECT_TRUE(first == second || first == second + 1) << first << " " << second;
    EXPECT_GE(second, counted_before);
    EXPECT_EQ(
        std::ranges::count_if(east, [](auto& each) { return each.first.starts_with("token"); }), 1);
    for (int i = 0; i < kFiller; ++i) {
      EXPECT_EQ(east[KeyOf(i)], ValueOf(std::string(200, 'e'), i));
    }
  }

  static constexpr std::chrono::seconds kSecond{1};
  SeededRandom random_;
  SimLink link_;
  MemoryStore store_;
  int64_t counted_ = 0;  // in both keyspaces, and acknowledged
  bool stopped_ = false;
  uint32_t down_ = 0;
  MonotonicTime next_fault_{};
  MonotonicTime last_file_at_ = scheduler_.Now();
};

TEST_P(BackupFaultsTest, EverySnapshotRestoresOneMoment) {
  std::vector<std::pair<absl::Time, int64_t>> snapshots;
  std::optional<kvctl::BackupWriter> writer;
  for (int tries = 0; snapshots.size() < 4; ++tries) {
    ASSERT_LT(tries, 100);
    if (!writer) {
      writer.emplace(&link_, &store_,
                     kvctl::BackupWriter::Options{
                         .follow_for = absl::Hours(1), .file_bytes = 4000, .seed = random_.Next()});
    }
    const int64_t counted_before = counted_;
    if (const auto saved = writer->Save(); saved.ok()) {
      if (kvctl::MissingIn(saved->snapshot.manifest).empty()) {
        snapshots.emplace_back(kvctl::TimeInName(saved->snapshot.name), counted_before);
      }
      link_.SleepUntil(link_.Now() + milliseconds(500));
    } else {
      ASSERT_TRUE(absl::IsAborted(saved.status()) || saved.status().message() == "the store fails")
          << saved.status();
      writer.reset();
    }
  }
  EXPECT_GT(counted_, 20);
  stopped_ = true;
  for (size_t i = 0; i < snapshots.size(); ++i) {
    SCOPED_TRACE(i);
    const auto& [time, counted_before] = snapshots[i];
    Records east = Restored("east", time, "east" + std::to_string(i));
    ExpectOneMoment(std::move(east), Restored("west", time, "west" + std::to_string(i)),
                    counted_before);
  }
}

TEST_P(BackupFaultsTest, ACloneIsOneMoment) {
  scheduler_.RunFor(kSecond);
  const auto cloned = kvctl::Clone(&link_, "east", "copy", {.partitions = 8}, /*job_id=*/1);
  stopped_ = true;
  ASSERT_TRUE(cloned.ok()) << cloned.status();
  const Records copy = Scan("copy");
  EXPECT_EQ(std::ranges::count_if(copy, [](auto& each) { return each.first.starts_with("token"); }),
            1);
  EXPECT_GT(copy.size(), kFiller);
}

// QUORATE_BACKUP_SEEDS runs more.
uint64_t SeedCount() {
  const char* const count = std::getenv("QUORATE_BACKUP_SEEDS");
  return count == nullptr ? 6 : std::stoull(count);
}

INSTANTIATE_TEST_SUITE_P(Seeds, BackupFaultsTest, ::testing::Range<uint64_t>(1, 1 + SeedCount()));

}  // namespace

}  // namespace quorate::sim
