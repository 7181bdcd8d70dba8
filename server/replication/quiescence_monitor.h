#ifndef SERVER_REPLICATION_QUIESCENCE_MONITOR_H_
#define SERVER_REPLICATION_QUIESCENCE_MONITOR_H_

#include <cstdint>
#include <map>

#include "server/replication/replica_host.h"
#include "server/runtime/runtime.h"

namespace quorate {

// Detects leader failures for quiet groups, which send no Raft heartbeats. Instead, each node
// heartbeat carries a QuietDigest of the quiet groups that the sender leads with members here.
// Followers are woken when their leader's node
//   - has been silent for `silence_max`;
//   - has restarted;
//   - no longer leads them in their term. If the digests differ twice in a row, the node is asked
//     about each group (QuietRequest), and those that it denies (QuietResponse) are woken. A single
//     mismatch is normal, since the two nodes do not quiesce or wake a group at the same moment.
// The checks repeat while the condition lasts, so any message may be lost.
//
// A quiet leader is woken when two nodes are silent, since it may have lost its majority. Otherwise
// it would still be reported as the leader until its next request.
//
// The receiver of heartbeats owns the monitor, and uses it on its loop only.
class QuiescenceMonitor {
 public:
  QuiescenceMonitor(ReplicaHost* host, Duration silence_max)
      : host_(host), silence_max_(silence_max) {}

  // Handles a heartbeat with the sender's boot counter and digest. Returns true if the caller
  // should ask `node` about the groups in ReplicaHost::ListFollowedQuietly.
  bool OnHeartbeat(NodeId node, uint64_t boot, const QuietDigest& led, MonotonicTime now);
  // Call this about once per heartbeat interval.
  void Tick(MonotonicTime now);

 private:
  struct Peer {
    MonotonicTime last_heard;
    uint64_t boot = 0;
    bool differed = false;  // the digests differed at the last heartbeat
    bool silent = false;    // as of the last tick
  };

  ReplicaHost* const host_;
  const Duration silence_max_;
  std::map<NodeId, Peer> peers_;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_QUIESCENCE_MONITOR_H_
