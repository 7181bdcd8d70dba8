#ifndef SERVER_REPLICATION_CLOCK_SKEW_H_
#define SERVER_REPLICATION_CLOCK_SKEW_H_

#include <chrono>

#include "server/runtime/runtime.h"

namespace quorate {

// A node rejects new stamps that are further ahead of its wall clock than this. Otherwise an owner
// could store a value that no later write can replace until the clocks catch up.
inline constexpr Duration kClockSkewMax = std::chrono::seconds(1);

}  // namespace quorate

#endif  // SERVER_REPLICATION_CLOCK_SKEW_H_
