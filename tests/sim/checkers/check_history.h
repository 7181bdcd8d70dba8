// Checks a history of any kind, with all checkers that it takes.
#ifndef TESTS_SIM_CHECKERS_CHECK_HISTORY_H_
#define TESTS_SIM_CHECKERS_CHECK_HISTORY_H_

#include <string>
#include <vector>

#include "tests/sim/checkers/check_result.h"
#include "tests/sim/checkers/history.h"

namespace quorate::sim {

struct KindResult {
  std::string kind;  // the checker's name, as in docs/internals/formats.md
  CheckResult result;
};

// One for each kind of operation that occurs, in order of their names. Which checker an operation
// is for follows from what was done to its keys: reads belong with the writes that they could see.
// Beside them `positions`, for all answers that have one, where any has.
[[nodiscard]] std::vector<KindResult> CheckHistory(const History& history);

// A line or more: "append: right, 1203 operations on 17 keys".
[[nodiscard]] std::string Describe(const KindResult& result);

}  // namespace quorate::sim

#endif  // TESTS_SIM_CHECKERS_CHECK_HISTORY_H_
