// The words of the history format (docs/internals/formats.md).
#ifndef TESTS_SIM_CHECKERS_HISTORY_NAMES_H_
#define TESTS_SIM_CHECKERS_HISTORY_NAMES_H_

#include <array>
#include <optional>
#include <string_view>
#include <utility>

#include "tests/sim/checkers/history.h"

namespace quorate::sim {

template <class T>
using Word = std::pair<T, std::string_view>;

inline constexpr std::array<Word<HistoryOp>, 9> kOpNames = {{{HistoryOp::kRead, "read"},
                                                             {HistoryOp::kWrite, "write"},
                                                             {HistoryOp::kDelete, "delete"},
                                                             {HistoryOp::kCas, "cas"},
                                                             {HistoryOp::kIncrement, "increment"},
                                                             {HistoryOp::kAdd, "add"},
                                                             {HistoryOp::kScan, "scan"},
                                                             {HistoryOp::kTxn, "txn"},
                                                             {HistoryOp::kRedis, "redis"}}};
inline constexpr std::array<Word<HistoryEnd>, 4> kEndNames = {{{HistoryEnd::kOk, "ok"},
                                                               {HistoryEnd::kFail, "fail"},
                                                               {HistoryEnd::kInfo, "info"},
                                                               {HistoryEnd::kOpen, "info"}}};
inline constexpr std::array<Word<HistoryStep::Kind>, 6> kStepNames = {
    {{HistoryStep::Kind::kRead, "r"},
     {HistoryStep::Kind::kReadList, "r"},
     {HistoryStep::Kind::kWrite, "w"},
     {HistoryStep::Kind::kCas, "cas"},
     {HistoryStep::Kind::kAppend, "append"},
     {HistoryStep::Kind::kAdd, "add"}}};

template <class T, size_t kSize>
constexpr std::string_view NameIn(const std::array<Word<T>, kSize>& words, T wanted) {
  for (const auto& [each, name] : words) {
    if (each == wanted) {
      return name;
    }
  }
  return "?";
}
// The first of that name.
template <class T, size_t kSize>
constexpr std::optional<T> NamedIn(const std::array<Word<T>, kSize>& words, std::string_view name) {
  for (const auto& [each, its_name] : words) {
    if (its_name == name) {
      return each;
    }
  }
  return std::nullopt;
}

constexpr std::string_view OpName(HistoryOp op) { return NameIn(kOpNames, op); }
constexpr std::string_view EndName(HistoryEnd end) { return NameIn(kEndNames, end); }
constexpr std::string_view StepName(HistoryStep::Kind kind) { return NameIn(kStepNames, kind); }

}  // namespace quorate::sim

#endif  // TESTS_SIM_CHECKERS_HISTORY_NAMES_H_
