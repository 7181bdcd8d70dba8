#include "server/replication/retained_logs.h"

namespace quorate {

bool RetainedLogs::Keep(GroupId group, uint64_t bytes) {
  const MutexLock lock(&mutex_);
  if (const auto before = kept_.extract(group)) {
    total_ -= before.mapped();
    by_length_.erase({before.mapped(), group});
  }
  if (bytes == 0) {
    return true;
  }
  uint64_t rest = total_ + bytes;  // once the longest are gone
  for (auto longest = by_length_.rbegin(); rest > bytes_max_; ++longest) {
    if (longest == by_length_.rend() || longest->first <= bytes) {
      return false;
    }
    rest -= longest->first;
  }
  total_ += bytes;
  kept_.emplace(group, bytes);
  by_length_.emplace(bytes, group);
  return true;
}

}  // namespace quorate
