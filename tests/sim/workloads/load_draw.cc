// What the heavy workloads do, and when.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "common/routing_key.h"
#include "tests/sim/cluster/by_time.h"
#include "tests/sim/workloads/load_workload.h"

namespace quorate::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr uint64_t kMiB = uint64_t{1} << 20;
constexpr uint32_t kManyPartitions = 256;
// Of `many`, in parts of a run's length: a node is away from the first to the last of these, and
// the bulk is written between the other two.
constexpr double kAway = 0.15;
constexpr double kBulkBegins = 0.18;
constexpr double kBulkEnds = 0.42;
constexpr double kBack = 0.45;
// What each partition gets meanwhile: a megabyte in all, so that together they have four times
// what may wait for one node. In one value it comes with the first message to who was away.
constexpr std::array<uint64_t, 3> kBulkValues = {1, 1, 8};
// A link carries 125 MB/s, and so all of it in two seconds, if each leader's share comes over one.
// Disks, elections and what else is said take their part.
constexpr Duration kCatchUpMax = seconds(8);
// Of all that one run of `large` writes.
constexpr uint64_t kLargeBytesMax = 256 * kMiB;

Duration Part(const WorkloadMix& mix, double part) {
  return std::chrono::floor<milliseconds>(
      Duration(static_cast<int64_t>(static_cast<double>(mix.length.count()) * part)));
}

class LoadDraw {
 public:
  LoadDraw(const WorkloadMix& mix, const char* name, SeededRandom random)
      : mix_(mix), name_(name), random_(random) {}

  std::vector<Operation> Many() {
    Create("raft", kManyPartitions, kMiB);
    // Which node, is said by the faults alone: those that were not away have nothing to catch up.
    for (uint32_t node = 1; node <= mix_.nodes; ++node) {
      Add(Part(mix_, kBack) + milliseconds(100), kCatchUpMax, {"catch-up", std::to_string(node)});
    }
    const Duration begin = Part(mix_, kBulkBegins);
    const Duration end = Part(mix_, kBulkEnds);
    const uint64_t values = kBulkValues[UniformBelow(random_, kBulkValues.size())];
    for (uint32_t partition = 0; partition < kManyPartitions; ++partition) {
      const std::string key = KeyIn(partition);
      for (uint64_t i = 0; i < values; ++i) {
        Add(UniformDuration(random_, begin, end), seconds(10),
            {"write", key, Value(kMiB / values)});
      }
    }
    Trickle(milliseconds(25));
    return Sorted();
  }

  std::vector<Operation> Large() {
    constexpr std::array<uint32_t, 4> kPartitions = {1, 4, 64, 64};
    Create(Chance(random_, 0.5) ? "raft" : "quorum",
           kPartitions[UniformBelow(random_, kPartitions.size())], 16 * kMiB);
    for (Duration at = seconds(3); at < mix_.length;
         at += UniformDuration(random_, milliseconds(200), seconds(4))) {
      Burst(at);
    }
    Trickle(milliseconds(25));
    return Sorted();
  }

 private:
  void Add(Duration at, Duration timeout, std::vector<std::string> words) {
    client_ = client_ % kLoadClients + 1;
    operations_.push_back({.at = std::chrono::floor<milliseconds>(at),
                           .workload = name_,
                           .client = client_,
                           .timeout = timeout,
                           .words = std::move(words)});
  }
  void Create(const char* replication, uint32_t partitions, uint64_t value_bytes_max) {
    for (const int at : {100, 1000, 2000}) {
      Add(milliseconds(at), seconds(5),
          {"create", replication, std::to_string(partitions), std::to_string(value_bytes_max)});
    }
  }
  std::string Value(uint64_t bytes = 0) {
    const std::string value = fmt::format("v{}", ++values_);
    return bytes == 0 ? value : fmt::format("{}:{}", value, bytes);
  }
  std::string KeyIn(uint32_t partition) {
    for (uint64_t i = 0;; ++i) {
      std::string key = fmt::format("{}/{}-{}", name_, partition, i);
      if (PartitionOfKey(key, RoutingRule::kTag, kManyPartitions) == partition) {
        return key;
      }
    }
  }
  // Small operations on keys of all partitions.
  void Trickle(Duration gap) {
    for (Duration at = seconds(3); at < mix_.length;
         at += UniformDuration(random_, Duration(0), 2 * gap)) {
      const std::string key = fmt::format("{}/small{}", name_, UniformBelow(random_, 200));
      if (Chance(random_, 0.5)) {
        Add(at, seconds(3), {"read", key});
      } else {
        Add(at, seconds(3), {"write", key, Value()});
      }
    }
  }

  // Many clients at one moment.
  void Burst(Duration at) {
    const uint64_t clients = 1 + UniformBelow(random_, kLoadClients);
    switch (UniformBelow(random_, 5)) {
      case 0:
        return Writes(at, 1 + UniformBelow(random_, 2), 16 * kMiB);
      case 1:
        return Writes(at, clients, kMiB);
      case 2:
        return Batch(at);
      case 3:
        for (uint64_t i = 0; i < clients; ++i) {
          Add(at, seconds(10), {"read", LargeKey()});
        }
        return;
      default:
        for (uint64_t i = 0; i < clients; ++i) {
          Add(at, seconds(10), {"scan", std::to_string(4 * kMiB)});
        }
        return;
    }
  }
  void Writes(Duration at, uint64_t count, uint64_t bytes) {
    for (; count > 0 && bytes_ + bytes <= kLargeBytesMax; --count) {
      bytes_ += bytes;
      Add(at, seconds(10), {"write", LargeKey(), Value(bytes)});
    }
  }
  // As many operations, and about as many bytes, as one may have.
  void Batch(Duration at) {
    constexpr uint64_t kOperations = 1000;
    constexpr uint64_t kBytes = 4000;
    if (bytes_ + kOperations * kBytes > kLargeBytesMax) {
      return;
    }
    bytes_ += kOperations * kBytes;
    std::vector<std::string> words = {"batch"};
    for (uint64_t i = 0; i < kOperations; ++i) {
      words.insert(words.end(), {fmt::format("{}/batch{}", name_, i), Value(kBytes)});
    }
    Add(at, seconds(10), std::move(words));
  }
  std::string LargeKey() { return fmt::format("{}/{}", name_, UniformBelow(random_, 24)); }

  std::vector<Operation> Sorted() {
    SortByTime(&operations_);
    return std::move(operations_);
  }

  const WorkloadMix& mix_;
  const std::string name_;
  SeededRandom random_;
  uint32_t client_ = 0;
  uint64_t values_ = 0;
  uint64_t bytes_ = 0;
  std::vector<Operation> operations_;
};

}  // namespace

std::vector<Operation> DrawMany(const WorkloadMix& mix, SeededRandom random) {
  return LoadDraw(mix, "many", random).Many();
}

std::vector<Operation> DrawLarge(const WorkloadMix& mix, SeededRandom random) {
  return LoadDraw(mix, "large", random).Large();
}

std::vector<Fault> DrawAway(const WorkloadMix& mix, SeededRandom random) {
  std::vector<Fault> faults;
  const auto node = [&] { return 1 + static_cast<uint32_t>(UniformBelow(random, mix.nodes)); };
  const uint32_t away = node();
  constexpr std::array kHow = {CrashKind::kPowerLoss, CrashKind::kProcess};
  faults.push_back({.at = Part(mix, kAway),
                    .kind = FaultKind::kCrash,
                    .node = away,
                    .crash = kHow[UniformBelow(random, kHow.size())]});
  faults.push_back({.at = Part(mix, kBack), .kind = FaultKind::kRestart, .node = away});
  // Not while it catches up, which is timed.
  const Duration calm_until = Part(mix, kBack) + kCatchUpMax;
  for (int i = 0; i < 6; ++i) {
    const Duration length = milliseconds(100 + UniformBelow(random, 900));
    const Duration last = i < 3 ? Part(mix, kBack) : mix.length;
    const Duration first = i < 3 ? seconds(3) : std::min(calm_until, last - length);
    const Duration at = UniformDuration(random, first, std::max(first, last - length));
    const uint32_t whom = node();
    switch (UniformBelow(random, 3)) {
      case 0:
        faults.push_back({.at = at, .kind = FaultKind::kPause, .node = whom});
        faults.push_back({.at = at + length, .kind = FaultKind::kResume, .node = whom});
        break;
      case 1:
        faults.push_back({.at = at, .kind = FaultKind::kLink, .number = 0.01, .delay_ms = 20});
        faults.push_back({.at = at + length, .kind = FaultKind::kLink});
        break;
      default:
        faults.push_back({.at = at, .kind = FaultKind::kSlowSync, .node = whom, .delay_ms = 50});
        faults.push_back({.at = at + length, .kind = FaultKind::kSlowSync, .node = whom});
        break;
    }
  }
  SortByTime(&faults);
  for (Fault& fault : faults) {
    fault = *ParseFault(ToText(fault));
  }
  return faults;
}

}  // namespace quorate::sim
