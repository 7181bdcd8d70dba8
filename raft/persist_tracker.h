#ifndef RAFT_PERSIST_TRACKER_H_
#define RAFT_PERSIST_TRACKER_H_

#include <cstdint>
#include <deque>
#include <optional>

#include "raft/disk_latency.h"
#include "raft/ready.h"
#include "raft/types.h"

namespace quorate::raft {

// Tracks how much of the log and hard state is durable while several Readys are being written. When
// entries are overwritten, it lowers the last index of the pending Readys, because a later write
// will replace their entries. Comparing (index, term) on completion instead would fail if a second
// overwrite restored the same entries (the ABA race). Owned by RaftCore; same thread.
class PersistTracker {
 public:
  PersistTracker(const HardState& durable, LogIndex persisted)
      : durable_(durable), persisted_(persisted) {}

  // Records a Ready that the driver must persist.
  void Add(const Ready& ready, MonotonicTime now);
  // Records that the entries after `previous` were removed.
  void CutAfter(LogIndex previous);
  // Records that a snapshot has replaced the log, so that none of the log is durable.
  void Reset();
  // Records that all Readys up to `token` are durable.
  void Complete(uint64_t token, MonotonicTime now);

  // Returns the index up to which the disk matches the current log.
  [[nodiscard]] LogIndex persisted() const { return persisted_; }
  [[nodiscard]] const HardState& durable() const { return durable_; }
  [[nodiscard]] bool idle() const { return pending_.empty(); }
  // Returns true if the oldest pending Ready has exceeded DiskLatency::StuckTimeout.
  [[nodiscard]] bool IsStuck(Duration usual, MonotonicTime now) const;
  [[nodiscard]] const DiskLatency& latency() const { return latency_; }

 private:
  struct PendingWrite {
    uint64_t token;
    MonotonicTime since;
    std::optional<HardState> hard_state;
    LogIndex last_index;  // durable once this write completes; zero if it has no entries
  };

  HardState durable_;
  LogIndex persisted_;
  std::deque<PendingWrite> pending_;
  DiskLatency latency_;
};

}  // namespace quorate::raft

#endif  // RAFT_PERSIST_TRACKER_H_
