#include "tests/sim/workloads/expiry_judge.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace quorate::sim {
namespace {

using Did = ExpiryStep::Did;
using Saw = ExpiryStep::Saw;

constexpr size_t kExpiryViolationsMax = 10;
// A read so close to a bound would have shown a small miss of it.
constexpr Duration kCloseToBound = std::chrono::milliseconds(100);
// Clocks and times left are told in whole units.
constexpr Duration kRounding = std::chrono::milliseconds(1);

double InSeconds(Duration time) { return std::chrono::duration<double>(time).count(); }
Duration AtRate(Duration time, double rate) {
  return std::chrono::duration_cast<Duration>(time * rate);
}
Duration EndOf(const ExpiryStep& step) { return step.end.value_or(Duration::max()); }
bool SetsTime(const ExpiryStep& step) { return step.did == Did::kSet || step.did == Did::kTouch; }
bool Wrote(const ExpiryStep& write, const ExpiryStep& look) {
  return write.did == Did::kSet && (look.seen.empty() || look.seen == write.value);
}

// The least time that one group has counted.
class CountedTime {
 public:
  // `writes`: that the group acknowledged.
  CountedTime(std::vector<Reign> reigns, const std::vector<TimeSpan>& writes,
              Duration stops_count_until)
      : reigns_(std::move(reigns)), stops_count_until_(stops_count_until) {
    for (const Reign& reign : reigns_) {
      Duration logged = reign.counts_from;
      for (const TimeSpan& write : writes) {
        if (write.from >= reign.led.from && write.until <= reign.led.until) {
          logged = std::max(logged, write.from);
        }
      }
      logged_.push_back(logged);
    }
  }

  // From `from` to the last moment up to `until` at which a leader kept up.
  [[nodiscard]] Duration Between(Duration from, Duration until) const {
    Duration most{};
    Duration of_earlier{};
    Duration lost{};
    for (size_t i = 0; i < reigns_.size(); ++i) {
      const Duration begin = std::max(from, reigns_[i].counts_from);
      lost += reigns_[i].led.from > from ? kExpiryStopLossMax : Duration(0);
      for (const TimeSpan& span : reigns_[i].kept_up) {
        if (span.from <= until && span.until >= from) {
          most = std::max(most, of_earlier + std::min(until, span.until) - begin);
          if (until < stops_count_until_) {
            most = std::max(most, std::min(until, span.until) - from - lost);
          }
        }
      }
      of_earlier += std::max(logged_[i] - begin, Duration(0));
    }
    return most;
  }
  [[nodiscard]] bool LeaderChanged(Duration from, Duration until) const {
    return std::any_of(reigns_.begin(), reigns_.end(), [&](const Reign& reign) {
      return reign.led.from > from && reign.led.from < until;
    });
  }

 private:
  std::vector<Reign> reigns_;
  Duration stops_count_until_;
  std::vector<Duration> logged_;
};

// Each look at a key needs one write that explains it.
class ExpiryKeyJudge {
 public:
  ExpiryKeyJudge(const ExpiryRun& run, const ExpiryKey& key, const CountedTime& time,
                 std::map<std::string, uint64_t>* counts)
      : run_(run), quorum_(key.quorum), steps_(key.steps), time_(time), counts_(*counts) {
    // A write whose value was seen had taken effect by then.
    for (ExpiryStep& write : steps_) {
      for (const ExpiryStep& look : key.steps) {
        if (!quorum_ && !look.seen.empty() && Wrote(write, look) && EndOf(look) < EndOf(write)) {
          write.end = look.end;
        }
      }
    }
  }

  // Empty: all is right.
  std::string Judge() {
    for (const ExpiryStep& look : steps_) {
      if (look.saw == Saw::kNothing) {
        continue;
      }
      const std::string wrong = look.saw == Saw::kAbsent
                                    ? (quorum_ ? AbsentFromOwners(look) : Absent(look))
                                    : (quorum_ ? PresentOnOwners(look) : Present(look));
      if (!wrong.empty()) {
        return fmt::format("{}: by the call from {:.3f} s to {:.3f} s, which saw '{}'", wrong,
                           InSeconds(look.begin), InSeconds(EndOf(look)), look.seen);
      }
    }
    return "";
  }

 private:
  // Whether such a step certainly came after `from` and before `look`.
  template <class Is>
  [[nodiscard]] bool Between(Duration from, const ExpiryStep& look, const Is& is) const {
    return std::any_of(steps_.begin(), steps_.end(), [&](const ExpiryStep& step) {
      return step.begin > from && EndOf(step) < look.begin && is(step);
    });
  }
  static bool MayPrecede(const ExpiryStep& step, const ExpiryStep& look) {
    return &step != &look && step.begin <= EndOf(look);
  }

  std::string Absent(const ExpiryStep& look) {
    if (!Between(Duration::min(), look, SetsTime)) {
      return "";
    }
    for (const ExpiryStep& step : steps_) {
      if (!MayPrecede(step, look) || Between(EndOf(step), look, SetsTime)) {
        continue;
      }
      if (step.did == Did::kRemove) {
        return "";
      }
      if (SetsTime(step) && step.ttl > Duration(0) &&
          AtRate(EndOf(look) - step.begin, run_.rate_max) + kRounding >= step.ttl) {
        CountGone(step, look);
        return "";
      }
    }
    return "gone early";
  }

  void CountGone(const ExpiryStep& step, const ExpiryStep& look) {
    ++counts_["expiry_seen_gone"];
    if (!step.end || !Overdue(step, look)) {
      return;
    }
    if (look.begin - *step.end - step.ttl < kExpiryLateMax + kCloseToBound) {
      ++counts_["expiry_close_to_latest"];
    }
    if (time_.LeaderChanged(*step.end, *step.end + step.ttl)) {
      ++counts_["expiry_due_under_next_leader"];
    }
  }

  [[nodiscard]] bool Overdue(const ExpiryStep& step, const ExpiryStep& look) const {
    return step.ttl > Duration(0) && EndOf(step) < look.begin &&
           AtRate(time_.Between(EndOf(step), look.begin), run_.rate_min) >
               step.ttl + kExpiryLateMax;
  }

  std::string Present(const ExpiryStep& look) {
    const auto ends_it = [](const ExpiryStep& step) {
      return step.saw == Saw::kAbsent || step.did == Did::kSet || step.did == Did::kRemove;
    };
    std::string wrong = "never written";
    for (const ExpiryStep& write : steps_) {
      if (!Wrote(write, look) || !MayPrecede(write, look)) {
        continue;
      }
      if (Between(EndOf(write), look, ends_it)) {
        wrong = "seen again after it was gone or replaced";
        continue;
      }
      if (!look.seen.empty() && !look.version.empty() && !write.version.empty() &&
          look.did != Did::kSet && look.version != write.version) {
        return "another version than was written";
      }
      wrong = InTime(write, look);
      if (wrong.empty()) {
        break;
      }
    }
    return wrong;
  }

  // Of the life that `write` began.
  std::string InTime(const ExpiryStep& write, const ExpiryStep& look) {
    std::string wrong = "seen late";
    for (const ExpiryStep& step : steps_) {
      const bool of_it = &step == &write || (step.did == Did::kTouch && EndOf(step) >= write.begin);
      if (!of_it || !MayPrecede(step, look) || Between(EndOf(step), look, SetsTime) ||
          Overdue(step, look)) {
        continue;
      }
      if (look.left && ((*look.left == Duration(0)) != (step.ttl == Duration(0)) ||
                        *look.left > step.ttl + kRounding)) {
        wrong = "a time left that no write explains";
        continue;
      }
      if (step.ttl > Duration(0) && look.begin + kCloseToBound > step.begin + step.ttl) {
        ++counts_["expiry_close_to_earliest"];
      }
      if (&step != &write && Overdue(write, look)) {
        ++counts_["expiry_kept_by_touch"];
      }
      return "";
    }
    return wrong;
  }

  std::string AbsentFromOwners(const ExpiryStep& look) {
    if (!Between(Duration::min(), look, SetsTime)) {
      return "";
    }
    for (const ExpiryStep& write : steps_) {
      if (write.did == Did::kSet && MayPrecede(write, look) && write.ttl > Duration(0) &&
          (write.repeated || !Replaced(write.version, look)) &&
          write.wall.from + write.ttl <= look.wall_ever + kExpiryWallSlack) {
        ++counts_["expiry_quorum_seen_gone"];
        return "";
      }
    }
    return "gone early";
  }

  [[nodiscard]] bool Replaced(const std::string& version, const ExpiryStep& look) const {
    return !version.empty() && Between(Duration::min(), look, [&](const ExpiryStep& step) {
      return step.did == Did::kSet && step.version > version;
    });
  }

  std::string PresentOnOwners(const ExpiryStep& look) {
    const auto write = std::find_if(steps_.begin(), steps_.end(), [&](const ExpiryStep& step) {
      return Wrote(step, look) && MayPrecede(step, look);
    });
    if (write == steps_.end()) {
      return "never written";
    }
    if (look.left && (*look.left == Duration(0)) != (write->ttl == Duration(0))) {
      return "a time left that no write explains";
    }
    if (!write->end || write->repeated) {
      return "";
    }
    if (Replaced(look.version, look)) {
      return "seen again after it was gone or replaced";
    }
    const bool late = write->ttl > Duration(0) &&
                      look.wall.from > write->wall.until + write->ttl + kExpiryWallSlack;
    return late ? "seen late" : "";
  }

  const ExpiryRun& run_;
  const bool quorum_;
  std::vector<ExpiryStep> steps_;
  const CountedTime& time_;
  std::map<std::string, uint64_t>& counts_;
};

}  // namespace

ExpiryVerdict JudgeExpiry(const ExpiryRun& run) {
  std::map<uint64_t, std::vector<TimeSpan>> writes;
  for (const auto& [name, key] : run.keys) {
    std::vector<TimeSpan>& of_group = writes[key.group];
    for (const ExpiryStep& step : key.steps) {
      if (step.did != Did::kNothing && step.end) {
        of_group.push_back({step.begin, *step.end});
      }
    }
  }
  std::map<uint64_t, CountedTime> times;
  for (const auto& [group, acknowledged] : writes) {
    const auto reigns = run.reigns.find(group);
    times.try_emplace(group, reigns == run.reigns.end() ? std::vector<Reign>() : reigns->second,
                      acknowledged, run.stops_count_until);
  }
  ExpiryVerdict verdict;
  for (const auto& [name, key] : run.keys) {
    const std::string wrong =
        ExpiryKeyJudge(run, key, times.at(key.group), &verdict.counts).Judge();
    if (!wrong.empty() && verdict.violations.size() < kExpiryViolationsMax) {
      verdict.violations.push_back(fmt::format("{}, of {} in group {}", wrong, name, key.group));
    }
  }
  return verdict;
}

}  // namespace quorate::sim
