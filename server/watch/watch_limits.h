// Limits on the resources that watches use on one node.
#ifndef SERVER_WATCH_WATCH_LIMITS_H_
#define SERVER_WATCH_WATCH_LIMITS_H_

#include <chrono>
#include <cstddef>

#include "raft/types.h"

namespace quorate {

struct WatchLimits {
  // Memory for the recent changes of one watched partition, and of all together.
  size_t feed_bytes_each = size_t{4} << 20;
  size_t feed_bytes_max = size_t{128} << 20;
  // Changes are collected for this long after the last watcher leaves, in case it returns.
  raft::Duration feed_lingers = std::chrono::minutes(1);
  // Watches that clients have open here.
  size_t watches_max = 32768;
  // Limits the partitions of all those watches, and separately the polls waiting at local replicas.
  size_t polls_max = size_t{1} << 18;
  // Memory for events that are queued for clients or being sent.
  size_t event_bytes_max = size_t{256} << 20;
  // The most that one poll fetches of the current state or of a backlog of changes.
  size_t page_bytes = size_t{256} << 10;
};

}  // namespace quorate

#endif  // SERVER_WATCH_WATCH_LIMITS_H_
