#ifndef SERVER_REPLICATION_RAFT_GROUPS_APPLY_BACKLOG_H_
#define SERVER_REPLICATION_RAFT_GROUPS_APPLY_BACKLOG_H_

#include <cstddef>
#include <utility>
#include <vector>

#include "raft/types.h"

namespace quorate {

// Buffers a follower's committed entries until its next tick, since each apply costs a wake-up and
// a write of the replica's position. This is safe: the entries are in the log, and the Group drains
// the buffer before any read. The Group owns it and uses it on its thread.
class ApplyBacklog {
 public:
  // This is far below RaftConfig::unapplied_bytes_max. The tick limits the total for all groups.
  static constexpr size_t kBytesMax = size_t{64} << 10;

  // `entries` must directly follow those already buffered.
  void Add(std::vector<raft::Entry> entries) {
    for (raft::Entry& entry : entries) {
      bytes_ += entry.ByteSize();
      due_ |= entry.kind != raft::EntryKind::kCommand || bytes_ >= kBytesMax;
      entries_.push_back(std::move(entry));
    }
  }
  void Tick() { due_ = !entries_.empty(); }

  [[nodiscard]] bool empty() const { return entries_.empty(); }
  // Returns true after a tick, at kBytesMax, or if an entry starts a term or changes membership.
  [[nodiscard]] bool due() const { return due_; }
  [[nodiscard]] std::vector<raft::Entry> Take() {
    bytes_ = 0;
    due_ = false;
    return std::exchange(entries_, {});
  }

 private:
  std::vector<raft::Entry> entries_;
  size_t bytes_ = 0;
  bool due_ = false;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_RAFT_GROUPS_APPLY_BACKLOG_H_
