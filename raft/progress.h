#ifndef RAFT_PROGRESS_H_
#define RAFT_PROGRESS_H_

#include <cstdint>
#include <optional>

#include "raft/config.h"
#include "raft/inflights.h"
#include "raft/types.h"

namespace quorate::raft {

// The leader's view of one follower, which is in one of three states:
//   kProbe      The leader does not know where the logs diverge. It sends one append and waits for
//               the response, or for a heartbeat response in case that was lost.
//   kReplicate  The leader pipelines appends: `next` runs ahead, up to the inflight window.
//   kSnapshot   The follower needs compacted entries. It gets no appends until the driver has
//               delivered a snapshot.
// Invariant: match < next. Owned by Replication; same thread.
class Progress {
 public:
  enum class State : uint8_t { kProbe, kReplicate, kSnapshot };

  Progress(const RaftConfig& config, LogIndex next, MonotonicTime now)
      : next_(next),
        inflights_(config.inflight_messages_max, config.inflight_bytes_max),
        last_heard_(now) {}

  [[nodiscard]] State state() const { return state_; }
  // The follower's durable log matches the leader's up to this index.
  [[nodiscard]] LogIndex match() const { return match_; }
  // The next entry to send.
  [[nodiscard]] LogIndex next() const { return next_; }
  [[nodiscard]] const Inflights& inflights() const { return inflights_; }
  // The highest commit index that was sent; it may have got lost.
  [[nodiscard]] LogIndex commit_sent() const { return commit_sent_; }
  // The newest heartbeat round that the follower has acknowledged.
  [[nodiscard]] uint64_t confirmed_round() const { return confirmed_round_; }
  [[nodiscard]] MonotonicTime last_heard() const { return last_heard_; }
  // The follower's power-loss state (lives.h). While it is returning, its match index does not
  // count towards commits. That ends when its commit index reaches cure_index.
  [[nodiscard]] uint64_t life() const { return life_; }
  [[nodiscard]] bool returning() const { return !cure_index_.IsZero(); }
  [[nodiscard]] LogIndex cure_index() const { return cure_index_; }
  // The leader cannot read the entries that the follower needs next, so it sends none.
  [[nodiscard]] bool log_unavailable() const { return log_unavailable_; }
  // The bytes left of RaftNode::AllowAppends, and whether that limit blocked the last append.
  [[nodiscard]] size_t allowance() const { return allowance_; }
  [[nodiscard]] bool held_back() const { return held_back_; }
  void Allow(size_t bytes) { allowance_ = bytes; }
  void HoldBack(bool held_back) { held_back_ = held_back; }

  [[nodiscard]] bool CanSend() const {
    if (state_ == State::kSnapshot) {
      return false;
    }
    return state_ == State::kProbe ? !waiting_ : !inflights_.Full();
  }
  // Records a sent append. `last` is its last index, or its previous index if it was empty.
  void Sent(LogIndex last, size_t bytes, LogIndex commit);
  void MarkLogUnavailable();

  // Records a response of the current term.
  void Heard(uint64_t round, MonotonicTime now);
  // Records an accepted append. A late response never lowers match() or next().
  void Accepted(LogIndex match);
  // Returns false if the rejection is a late response to an earlier append, sent in `round`.
  [[nodiscard]] bool IsCurrentRejection(LogIndex rejected, uint64_t round) const;
  // Makes rejections of the appends that were sent before `round` count as late.
  void StartOverIn(uint64_t round) { started_over_in_ = round; }
  // Starts probing at `next`, or just after match() if that is higher.
  void Rejected(LogIndex next);
  // The newest round in which the follower quiesced, or zero if it has woken since.
  [[nodiscard]] uint64_t quiet_round() const { return quiet_round_; }
  void SetQuietRound(uint64_t round) { quiet_round_ = round; }
  // Probes at `first`, the start of the log, after compaction has passed next().
  void SkipTo(LogIndex first);
  // Enters kSnapshot after that probe was rejected.
  void AwaitSnapshot(LogIndex first);
  // Records the driver's report: the index of the installed snapshot, or nothing on failure. It is
  // ignored if a response from the follower has already ended kSnapshot.
  void SnapshotEnded(std::optional<LogIndex> installed);
  // Discards what the follower acknowledged before a power loss. `cure_index` is zero if the
  // follower is already cured.
  void BeginLife(uint64_t life, LogIndex cure_index);
  void Cured() { cure_index_ = LogIndex(); }
  // Treats the inflight appends as lost after a long silence. The follower gets no more entries
  // until it answers a heartbeat.
  void FellSilent();
  // Allows another probe after a heartbeat response, in case the last one was lost.
  void ResumeProbing() { waiting_ = false; }

 private:
  State state_ = State::kProbe;
  LogIndex match_;
  LogIndex next_;
  Inflights inflights_;
  bool waiting_ = false;  // kProbe only
  bool log_unavailable_ = false;
  size_t allowance_ = SIZE_MAX;
  bool held_back_ = false;
  LogIndex wanted_first_;  // kSnapshot only
  LogIndex commit_sent_;
  uint64_t confirmed_round_ = 0;
  uint64_t quiet_round_ = 0;
  uint64_t started_over_in_ = 0;
  MonotonicTime last_heard_;
  uint64_t life_ = 0;
  LogIndex cure_index_;  // zero: not returning
};

}  // namespace quorate::raft

#endif  // RAFT_PROGRESS_H_
