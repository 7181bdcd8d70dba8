// Checks histories of sets that only grow: nothing that was added is ever missing.
#ifndef TESTS_SIM_CHECKERS_SET_H_
#define TESTS_SIM_CHECKERS_SET_H_

#include "tests/sim/checkers/check_result.h"
#include "tests/sim/checkers/history.h"

namespace quorate::sim {

// Looks at `add` and `scan`. An element is one key, linearizable by itself: from some moment of its
// add on it is there, for everybody. What that forbids, by name:
//   lost        known to be there (acknowledged, or seen) and in no scan that began later
//   stale       the same, but a still later scan has it again
//   phantom     seen, but added by nobody, by a refused add only, or before its add began
//   duplicated  twice in one scan
//   forked      two scans, each a snapshot, each with an element that the other lacks
// Merged pages of several partitions, and several pages of one, are no snapshot
// (docs/using/consistency.md, "Scans"): the last rule is not for them. Record each page as a scan
// of its own, with its bounds, and it is judged by its own time rather than by that of the whole.
// Elements that were acknowledged and that no scan can have shown leave a history not decided.
[[nodiscard]] CheckResult CheckSets(const History& history);

}  // namespace quorate::sim

#endif  // TESTS_SIM_CHECKERS_SET_H_
