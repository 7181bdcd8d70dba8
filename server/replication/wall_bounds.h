#ifndef SERVER_REPLICATION_WALL_BOUNDS_H_
#define SERVER_REPLICATION_WALL_BOUNDS_H_

#include "server/runtime/runtime.h"

namespace quorate {

// What is known of a wall clock: it shows at least `min_us`, and at most about `max_us`.
struct WallBounds {
  WallMicros min_us = 0;
  WallMicros max_us = 0;

  friend bool operator==(const WallBounds&, const WallBounds&) = default;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_WALL_BOUNDS_H_
