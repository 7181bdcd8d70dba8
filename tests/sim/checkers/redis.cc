#include "tests/sim/checkers/redis.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <utility>

#include "tests/sim/checkers/redis_model.h"

namespace quorate::sim {
namespace {

// Searches for an order of one group's requests. For one use.
class RedisSearch {
 public:
  // Call it in the order of sending.
  void Add(const HistoryEntry& entry, RedisRequest request) {
    Connection& connection = connections_[entry.session];
    if (entry.session.empty()) {
      connection = {};
    }
    Call call{.entry = &entry, .request = std::move(request), .previous = connection.last};
    const bool is_answered = entry.outcome == HistoryEnd::kOk;
    if (call.request.kind == RedisRequest::Kind::kExec) {
      call.watches = std::exchange(connection.watches, {});
      if (std::exchange(connection.sent_watch, false) && entry.value == kRedisAborted) {
        return;
      }
    } else if (call.request.commands.front().name == "WATCH") {
      connection.sent_watch = true;
      connection.watches.insert(connection.watches.end(), is_answered ? 1 : 0, answered_.size());
    }
    if (!is_answered && (entry.outcome == HistoryEnd::kFail || !call.request.MayWrite())) {
      return;
    }
    for (const size_t watch : call.watches) {
      answered_[watch].guards_exec = true;
    }
    connection.last = is_answered ? answered_.size() : connection.last;
    (is_answered ? answered_ : unknown_).push_back(std::move(call));
  }

  CheckResult Run() {
    stack_.emplace_back();
    // Each round lets one more of the unknown writes take effect.
    std::vector<Visit> round;
    std::vector<Visit> last_round;
    for (size_t steps = 0; steps < kStepsMax && unknown_.size() <= kUnknownMax; ++steps) {
      if (!stack_.empty()) {
        if (TakeNext(&round)) {
          return {.operations = answered_.size()};
        }
      } else if (!last_round.empty()) {
        TryUnknown(*last_round.back().first, last_round.back().second);
        last_round.pop_back();
      } else if (!round.empty()) {
        last_round.swap(round);
      } else {
        return {.ok = false, .explanation = "no order explains " + Explain()};
      }
    }
    return {.ok = false,
            .decided = false,
            .explanation = "not decided: the search gave up at " + Explain()};
  }

 private:
  static constexpr size_t kStepsMax = 10'000'000;
  static constexpr size_t kUnknownMax = 64;
  static constexpr size_t kShownBefore = 16;

  // Answered calls are numbered by their place in `answered_`.
  struct Call {
    const HistoryEntry* entry = nullptr;
    RedisRequest request{};
    std::optional<size_t> previous{};  // on its connection
    std::vector<size_t> watches{};     // of an EXEC
    bool guards_exec = false;          // a WATCH whose EXEC may have run
  };
  struct Connection {
    std::optional<size_t> last;
    std::vector<size_t> watches;
    bool sent_watch = false;
  };
  // The answered calls before `next` have taken effect, except those in `open`.
  struct State {
    size_t next = 0;
    std::vector<size_t> open;
    RedisModel model;

    friend auto operator<=>(const State&, const State&) = default;
  };
  // One bit for each of `unknown_` that has taken effect.
  using Spent = uint64_t;
  using Visit = std::pair<const State*, Spent>;

  // The next step must be possible by then.
  [[nodiscard]] std::chrono::nanoseconds LimitOf(const State& state) const {
    auto limit = std::chrono::nanoseconds::max();
    for (const size_t open : state.open) {
      limit = std::min(limit, answered_[open].entry->end);
    }
    return limit;
  }

  static bool HasTurn(const State& state, const Call& call) {
    return !call.previous ||
           (*call.previous < state.next && std::ranges::count(state.open, *call.previous) == 0);
  }

  // Visits the top of the stack. True: all answered calls have taken effect there.
  bool TakeNext(std::vector<Visit>* round) {
    State state = std::move(stack_.back().first);
    const Spent spent = stack_.back().second;
    stack_.pop_back();
    while (state.next < answered_.size() && answered_[state.next].entry->begin <= LimitOf(state)) {
      state.open.push_back(state.next++);
    }
    if (state.open.empty()) {
      return true;
    }
    if (state.next - state.open.size() >= furthest_.next - furthest_.open.size()) {
      furthest_ = state;
    }
    auto& [kept, earlier] = *visited_.try_emplace(std::move(state)).first;
    // Reaching the same state with fewer unknown writes leaves more choices.
    if (std::ranges::none_of(earlier, [spent](Spent each) { return (each & ~spent) == 0; })) {
      earlier.push_back(spent);
      if (!TryAnswered(kept, spent)) {
        round->emplace_back(&kept, spent);
      }
    }
    return false;
  }

  // True: a call fits here and changes nothing, so no other step needs to be tried before it.
  bool TryAnswered(const State& state, Spent spent) {
    const size_t size_before = stack_.size();
    for (auto number = state.open.rbegin(); number != state.open.rend(); ++number) {
      const Call& call = answered_[*number];
      for (State& next : StatesBefore(state, call)) {
        bool changed = next.model != state.model;
        if (!Apply(call, /*is_full=*/false, &next.model, &changed)) {
          continue;
        }
        if (call.guards_exec) {
          std::vector<size_t>& watches = WatchesOf(*number, &next.model);
          watches.insert(std::ranges::lower_bound(watches, *number), *number);
          changed = true;
        }
        std::erase(next.open, *number);
        stack_.resize(changed ? stack_.size() : size_before);
        stack_.emplace_back(std::move(next), spent);
        if (!changed) {
          return true;
        }
      }
    }
    return false;
  }

  void TryUnknown(const State& state, Spent spent) {
    for (size_t number = 0; number < unknown_.size(); ++number) {
      const Call& call = unknown_[number];
      if (call.entry->begin > LimitOf(state) || IsOvertaken(number, spent)) {
        continue;
      }
      for (const bool is_full : {false, true}) {
        for (State& next : StatesBefore(state, call)) {
          if (bool changed = false; Apply(call, is_full, &next.model, &changed) && changed) {
            stack_.emplace_back(std::move(next), spent | (Spent{1} << number));
          }
        }
        if (call.request.commands.size() == 1) {
          break;
        }
      }
    }
  }

  // Whether this unknown write, or a later one of its connection, has taken effect.
  [[nodiscard]] bool IsOvertaken(size_t number, Spent spent) const {
    const std::string& session = unknown_[number].entry->session;
    for (size_t later = number; later < unknown_.size(); ++later) {
      if (((spent >> later) & 1) != 0 &&
          (later == number || (!session.empty() && unknown_[later].entry->session == session))) {
        return true;
      }
    }
    return false;
  }

  // The states in which the call can run next: each of its keys that is due has expired, or not.
  // Other keys can as well expire later.
  [[nodiscard]] std::vector<State> StatesBefore(const State& state, const Call& call) const {
    std::vector<State> states(HasTurn(state, call) ? 1 : 0, state);
    for (size_t key = 0; key < kRedisKeys; ++key) {
      const auto uses = [key](const auto& each) { return std::ranges::count(each.keys, key) > 0; };
      if (state.model.keys[key].due <= LimitOf(state) &&
          std::ranges::any_of(call.request.commands, uses)) {
        for (size_t i = 0, count = states.size(); i < count; ++i) {
          states.push_back(states[i]);
          states.back().model.keys[key] = {};
        }
      }
    }
    return states;
  }

  std::vector<size_t>& WatchesOf(size_t watch, RedisModel* model) const {
    return model->keys.at(answered_[watch].request.commands.front().keys.front()).watches;
  }

  // False: the call would get another reply. `is_full`: commands that add data are refused.
  bool Apply(const Call& call, bool is_full, RedisModel* model, bool* changed) const {
    for (const size_t watch : call.watches) {
      if (std::erase(WatchesOf(watch, model), watch) == 0) {
        return false;
      }
    }
    const std::string seen = call.entry->value.value_or("");
    const bool is_plain = call.request.kind == RedisRequest::Kind::kPlain;
    std::string reply = is_plain ? "" : fmt::format("*{}", call.request.commands.size());
    for (const RedisRequest::Command& command : call.request.commands) {
      reply += is_plain ? "" : "|";
      const auto rest = std::string_view(seen).substr(std::min(reply.size(), seen.size()));
      const bool adds = command.name == "SET" || command.name == "INCR" || command.name == "APPEND";
      if (rest.starts_with("-OOM") || (is_full && adds)) {
        reply += rest.substr(0, rest.find('|'));
      } else {
        reply += model->Run(command, call.entry->begin, changed);
      }
    }
    return call.entry->outcome != HistoryEnd::kOk || reply == seen;
  }

  [[nodiscard]] std::string Explain() const {
    std::string text = "the replies marked with >";
    for (size_t i = 0; i < furthest_.next; ++i) {
      const bool is_open = std::ranges::count(furthest_.open, i) > 0;
      if (is_open || i + kShownBefore >= furthest_.next) {
        text += fmt::format("\n{} {}", is_open ? '>' : ' ', Describe(*answered_[i].entry));
      }
    }
    for (const Call& call : unknown_) {
      text += fmt::format("\n  {}", Describe(*call.entry));
    }
    return text;
  }

  std::map<std::string, Connection> connections_;
  std::vector<Call> answered_;
  std::vector<Call> unknown_;
  std::vector<std::pair<State, Spent>> stack_;
  std::map<State, std::vector<Spent>> visited_;
  State furthest_;
};

}  // namespace

CheckResult CheckRedis(const History& history) {
  std::map<std::string, std::multimap<std::chrono::nanoseconds, const HistoryEntry*>> groups;
  for (const HistoryEntry& entry : history.entries()) {
    groups[entry.key].emplace(entry.begin, &entry);
  }
  CheckResult all{.keys = groups.size() * kRedisKeys};
  for (const auto& [group, entries] : groups) {
    RedisSearch search;
    for (const auto& [begin, entry] : entries) {
      std::optional<RedisRequest> request = RedisRequest::Parse(entry->expected.value_or(""));
      if (!request) {
        return {.ok = false,
                .decided = false,
                .explanation = "not decided: no such request: " + Describe(*entry)};
      }
      search.Add(*entry, *std::move(request));
    }
    CheckResult result = search.Run();
    if (!result.ok) {
      return result;
    }
    all.operations += result.operations;
  }
  return all;
}

}  // namespace quorate::sim
