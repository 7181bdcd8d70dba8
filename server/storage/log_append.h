#ifndef SERVER_STORAGE_LOG_APPEND_H_
#define SERVER_STORAGE_LOG_APPEND_H_

#include <optional>
#include <vector>

#include "raft/config.h"
#include "raft/types.h"

namespace quorate {

// One group's log changes from one worker turn. They are written atomically.
struct LogAppend {
  GroupId group{};
  std::optional<raft::HardState> hard_state{};
  // Consecutive entries, written after `reset`. They overwrite the stored log from their first
  // index to its end.
  std::vector<raft::Entry> entries{};
  // If set, the log is emptied and restarts after this snapshot.
  std::optional<raft::SnapshotMeta> reset{};
  // Truncates the log up to this index, which must be durable. Zero or a repeat does nothing.
  raft::LogIndex drop_to{};
  // Requests an fsync. It may be false only for new entries and the commit index, which then
  // survive a process crash, but not a power loss within LogWriter::kUnsyncedMax.
  bool sync = true;
};

}  // namespace quorate

#endif  // SERVER_STORAGE_LOG_APPEND_H_
