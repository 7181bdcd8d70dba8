#include "tests/sim/checkers/check_history.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "tests/sim/checkers/append.h"
#include "tests/sim/checkers/bank.h"
#include "tests/sim/checkers/counter.h"
#include "tests/sim/checkers/linearizability.h"
#include "tests/sim/checkers/pair.h"
#include "tests/sim/checkers/positions.h"
#include "tests/sim/checkers/recency.h"
#include "tests/sim/checkers/redis.h"
#include "tests/sim/checkers/set.h"
#include "tests/sim/checkers/siblings.h"

namespace quorate::sim {
namespace {

using Kind = HistoryStep::Kind;

CheckResult CheckRegisters(const History& history) { return CheckLinearizability(history); }

class Sorter {
 public:
  explicit Sorter(const History& history) {
    for (const HistoryEntry& entry : history.entries()) {
      if (entry.op == HistoryOp::kIncrement) {
        counters_.insert(entry.key);
      }
      if (entry.op == HistoryOp::kAdd) {
        sets_.insert(entry.key);
      }
      if (!entry.version.empty() || entry.age) {
        versioned_.insert(entry.key);
      }
      if (!entry.siblings.empty()) {
        with_siblings_.insert(entry.key);
      }
      for (const HistoryStep& step : entry.steps) {
        if (step.kind == Kind::kAdd) {
          accounts_.insert(step.key);
        }
        if (step.kind == Kind::kAppend || step.kind == Kind::kReadList) {
          lists_.insert(step.key);
        }
      }
    }
  }

  [[nodiscard]] std::string KindOf(const HistoryEntry& entry) const {
    switch (entry.op) {
      case HistoryOp::kIncrement:
        return "counter";
      case HistoryOp::kAdd:
        return "set";
      case HistoryOp::kScan:
        return accounts_.empty() || sets_.contains(entry.key) ? "set" : "bank";
      case HistoryOp::kRedis:
        return "redis";
      case HistoryOp::kTxn:
        return KindOfTxn(entry);
      case HistoryOp::kRead:
      case HistoryOp::kWrite:
      case HistoryOp::kDelete:
      case HistoryOp::kCas:
        break;
    }
    if (with_siblings_.contains(entry.key)) {
      return "siblings";
    }
    if (versioned_.contains(entry.key)) {
      return "recency";
    }
    return counters_.contains(entry.key) ? "counter" : "register";
  }

 private:
  // By keys: the steps of a read that was not served do not tell what they would have seen.
  [[nodiscard]] std::string KindOfTxn(const HistoryEntry& entry) const {
    const auto uses = [&entry](const std::set<std::string>& keys) {
      return std::any_of(entry.steps.begin(), entry.steps.end(),
                         [&keys](const HistoryStep& step) { return keys.contains(step.key); });
    };
    if (uses(lists_)) {
      return "append";
    }
    return uses(accounts_) ? "bank" : "pair";
  }

  std::set<std::string> counters_;
  std::set<std::string> sets_;
  std::set<std::string> accounts_;
  std::set<std::string> lists_;
  std::set<std::string> versioned_;
  std::set<std::string> with_siblings_;
};

}  // namespace

std::vector<KindResult> CheckHistory(const History& history) {
  static const std::map<std::string, CheckResult (*)(const History&)> checkers = {
      {"append", CheckAppend}, {"bank", CheckBank},         {"counter", CheckCounters},
      {"pair", CheckPairs},    {"recency", CheckRecency},   {"register", CheckRegisters},
      {"set", CheckSets},      {"siblings", CheckSiblings}, {"redis", CheckRedis},
  };
  const Sorter sorter(history);
  std::map<std::string, History> by_kind;
  for (const HistoryEntry& entry : history.entries()) {
    by_kind[sorter.KindOf(entry)].Invoke(entry);
  }
  std::vector<KindResult> results;
  if (CheckResult positions = CheckPositions(history); positions.operations > 0) {
    results.push_back({"positions", std::move(positions)});
  }
  for (const auto& [kind, part] : by_kind) {
    CheckResult result = checkers.at(kind)(part);
    if (result.ok && result.operations == 0) {
      result.ok = false;
      result.decided = false;
      result.explanation = "not decided: no operation took effect";
    }
    results.push_back({kind, std::move(result)});
  }
  std::sort(results.begin(), results.end(),
            [](const KindResult& a, const KindResult& b) { return a.kind < b.kind; });
  return results;
}

std::string Describe(const KindResult& result) {
  const CheckResult& found = result.result;
  if (!found.ok) {
    return fmt::format("{}: {}", result.kind, found.explanation);
  }
  return fmt::format("{}: right, {} operations on {} keys", result.kind, found.operations,
                     found.keys);
}

}  // namespace quorate::sim
