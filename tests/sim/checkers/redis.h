// Checks Redis requests (redis_request.h) for strict serializability. The requests of each group
// of keys must have one order that explains all replies:
//
//   - It agrees with real time, and with the order of each connection (`session`).
//   - A refused request is not in it, and one of unknown outcome at most once.
//   - A key may vanish once, and no earlier than its ttl after the write was sent.
//   - An EXEC may fail after any WATCH, but never succeeds if the key has changed since.
//   - A command within an EXEC or script may be refused with -OOM, and then does nothing.
//
// The search is that of Wing and Gong (1993), with Lowe's (2017) table of visited states. It tries
// the orders with the fewest unknown writes first. Its cost is exponential in their number, so a
// workload must keep that to about ten in each group.
#ifndef TESTS_SIM_CHECKERS_REDIS_H_
#define TESTS_SIM_CHECKERS_REDIS_H_

#include "tests/sim/checkers/check_result.h"
#include "tests/sim/checkers/history.h"

namespace quorate::sim {

[[nodiscard]] CheckResult CheckRedis(const History& history);

}  // namespace quorate::sim

#endif  // TESTS_SIM_CHECKERS_REDIS_H_
