#ifndef RAFT_CONFIG_H_
#define RAFT_CONFIG_H_

#include <cstdint>
#include <vector>

#include "raft/types.h"

namespace quorate::raft {

// A group's membership. `outgoing` holds the old voters of a joint configuration (Raft thesis,
// section 4.3) and is empty otherwise. Learners receive the log but count towards no quorum.
// configuration.h has the validation and the encoding.
struct Configuration {
  std::vector<ReplicaId> voters;
  std::vector<ReplicaId> outgoing;
  std::vector<ReplicaId> learners;
  // The caller's version number for this membership. The core only checks that it never decreases,
  // so that a leader with an outdated target cannot undo a newer change.
  uint64_t epoch = 0;

  friend bool operator==(const Configuration&, const Configuration&) = default;
};

// Describes a snapshot: the index and term of the last applied entry, and the membership at that
// index. A snapshot covers only committed entries, so it stays valid across leader changes.
struct SnapshotMeta {
  LogIndex index;
  Term term;
  Configuration configuration;

  friend bool operator==(const SnapshotMeta&, const SnapshotMeta&) = default;
};

struct RaftConfig {
  ReplicaId self;
  // Seeds the random election timeouts. It must differ between the replicas of a group.
  uint64_t seed = 0;

  // A follower campaigns after a timeout drawn uniformly from [min, max). Raising both makes
  // failover slower and leases longer.
  Duration election_timeout_min = std::chrono::milliseconds(600);
  Duration election_timeout_max = std::chrono::milliseconds(1200);
  // A leader's heartbeat interval; at most a third of election_timeout_min.
  Duration heartbeat_interval = std::chrono::milliseconds(100);

  // The gap between two calls advances timeouts by at most this much, so that a paused or starved
  // replica does not blame its peers for the silence. Leases use the full time (wait_clock.h).
  Duration wait_step_max = std::chrono::milliseconds(100);

  // The largest relative difference between two nodes' boot-time clock rates under which lease
  // reads are safe. 0.01 = one percent.
  double clock_drift_max = 0.01;
  // An idle group whose members are all caught up quiesces after this long, and then needs no
  // messages or ticks. Zero disables quiescence. A driver that enables it must detect failed
  // leaders itself; see RaftNode::quiet.
  Duration quiet_after{0};

  // If true, a new commit index is sent with the next entries, or at the next tick, instead of
  // immediately. Followers apply slightly later and in larger batches, and a busy leader saves one
  // round trip per follower and batch.
  bool commit_rides_along = false;

  // If false, the core reports no lease, and every read needs a ReadIndex round.
  bool lease_enabled = true;

  // Flow control towards one follower. A single larger entry is still sent, alone.
  size_t append_bytes_max = 1 << 20;
  size_t inflight_bytes_max = 8 << 20;
  size_t inflight_messages_max = 256;
  // A leader refuses proposals while this much of its own log is not yet committed. One entry is
  // always admitted.
  size_t uncommitted_bytes_max = 64 << 20;
  // A learner may become a voter once it lacks at most this many entries.
  uint64_t promotion_lag_entries_max = 1000;
  // The limit on reads that wait for a heartbeat round or for the term's first commit.
  size_t pending_reads_max = 4096;
  // The limits on committed entries in one Ready (a single larger entry comes alone), and in all
  // Readys that are not yet reported as applied.
  size_t apply_bytes_max = 4 << 20;
  size_t unapplied_bytes_max = 32 << 20;
  // Up to this many bytes of durable entries stay in memory until they are handed out to be
  // applied. The rest are read back from LogStorage.
  size_t cached_bytes_max = 16 << 20;
};

}  // namespace quorate::raft

#endif  // RAFT_CONFIG_H_
