// How long a leader's disk has been behind those of others who could decide without it.
#ifndef RAFT_DISK_LAG_H_
#define RAFT_DISK_LAG_H_

#include <optional>

#include "raft/disk_latency.h"
#include "raft/types.h"

namespace quorate::raft {

// Deposing a leader helps only if others do better. Whether they do is seen from their answers, not
// from this disk alone: where all disks are slow, or the votes of the others do not suffice, the
// next leader would be no better off, and clients would only lose the answers they wait for.
// Owned by RaftCore; same thread.
class DiskLag {
 public:
  // The log is durable up to `here` on this disk, and up to `elsewhere` on those of a majority
  // without this replica; zero: there is none.
  struct Durable {
    LogIndex here;
    LogIndex elsewhere;
  };

  explicit DiskLag(Duration election_timeout_min) : timeout_min_(election_timeout_min) {}

  void Measure(const Durable& durable, MonotonicTime now) {
    if (behind_ && behind_->index > durable.here) {
      return;
    }
    behind_.reset();
    if (durable.elsewhere > durable.here) {
      behind_ = {durable.elsewhere, now};
    }
  }
  void Forget() { behind_.reset(); }

  // Writes wait for this disk. But those under way get no answer when the leader leaves office, and
  // the next ones wait for an election, which takes about two time-outs. So a disk that has a few
  // megabytes to write at once may take as long; what a stuck one costs is at most doubled.
  [[nodiscard]] bool IsTooLong(const DiskLatency& pace, MonotonicTime now) const {
    return behind_ && now - behind_->since >= pace.AttemptTimeouts(2 * timeout_min_, now);
  }

 private:
  struct Behind {
    LogIndex index;
    MonotonicTime since;
  };

  const Duration timeout_min_;
  std::optional<Behind> behind_;  // until the log is durable here up to this index
};

}  // namespace quorate::raft

#endif  // RAFT_DISK_LAG_H_
