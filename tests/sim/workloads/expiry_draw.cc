// What the clients of the `expiry` workload do, and when.
#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "tests/sim/cluster/by_time.h"
#include "tests/sim/workloads/expiry_workload.h"

namespace quorate::sim {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

// Keys are replaced by new ones, since a write of unknown outcome explains much of its key for
// ever.
constexpr Duration kKeysLast = seconds(10);

class ExpiryDraw {
 public:
  ExpiryDraw(const WorkloadMix& mix, SeededRandom random) : mix_(mix), random_(random) {}

  std::vector<Operation> Draw() {
    TimeSpan burst{Duration(0), seconds(4)};
    for (Operation& operation : DrawMoments(mix_, "expiry", 4, &random_)) {
      if (operation.at >= burst.until) {
        // Some pauses are longer than nodes wait by default until a group goes quiet.
        burst.from = operation.at + UniformDuration(random_, milliseconds(300), seconds(7));
        burst.until = burst.from + UniformDuration(random_, seconds(2), seconds(9));
      }
      if (operation.at >= burst.from) {
        present_ = std::move(operation);
        Fill();
        operations_.push_back(present_);
      }
    }
    SortByTime(&operations_);
    return std::move(operations_);
  }

 private:
  void Fill() {
    const uint64_t pick = UniformBelow(random_, 100);
    present_.words = {pick < 55 ? "plain" : pick < 80 ? "timed" : "owned", "one"};
    prefix_ = fmt::format("{{{}}}e{}/", Chance(random_, 0.5) ? "a" : "b", present_.at / kKeysLast);
    const uint64_t kind = UniformBelow(random_, 100);
    if (kind < 6) {
      present_.words = {present_.words[0], "scan", prefix_};
    } else if (kind < 16) {
      present_.words[1] = "batch";
      Plain();
      Plain();
      In("owned") ? Plain() : Counter();
    } else if (kind < 65 || In("owned")) {
      Plain();
    } else if (kind < 75) {
      Counter();
    } else {
      Lock();
    }
  }

  void Plain() {
    const std::string key = fmt::format("k{}", UniformBelow(random_, 5));
    const uint64_t pick = UniformBelow(random_, 100);
    if (pick < 45) {
      Add("get", key, "-", "-", "-");
    } else if (pick < 80 || In("owned")) {
      Add("put", key, Value(), Ttl(key, /*may_lack=*/true), "-");
    } else if (pick < 85) {
      Add("put", key, Value(), Ttl(key, /*may_lack=*/true), "present");
    } else {
      Add("touch", key, "-", Ttl(key, In("timed")), pick < 95 ? "-" : "present");
    }
  }

  void Counter() { Add("increment", "n", "-", Ttl("n", In("timed")), "-"); }

  // Taken, renewed, used and given back; mostly by who was last seen to hold it.
  void Lock() {
    const uint64_t pick = UniformBelow(random_, 100);
    const std::string ttl = std::to_string(300 + UniformBelow(random_, 1500));
    if (pick < 40) {
      Add("put", "lock", Value(), ttl, "absent");
    } else if (pick < 60) {
      Add("touch", "lock", "-", ttl, "seen");
    } else if (pick < 90) {
      present_.words[1] = "atomic";
      Add("check", "lock", "-", "-", pick < 80 ? "seen" : pick < 85 ? "present" : "absent");
      Add("put", "guarded", Value(), Ttl("guarded", /*may_lack=*/true), "-");
      Add("get", "k0", "-", "-", "-");
    } else {
      Add("delete", "lock", "-", "-", "seen");
    }
  }

  // Often with reads just inside the two bounds, which go on while all else is idle.
  std::string Ttl(const std::string& key, bool may_lack) {
    const uint64_t pick = UniformBelow(random_, 100);
    if (pick < 8) {
      return "0";
    }
    const bool lacks = may_lack && pick < 30;
    const auto ttl = lacks ? kExpiryKeyspaceTtl
                           : std::chrono::ceil<milliseconds>(UniformDuration(
                                 random_, milliseconds(1), pick < 70 ? seconds(1) : kExpiryTtlMax));
    if (Chance(random_, 0.3)) {
      ReadAt(key, present_.at + std::max(ttl - milliseconds(10), milliseconds(1)));
    }
    if (Chance(random_, 0.5)) {
      ReadAt(key, present_.at + ttl + kExpiryLateMax + milliseconds(25));
    }
    return lacks ? "-" : std::to_string(ttl.count());
  }

  void ReadAt(const std::string& key, Duration at) {
    if (at < mix_.length) {
      Operation& read = operations_.emplace_back(present_);
      read.at = at;
      read.words = {present_.words[0], "one", "get", prefix_ + key, "-", "-", "-"};
    }
  }
  void Add(const char* verb, const std::string& key, const std::string& value,
           const std::string& ttl, const char* condition) {
    present_.words.insert(present_.words.end(), {verb, prefix_ + key, value, ttl, condition});
  }
  std::string Value() { return fmt::format("v{}", ++values_); }
  [[nodiscard]] bool In(const char* space) const { return present_.words[0] == space; }

  const WorkloadMix& mix_;
  SeededRandom random_;
  std::vector<Operation> operations_;
  Operation present_;
  std::string prefix_;
  uint64_t values_ = 0;
};

}  // namespace

std::vector<Operation> DrawExpiry(const WorkloadMix& mix, SeededRandom random) {
  return ExpiryDraw(mix, random).Draw();
}

}  // namespace quorate::sim
