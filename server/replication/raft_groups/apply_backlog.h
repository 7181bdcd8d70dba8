// Committed entries of a follower that nobody waits for.
#ifndef SERVER_REPLICATION_RAFT_GROUPS_APPLY_BACKLOG_H_
#define SERVER_REPLICATION_RAFT_GROUPS_APPLY_BACKLOG_H_

#include <cstddef>
#include <utility>
#include <vector>

#include "raft/types.h"

namespace quorate {

// Applying costs a wake-up and a record of the replica's position, however few entries there are.
// So a follower collects them until its next tick. Nothing is at stake: they are in its log, and
// its Group takes them out before any read. Owned by Group; same thread.
class ApplyBacklog {
 public:
  // Far below RaftConfig::unapplied_bytes_max. For all groups together the bound is the tick.
  static constexpr size_t kBytesMax = size_t{64} << 10;

  // Consecutive, behind those that are here.
  void Add(std::vector<raft::Entry> entries) {
    for (raft::Entry& entry : entries) {
      bytes_ += entry.ByteSize();
      due_ |= entry.kind != raft::EntryKind::kCommand || bytes_ >= kBytesMax;
      entries_.push_back(std::move(entry));
    }
  }
  void Tick() { due_ = !entries_.empty(); }

  [[nodiscard]] bool empty() const { return entries_.empty(); }
  // They have waited for a tick, are many, or hold the start of a term or a change of members.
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
