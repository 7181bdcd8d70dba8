// What the clients of the `watch` workload do, and when.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "tests/sim/cluster/by_time.h"
#include "tests/sim/workloads/watch_workload.h"

namespace quorate::sim {
namespace {

class WatchDraw {
 public:
  WatchDraw(const WorkloadMix& mix, SeededRandom random) : mix_(mix), random_(random) {}

  std::vector<Operation> Draw() {
    // This one sees as much of the log as can be seen.
    Tell(1, Duration::zero(), {"open", "state", "values", "all"});
    for (uint32_t watcher = 2; watcher <= kWatchers; ++watcher) {
      DrawWatcher(watcher);
    }
    for (Operation& operation : DrawMoments(mix_, "watch", kWatchWriters, &random_)) {
      FillWrite(&operation);
      operations_.push_back(std::move(operation));
    }
    SortByTime(&operations_);
    return std::move(operations_);
  }

 private:
  using Words = std::vector<std::string>;

  // Most keys are replaced by new ones, since a write of unknown outcome explains much of its key
  // for ever.
  static constexpr Duration kKeysLast = std::chrono::seconds(10);
  static constexpr uint64_t kPlainKeys = 5;

  void DrawWatcher(uint32_t watcher) {
    Duration at = Within(2000);
    Tell(watcher, at, Opening(at));
    while ((at += Within(7000)) < mix_.length) {
      const uint64_t pick = UniformBelow(random_, 100);
      if (pick < 30) {
        Tell(watcher, at, Opening(at));
        // Amid its state.
        if (Chance(random_, 0.5)) {
          Tell(watcher, at, {"pace", std::to_string(UniformBelow(random_, 60))});
          Tell(watcher, at += Within(100), {"resume"});
        }
      } else if (pick < 45) {
        Tell(watcher, at, {"resume"});
      } else if (pick < 70) {
        Tell(watcher, at, {"stop"});
        Tell(watcher, at += Within(pick < 60 ? 500 : 8000), {"resume"});
      } else {
        constexpr std::array kPaces = {"0", "0", "30", "400", "6000"};
        Tell(watcher, at, {"pace", kPaces[UniformBelow(random_, kPaces.size())]});
      }
    }
  }

  Words Opening(Duration at) {
    Words words = {"open", Chance(random_, 0.3) ? "now" : "state",
                   Chance(random_, 0.2) ? "keys" : "values"};
    const std::array<Words, 7> ranges = {Words{"all"},
                                         Words{"all"},
                                         Words{"key", Folder(Tag(), at) + "k0"},
                                         Words{"prefix", Tag() + "w/"},
                                         Words{"prefix", Folder(Tag(), at)},
                                         Words{"range", "w/2/k3", "{b}w/3/k1"},
                                         Words{"tag", "b"}};
    const Words& range = ranges[UniformBelow(random_, ranges.size())];
    words.insert(words.end(), range.begin(), range.end());
    return words;
  }

  void FillWrite(Operation* operation) {
    const uint64_t pick = UniformBelow(random_, 100);
    const bool atomic = pick >= 85;
    operation->words = {pick < 72 ? "one" : atomic ? "atomic" : "batch"};
    const std::string shared = Folder(Chance(random_, 0.5) ? "{a}" : "{b}", operation->at);
    // Neighbours, so that no key comes twice.
    const uint64_t first = UniformBelow(random_, kPlainKeys + 3);
    const uint64_t steps = pick < 72 ? 1 : 2 + UniformBelow(random_, 3);
    for (uint64_t step = 0; step < steps; ++step) {
      const Words words =
          Step(atomic ? shared : Folder(Tag(), operation->at), (first + step) % (kPlainKeys + 3));
      operation->words.insert(operation->words.end(), words.begin(), words.end());
    }
  }

  // The plain keys, then a counter and two keys that expire.
  Words Step(const std::string& folder, uint64_t key) {
    const uint64_t pick = UniformBelow(random_, 100);
    if (key == kPlainKeys) {
      return {pick < 90 ? "increment" : "delete", folder + "n", "-", "-"};
    }
    const bool expires = key > kPlainKeys;
    const std::string name = fmt::format("{}{}{}", folder, expires ? "t" : "k", key);
    const std::string ttl =
        expires ? std::to_string(1 + UniformBelow(random_, kWatchTtlMax.count())) : "-";
    if (pick < 20) {
      return {"delete", name, "-", "-"};
    }
    if (pick < 40 && expires) {
      return {"touch", name, "-", ttl};
    }
    const std::string filling(Chance(random_, 0.1) ? 150 : 0, '.');
    return {pick < 90 ? "put" : "add", name, fmt::format("v{}{}", ++values_, filling), ttl};
  }

  // Keys without one lie in all partitions.
  std::string Tag() {
    constexpr std::array kTags = {"", "", "{a}", "{b}", "{c}"};
    return kTags[UniformBelow(random_, kTags.size())];
  }
  std::string Folder(const std::string& tag, Duration at) {
    return tag + (Chance(random_, 0.25) ? "w/always/" : fmt::format("w/{}/", at / kKeysLast));
  }
  Duration Within(uint64_t ms_max) {
    return std::chrono::milliseconds(1 + UniformBelow(random_, ms_max));
  }
  void Tell(uint32_t watcher, Duration at, Words words) {
    if (at < mix_.length) {
      operations_.push_back({.at = at,
                             .workload = "watch",
                             .client = watcher,
                             .timeout = std::chrono::seconds(1),
                             .words = std::move(words)});
    }
  }

  const WorkloadMix& mix_;
  SeededRandom random_;
  std::vector<Operation> operations_;
  uint64_t values_ = 0;
};

}  // namespace

std::vector<Operation> DrawWatch(const WorkloadMix& mix, SeededRandom random) {
  return WatchDraw(mix, random).Draw();
}

}  // namespace quorate::sim
