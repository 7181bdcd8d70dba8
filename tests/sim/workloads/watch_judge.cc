#include "tests/sim/workloads/watch_judge.h"

#include <fmt/format.h>

#include <algorithm>
#include <iterator>
#include <string_view>
#include <utility>

#include "common/routing_key.h"

namespace quorate::sim {
namespace {

using EventKind = client::WatchEvent::Kind;

constexpr size_t kLogViolationsMax = 5;

struct LoggedChange {
  EventKind kind = EventKind::kPut;
  // Unset: nobody has shown it.
  std::optional<std::string> value{};
  // Null: it was only seen.
  const WatchedWrite* acknowledged = nullptr;
};

struct KeyLog {
  std::map<client::Version, LoggedChange> changes;
  // Of unknown outcome, and not yet taken for a change.
  std::multiset<std::string> open_values;
  uint64_t open_increments = 0;
  uint64_t open_deletes = 0;
  bool may_expire = false;

  // It may have been removed without anybody's seeing it.
  [[nodiscard]] bool MayVanish() const { return may_expire || open_deletes > 0; }
};

std::string Naming(const std::string& key, const client::Version& version) {
  return fmt::format("{} at {}", key, version.ToHex());
}

bool Covers(const client::WatchRange& range, const std::string& key) {
  if (!range.key.empty()) {
    return key == range.key;
  }
  return key.starts_with(range.prefix) && key >= range.begin &&
         (range.end.empty() || key < range.end) &&
         (range.routing_key.empty() || RoutingKey(key, RoutingRule::kTag) == range.routing_key);
}

// All that is known to have happened, by key.
class KnownLog {
 public:
  KnownLog(const WatchRun& run, WatchVerdict* verdict) : verdict_(verdict) {
    for (const std::string& key : run.may_expire) {
      keys_[key].may_expire = true;
    }
    for (const WatchedWrite& write : run.writes) {
      AddWrite(write);
    }
    if (run.data) {
      for (const client::ScanEntry& entry : *run.data) {
        AddSight("the data", entry.key, entry.version, {.value = entry.value});
      }
    }
    for (const SeenWatch& watch : run.watches) {
      AddWatch(watch);
    }
    for (auto& [key, log] : keys_) {
      Explain(key, &log);
    }
  }

  [[nodiscard]] const std::map<std::string, KeyLog>& keys() const { return keys_; }

 private:
  void AddWrite(const WatchedWrite& write) {
    KeyLog& log = keys_[write.key];
    if (write.end) {
      log.changes[write.version] = {write.deletes ? EventKind::kDelete : EventKind::kPut,
                                    write.value, &write};
    } else if (write.value) {
      log.open_values.insert(*write.value);
    } else {
      ++(write.deletes ? log.open_deletes : log.open_increments);
    }
  }

  void AddWatch(const SeenWatch& watch) {
    for (const SeenMessage& message : watch.messages) {
      for (const client::WatchEvent& event : message.events) {
        if (event.kind == EventKind::kReady || event.kind == EventKind::kReset) {
          continue;
        }
        LoggedChange seen{.kind = event.kind == EventKind::kPresent ? EventKind::kPut : event.kind};
        if (seen.kind == EventKind::kPut && !watch.keys_only) {
          seen.value = event.value;
        }
        AddSight(watch.name, event.key, event.version, seen);
      }
    }
  }

  void AddSight(const std::string& by, const std::string& key, const client::Version& version,
                const LoggedChange& seen) {
    LoggedChange& known = keys_[key].changes.try_emplace(version, seen).first->second;
    if (known.kind != seen.kind || (known.value && seen.value && known.value != seen.value)) {
      Violate(fmt::format("{}: {} is not what was written there", by, Naming(key, version)));
    } else if (seen.value) {
      known.value = seen.value;
    }
  }

  // Each write of unknown outcome stands for one change at most.
  void Explain(const std::string& key, KeyLog* log) {
    uint64_t without_value = 0;
    for (const auto& [version, change] : log->changes) {
      if (change.acknowledged != nullptr) {
        continue;
      }
      bool explained = true;
      if (change.kind == EventKind::kExpire) {
        explained = log->may_expire;
      } else if (change.kind == EventKind::kDelete) {
        explained = TakeOne(&log->open_deletes);
      } else if (!change.value) {
        ++without_value;
      } else if (log->open_values.extract(*change.value).empty()) {
        explained = TakeOne(&log->open_increments);
      }
      verdict_->counts["watch_unknown_writes_told"] += change.kind == EventKind::kExpire ? 0 : 1;
      if (!explained) {
        Violate("invented: " + Naming(key, version));
      }
    }
    if (without_value > log->open_values.size() + log->open_increments) {
      Violate("invented: a put of " + key);
    }
  }

  static bool TakeOne(uint64_t* left) { return *left > 0 && (*left)-- > 0; }
  void Violate(std::string what) {
    if (verdict_->violations.size() < kLogViolationsMax) {
      verdict_->violations.push_back(std::move(what));
    }
  }

  WatchVerdict* const verdict_;
  std::map<std::string, KeyLog> keys_;
};

// Goes through one watch. A stretch is what lies between its beginning, its resets and its end.
class WatchReplay {
 public:
  WatchReplay(const WatchRun& run, const KnownLog& log, const SeenWatch& watch,
              WatchVerdict* verdict)
      : run_(run), log_(log), watch_(watch), counts_(verdict->counts), lanes_(run.partitions) {}

  // Empty: nothing is wrong.
  std::string FirstViolation() {
    if (!watch_.messages.empty()) {
      BeginStretch(watch_.messages.front().asked, /*with_state=*/!watch_.from_now);
    }
    for (const SeenMessage& message : watch_.messages) {
      Demand(!message.token.empty(), "a message without a token", "");
      counts_["watch_stalls_told"] += message.stalled.empty() ? 0 : 1;
      for (const client::WatchEvent& event : message.events) {
        Take(message, event);
      }
    }
    const bool last = watch_.to_the_end && run_.data.has_value();
    EndStretch(last);
    if (last) {
      CompareCopy(*run_.data);
    }
    return violation_;
  }

 private:
  // Of one partition.
  struct Lane {
    // The stretch begins behind this.
    client::Version floor{};
    // The highest that was ever told.
    client::Version top{};
    // The stretch's last change, and its message.
    client::Version last{};
    const SeenMessage* last_in = nullptr;
    // From this one on every change is due.
    std::optional<client::Version> due_from{};
  };
  // Of one key in this stretch.
  struct Told {
    client::Version version{};
    client::Version as_of{};
    bool there = false;
  };

  void Demand(bool holds, std::string_view what, const std::string& of) {
    if (!holds && violation_.empty()) {
      violation_ = fmt::format("{}: {}{}{}", watch_.name, what, of.empty() ? "" : ": ", of);
    }
  }
  [[nodiscard]] uint32_t PartitionOf(const std::string& key) const {
    return PartitionOfKey(key, RoutingRule::kTag, run_.partitions);
  }
  static void Lower(Lane* lane, const client::Version& version) {
    lane->due_from = std::min(lane->due_from.value_or(version), version);
  }

  void BeginStretch(MonotonicTime asked, bool with_state) {
    with_state_ = with_state;
    ready_ = false;
    told_.clear();
    changes_.clear();
    state_in_.clear();
    for (Lane& lane : lanes_) {
      lane = {.floor = lane.top, .top = lane.top};
    }
    for (const WatchedWrite& write : run_.writes) {
      if (write.end && *write.end < asked) {
        Lane& lane = lanes_[PartitionOf(write.key)];
        lane.floor = std::max(lane.floor, write.version);
      }
    }
  }

  void Take(const SeenMessage& message, const client::WatchEvent& event) {
    if (event.kind == EventKind::kReset) {
      Demand(run_.resets_allowed, "a reset, though the changes are kept", "");
      ++counts_["watch_resets"];
      EndStretch(/*last=*/false);
      return BeginStretch(message.asked, /*with_state=*/true);
    }
    if (event.kind == EventKind::kReady) {
      return TakeReady(message);
    }
    const std::string name = Naming(event.key, event.version);
    Demand(Covers(watch_.range, event.key), "outside of its range", name);
    Demand(run_.repartitions || event.partition == PartitionOf(event.key), "in the wrong partition",
           name);
    Demand(!watch_.keys_only || event.value.empty(), "a value, with keys_only", name);
    Lane& lane = lanes_[PartitionOf(event.key)];
    if (event.kind == EventKind::kPresent) {
      state_in_.insert(&message);
      TakePresent(event, name, lane);
    } else {
      TakeChange(message, event, name, &lane);
    }
    lane.top = std::max({lane.top, event.version, event.as_of});
  }

  void TakePresent(const client::WatchEvent& event, const std::string& name, const Lane& lane) {
    Demand(with_state_ && !ready_, "state where none is due", name);
    Demand(!told_.contains(event.key), "told twice", name);
    Demand(event.as_of >= lane.floor, "a stale state", name);
    const auto& changes = log_.keys().at(event.key).changes;
    const auto next = changes.upper_bound(event.version);
    Demand(event.version <= event.as_of && (next == changes.end() || next->first > event.as_of),
           "not the state as of its position", name);
    told_[event.key] = {.version = event.version, .as_of = event.as_of, .there = true};
  }

  void TakeChange(const SeenMessage& message, const client::WatchEvent& event,
                  const std::string& name, Lane* lane) {
    const bool puts = event.kind == EventKind::kPut;
    Demand(changes_.emplace(event.key, event.version).second, "told twice", name);
    Demand(event.version >= lane->last, "out of order", name);
    Demand(event.version > lane->floor, "a change from before its beginning", name);
    if (event.version == lane->last) {
      Demand(lane->last_in == &message, "one log entry in two messages", name);
      ++counts_["watch_changes_together"];
    }
    const KeyLog& log = log_.keys().at(event.key);
    const auto at = log.changes.find(event.version);
    const auto before = at == log.changes.begin() ? log.changes.end() : std::prev(at);
    if (const auto told = told_.find(event.key); told != told_.end()) {
      Demand(event.version > told->second.as_of, "a change that its state had", name);
      Demand(before != log.changes.end() && before->first == told->second.version,
             "a change is missing before", name);
      Demand(puts || told->second.there, "the removal of what was not there", name);
    } else if (with_state_) {
      Demand(puts && (before == log.changes.end() || before->second.kind != EventKind::kPut ||
                      log.MayVanish()),
             "missing in the state", name);
    }
    told_[event.key] = {.version = event.version, .there = puts};
    lane->last = event.version;
    lane->last_in = &message;
    if (ready_) {
      Lower(lane, event.version);
    }
    counts_["watch_changes_amid_state"] += with_state_ && !ready_ ? 1 : 0;
    ++counts_[puts                               ? "watch_puts"
              : event.kind == EventKind::kDelete ? "watch_deletes"
                                                 : "watch_expiries"];
  }

  void TakeReady(const SeenMessage& message) {
    Demand(!std::exchange(ready_, true), "READY twice", "");
    counts_["watch_states_in_pages"] += state_in_.size() > 2 ? 1 : 0;
    for (const WatchedWrite& write : run_.writes) {
      if (write.end && write.begin > message.at) {
        Lower(&lanes_[PartitionOf(write.key)], write.version);
      }
    }
    for (const auto& [key, log] : log_.keys()) {
      if (with_state_ && Covers(watch_.range, key) && !told_.contains(key)) {
        Demand(MayBeAbsentFrom(log, lanes_[PartitionOf(key)].floor), "missing in the state", key);
      }
    }
  }

  static bool MayBeAbsentFrom(const KeyLog& log, const client::Version& floor) {
    const auto behind = log.changes.upper_bound(floor);
    return log.MayVanish() || behind == log.changes.begin() ||
           std::any_of(std::prev(behind), log.changes.end(),
                       [](const auto& each) { return each.second.kind != EventKind::kPut; });
  }

  // `last`: all is due; else what lies before the last change that was told.
  void EndStretch(bool last) {
    Demand(ready_ || !last, "never READY", "");
    for (const auto& [key, log] : log_.keys()) {
      const Lane& lane = lanes_[PartitionOf(key)];
      if (!lane.due_from || !Covers(watch_.range, key)) {
        continue;
      }
      for (auto each = log.changes.lower_bound(*lane.due_from);
           each != log.changes.end() && (last || each->first <= lane.last); ++each) {
        if (!changes_.contains({key, each->first})) {
          Demand(false, "never told", Naming(key, each->first));
        }
      }
    }
  }

  void CompareCopy(const std::vector<client::ScanEntry>& data) {
    ++counts_["watch_copies_compared"];
    std::map<std::string, Told> left = told_;
    for (const client::ScanEntry& entry : data) {
      const auto told = left.extract(entry.key);
      Demand(told.empty() ? !with_state_ || !Covers(watch_.range, entry.key)
                          : told.mapped().there && told.mapped().version == entry.version,
             "its copy lacks", Naming(entry.key, entry.version));
    }
    for (const auto& [key, told] : left) {
      Demand(!told.there, "its copy has what is gone", Naming(key, told.version));
    }
  }

  const WatchRun& run_;
  const KnownLog& log_;
  const SeenWatch& watch_;
  std::map<std::string, uint64_t>& counts_;
  std::vector<Lane> lanes_;
  std::string violation_;
  // Of the stretch.
  bool with_state_ = false;
  bool ready_ = false;
  std::map<std::string, Told> told_;
  std::set<std::pair<std::string, client::Version>> changes_;
  std::set<const SeenMessage*> state_in_;  // only counted
};

}  // namespace

uint64_t SeenWatch::Count(client::WatchEvent::Kind kind) const {
  uint64_t count = 0;
  for (const SeenMessage& message : messages) {
    for (const client::WatchEvent& event : message.events) {
      count += event.kind == kind ? 1 : 0;
    }
  }
  return count;
}

void WatchRun::Add(const client::BatchOperation& asked, const client::BatchOperationResult& result,
                   MonotonicTime begin, MonotonicTime end) {
  using Asked = client::BatchOperation::Kind;
  if (result.outcome == client::Outcome::kNotDone) {
    return;
  }
  if (asked.ttl) {
    may_expire.insert(asked.key);
  }
  WatchedWrite write{.key = asked.key, .deletes = asked.kind == Asked::kDelete, .begin = begin};
  if (asked.kind == Asked::kPut) {
    write.value = asked.value;
  } else if (asked.kind == Asked::kIncrement) {
    write.value = result.ok() ? std::optional(std::to_string(result.number)) : std::nullopt;
  } else if (!write.deletes || (result.ok() && !result.existed)) {
    return;
  }
  if (result.ok()) {
    write.end = end;
    write.version = result.version;
  }
  writes.push_back(std::move(write));
}

WatchVerdict JudgeWatches(const WatchRun& run) {
  WatchVerdict verdict;
  const KnownLog log(run, &verdict);
  for (const SeenWatch& watch : run.watches) {
    if (std::string wrong = WatchReplay(run, log, watch, &verdict).FirstViolation();
        !wrong.empty()) {
      verdict.violations.push_back(std::move(wrong));
    }
  }
  return verdict;
}

}  // namespace quorate::sim
