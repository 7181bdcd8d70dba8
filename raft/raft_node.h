// The only entry point to the consensus core: one replica of a Raft group as a pure state machine.
//
// Messages, time and proposals go in, and a Ready comes out. The core has no threads, clocks, I/O
// or hidden randomness, so the same calls always produce the same Readys. The code that calls it
// and does the I/O is the *driver*; raft/README.md shows its loop.
//
// Source: Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm" (2014), and
// Ongaro's thesis (2014): pre-vote 9.6, check-quorum and leases 6.4.1, ReadIndex 6.4, transfer
// 3.10.
#ifndef RAFT_RAFT_NODE_H_
#define RAFT_RAFT_NODE_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "raft/answers.h"
#include "raft/config.h"
#include "raft/log_storage.h"
#include "raft/message.h"
#include "raft/ready.h"
#include "raft/types.h"

namespace quorate::raft {

class RaftCore;

// Only one thread at a time (the group's worker) may call a RaftNode. `storage` must outlive it. A
// call that returns an error has changed nothing.
class RaftNode {
 public:
  // `applied` is the state machine's durable applied index. If the log does not continue from
  // there, RaftStatus::log_error is set. A restarted voter (one whose hard state has a term) grants
  // no vote for election_timeout_min after `now`, because a leader's lease may still depend on it.
  RaftNode(const RaftConfig& config, const LogStorage* storage, LogIndex applied,
           MonotonicTime now);
  ~RaftNode();
  RaftNode(const RaftNode&) = delete;
  RaftNode& operator=(const RaftNode&) = delete;

  // Handles a message from a peer. It ignores messages for another replica, those with an older
  // term, and responses from non-members, but answers a request with an older term with the current
  // term. No message can crash the node.
  void Step(const Message& message, MonotonicTime now);
  // Drives heartbeats, elections and check-quorum. Call it about every 20–50 ms.
  void Tick(MonotonicTime now);
  // Starts an election, with pre-vote, without waiting for a timeout. Use it for a new group's
  // first leader and for groups of one. It has no effect on a leader, on a replica that may not
  // vote, or within election_timeout_min of a leader's message.
  void Campaign(MonotonicTime now);

  // Appends a command. Returns kUnavailable if this replica is not the leader or is transferring
  // leadership, and kResourceExhausted at uncommitted_bytes_max. On error nothing was proposed.
  absl::StatusOr<ProposalPosition> Propose(std::shared_ptr<const std::string> payload,
                                           MonotonicTime now);
  // Like Propose, but appends an entry for each chunk of a large command, and returns the last
  // one's position. They are written and sent a few at a time (chunk_pace.h), and later entries
  // wait for them. After a change of leader, the log may have only the first few.
  absl::StatusOr<ProposalPosition> ProposeChunks(
      std::span<const std::shared_ptr<const std::string>> chunks, MonotonicTime now);
  // Lets this many times fewer chunks be in flight, down to one. `factor` must not be 0.
  void SlowChunksBy(uint32_t factor);
  // Lets all chunks that wait go at once.
  void ReleaseChunks();
  // Starts a membership change to `target`, whose `outgoing` must be empty, using joint consensus
  // if the voters differ. The group completes it unaided; it is done when RaftStatus shows `target`
  // as committed. New voters must be learners that have caught up.
  //   kInvalidArgument     `target` fails CheckConfiguration.
  //   kUnavailable         This replica is not the leader, is transferring leadership, or has not
  //                        yet committed in its term.
  //   kFailedPrecondition  A change is in progress, a new voter is lagging or returning, too many
  //                        voters are returning or silent, or target.epoch is below the current
  //                        one.
  //   kAlreadyExists       `target` is the current membership.
  // A sole voter can abort a change whose new voters do not respond by proposing itself alone, even
  // after stepping down, but not after a restart. It then leads again at once (withdrawal.cc).
  absl::StatusOr<ProposalPosition> ProposeConfiguration(const Configuration& target,
                                                        MonotonicTime now);
  // Registers a linearizable read; `context` comes back in Ready::reads or Ready::reads_refused.
  // Returns kUnavailable if not the leader, and kResourceExhausted at pending_reads_max.
  absl::Status ReadIndex(uint64_t context, MonotonicTime now);
  // Returns true if this replica leads, and has applied an entry of its term. It has then applied
  // all that earlier leaders committed.
  [[nodiscard]] bool HasAppliedOwnTerm() const;
  // Tells a follower that the leader of `term` has applied the entry of that term at `index`.
  // Returns whether it is now committed here, which it is not if the log lacks it.
  bool LearnCommit(LogIndex index, Term term);
  // Returns true if the group has quiesced (RaftConfig::quiet_after) and needs no Tick until the
  // next call. A quiet leader holds no lease. Any request wakes the replica, as does any message
  // outside the quiescence handshake. A woken follower wakes the others.
  //
  // A quiet follower cannot notice that its leader is gone. The driver must monitor the leader's
  // node, and call SuspectLeader as soon as that node is silent, has restarted, or no longer
  // reports leading this group in this term.
  [[nodiscard]] bool quiet() const;
  // Returns true if this follower was woken and has not heard from its leader since. The driver
  // must keep monitoring that leader, or a failover would take an extra election timeout.
  [[nodiscard]] bool awaits_leader() const;
  // Wakes the replica and keeps it awake for at least RaftConfig::quiet_after.
  void Wake(MonotonicTime now);
  // Makes a follower campaign soon unless its leader responds. It has an effect only if quiet() or
  // awaits_leader().
  void SuspectLeader(MonotonicTime now);

  // Gives up leadership immediately, for example when the disk is stuck. Non-leaders ignore it.
  void StepDown(MonotonicTime now);

  // Transfers leadership to `target` (Raft thesis, section 3.10): refuses proposals, waits until
  // the target has caught up, and sends it TimeoutNow. The attempt fails after
  // election_timeout_min. TimeoutNow ends the lease for the rest of the term; Ready::role_changed
  // tells the driver to withdraw it before sending. Repeating the call for the same target is OK.
  // Returns kUnavailable if not the leader, kInvalidArgument if `target` is not another voter, and
  // kFailedPrecondition if another transfer is in progress or the target is returning.
  absl::Status TransferLeadership(ReplicaId target, MonotonicTime now);
  // Returns the recently active voter with the most complete log, or zero if there is none or this
  // replica is not the leader.
  [[nodiscard]] ReplicaId TransferCandidate() const;

  // Lets the leader send `follower` only `bytes` more bytes of entries, until the next call. A
  // driver uses it to limit what several groups send to one node. A single larger entry is sent
  // alone, unless `bytes` is 0. The default is unlimited, and other messages are unaffected.
  void AllowAppends(ReplicaId follower, size_t bytes);
  // Returns the inflight bytes of each follower, or nothing if this replica is not the leader. This
  // is the core's own count, so it also drops when appends are presumed lost.
  [[nodiscard]] std::vector<InflightAppends> UnderWay() const;

  [[nodiscard]] bool HasReady() const;
  // Returns the pending work. Other calls may follow before the Ready is persisted or applied.
  Ready TakeReady();
  // Reports that all Readys up to this token are durable.
  void OnPersisted(uint64_t persist_token, MonotonicTime now);
  void OnApplied(LogIndex index);

  // Compacts the log up to `index`, which the state machine must have applied durably. The core
  // never reads these entries again, so the driver may delete them at any time. Returns false if
  // there is nothing to compact, or the entry at `index` is unreadable.
  bool CompactTo(LogIndex index);
  // Installs a snapshot whose data the driver has fully received and verified. `leader` sent it in
  // `leader_term`. A late snapshot, or a deposed leader's, is valid too, because it covers only
  // committed entries. The replica acknowledges it to the leader once it is durable.
  SnapshotOutcome InstallSnapshot(const SnapshotMeta& snapshot, ReplicaId leader, Term leader_term,
                                  MonotonicTime now);
  // Reports the index at which a follower installed its snapshot, or nothing on failure. Call it
  // exactly once for each item of Ready::snapshots_wanted; it is ignored after a role change. After
  // a failure, the core asks again if the follower still needs a snapshot.
  void ReportSnapshot(ReplicaId follower, std::optional<LogIndex> installed, MonotonicTime now);

  // Drops the lease until a new heartbeat round is confirmed. Call it when the clock has missed
  // time. The driver must also withdraw any lease that it has published.
  void InvalidateLease();
  // Overrides RaftConfig::lease_enabled.
  void EnableLease(bool enabled);
  // While set, a leader waits four times as long for a majority before it steps down, and no
  // follower campaigns, since messages may lie unread in a queue. Leases stay as they are.
  void ExpectLateMessages(bool expected);
  // Sets the round trip to the farthest member. It lengthens only the pause after a split vote, and
  // the time for a transfer.
  void SetRoundTrip(Duration round_trip);
  // Returns the leader's lease. It is empty if leases are disabled, no entry of this term is
  // applied yet, the lease has expired, or the leader is quiet.
  [[nodiscard]] std::optional<Lease> CurrentLease(MonotonicTime now) const;
  // Cheap accessors for the hot path.
  [[nodiscard]] Role role() const;
  // Returns true if this replica's disk lags far behind a quorum of its followers, or did when it
  // last led (disk_lag.h).
  [[nodiscard]] bool DiskLagsBehind() const;
  [[nodiscard]] Term term() const;
  [[nodiscard]] ReplicaId leader() const;
  [[nodiscard]] bool returning() const;  // RaftStatus::returning
  [[nodiscard]] RaftStatus Status() const;
  // Returns RaftStatus::configuration without building the whole status.
  [[nodiscard]] const Configuration& configuration() const;

  // For invariant checkers and scenario tests only.
  [[nodiscard]] const RaftCore& core() const { return *core_; }

 private:
  std::unique_ptr<RaftCore> core_;
};

}  // namespace quorate::raft

#endif  // RAFT_RAFT_NODE_H_
