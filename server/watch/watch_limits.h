// What watches may take of a node, and how long they wait.
#ifndef SERVER_WATCH_WATCH_LIMITS_H_
#define SERVER_WATCH_WATCH_LIMITS_H_

#include <chrono>
#include <cstddef>

#include "raft/types.h"

namespace quorate {

struct WatchLimits {
  // The last changes that are held in memory, of one watched partition and of all of them.
  size_t feed_bytes_each = size_t{4} << 20;
  size_t feed_bytes_max = size_t{128} << 20;
  // They are gathered for so long after the last watcher has gone: it may come back.
  raft::Duration feed_lingers = std::chrono::minutes(1);
  // Watches that clients have open here.
  size_t watches_max = 32768;
  // Their partitions together; and the polls of all nodes that wait at the replicas here.
  size_t polls_max = size_t{1} << 18;
  // Events that wait for watchers or are on their way to them.
  size_t event_bytes_max = size_t{256} << 20;
  // Of the present state, or of changes that a watcher is behind with: what one poll brings.
  size_t page_bytes = size_t{256} << 10;
};

}  // namespace quorate

#endif  // SERVER_WATCH_WATCH_LIMITS_H_
