// Checks that hold over all replicas of one group at every moment (Raft paper, Figure 3, and what
// this implementation promises on top). For tests: run after each step.
#ifndef RAFT_TESTING_INVARIANTS_H_
#define RAFT_TESTING_INVARIANTS_H_

#include <cstdint>
#include <iterator>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "raft/config.h"
#include "raft/log_storage.h"
#include "raft/message.h"
#include "raft/raft_node.h"
#include "raft/types.h"

namespace quorate::raft {

// One replica as it is now. `disk` holds what would survive a crash, also while `node` is null
// (down): then it answers InitialHardState for now. Null: nobody can look into it, and it is judged
// by what was durable when it was seen last.
struct ReplicaView {
  ReplicaId id;
  const RaftNode* node = nullptr;
  const LogStorage* disk = nullptr;
  // Its own clock, where clocks differ; else Check's.
  std::optional<MonotonicTime> now = std::nullopt;
  // False: exactly as it was at the last Check, but for what it has applied.
  bool changed = true;
  // What its state machine has applied, reported or not. Zero: not known.
  LogIndex applied = {};
};

// Remembers the whole history, so that it catches what two moments contradict. Each violation is a
// line "name: what was seen". Checked:
//   election_safety      at most one leader a term, ever
//   log_matching         equal (index, term), equal entry and equal predecessor
//   leader_append_only   a leader never cuts its own log
//   leader_completeness  a leader's log holds all that earlier terms committed
//   commit_agreement     one entry an index is committed, for ever
//   quorum_log           what is committed is on the disks of a majority of the newest committed
//                        configuration, those of replicas that are down included; who is returning
//                        may lack it
//   returning_helps_none who is returning leads nothing, and gives no vote
//   one_change           no log holds two uncommitted changes of membership, but for one that the
//                        group's only voter took back
//   config_from_log      the membership in force is what log and snapshot prescribe
//   state_machine_safety all replicas apply the same entries in the same order, without gaps save
//                        by a snapshot of what was committed
//   durable_promise      no message claims a term, vote, match or cure that its sender's disk lacks
//   vote_implies_up_to_date  who grants a vote has no entry of an earlier term that is newer than
//                        the end of the log which the candidate claimed
//   bounded              what is under way to a follower stays within the window
//   term_monotonic       term, and vote within a term, never go back, across restarts either
//   quiet_caught_up      who is quiet with a quiet leader has exactly its log, all of it committed
//   lease_exclusion      while a lease holds, no leader of a later term exists
//   lease_shows_newest   while a lease holds, no replica has applied what its holder has not
// Owned by a test fixture; one thread.
class Invariants {
 public:
  // `configuration`: the group's first one.
  // `states_are_hashed`: whoever applies a committed entry is held to what it said by a hash, so
  // that it is compared once only.
  explicit Invariants(Configuration configuration, bool states_are_hashed = false)
      : states_are_hashed_(states_are_hashed),
        committed_configurations_{{LogIndex(), std::move(configuration)}} {}

  // The whole group, after any step.
  void Check(const std::vector<ReplicaView>& replicas, MonotonicTime now);
  // Part of Check: enough after a step in which replicas only applied something.
  void CheckLeases(const std::vector<ReplicaView>& replicas, MonotonicTime now);
  // `message` leaves its sender, whose disk this is; `durable` is what of its hard state outlives a
  // loss of power.
  void OnSend(const Message& message, const LogStorage& disk, const HardState& durable);
  // `sender` sends in the middle of a step, and may be gone before the next Check. A change of
  // membership that it sends may rest on a commit of this step, which nobody else was told of.
  void OnSendWithinStep(const ReplicaView& sender);
  // `entry` is applied by `replica`.
  void OnApply(ReplicaId replica, const Entry& entry);
  // A snapshot takes the place of `replica`'s state.
  void OnInstall(ReplicaId replica, const SnapshotMeta& snapshot);
  // `replica` starts (again) with a state machine that holds what was applied up to `applied`.
  void OnStart(ReplicaId replica, LogIndex applied);
  // After OnStart: its disk has lost what it had promised, and a test that lets this happen to a
  // minority only says so. What was committed until now need not be there any more.
  void OnLoss(ReplicaId replica) { lost_[replica] = LastCommitted(); }

  [[nodiscard]] const std::vector<std::string>& violations() const { return violations_; }
  // The highest index that was ever committed.
  [[nodiscard]] LogIndex LastCommitted() const {
    return committed_.empty() ? LogIndex() : committed_.rbegin()->first;
  }
  // Null: not committed, or never seen in a log.
  [[nodiscard]] const Entry* CommittedEntry(LogIndex index) const;

 private:
  // What was last seen of one running replica.
  struct Seen {
    std::vector<Term> terms;  // terms[i] is that of entry first + i
    LogIndex first{1};
    LogIndex commit;
    LogIndex applied;
    Term leads;  // zero: no leader
    Term term;
    ReplicaId voted_for;
    // What a crash would leave: up to `compacted` in the state, then in the log.
    LogIndex compacted;
    LogIndex persisted;
    // Up to here its log was a leader's, of this term, durably: it may say so and be gone before
    // anybody looks again.
    LogIndex acknowledged;
    Term acknowledged_in;
    bool returning = false;
  };
  struct KnownEntry {
    Term previous_term;
    Entry entry;
  };
  struct Committed {
    Term entry_term;
    Term seen_in_term;  // of the replica that was first seen to count it as committed
  };

  void Fail(std::string text);
  void CheckReplica(const ReplicaView& replica);
  void CheckTermAndVote(const ReplicaView& replica, Seen* seen);
  void CheckLog(const ReplicaView& replica, Seen* seen);
  void CheckEntry(const ReplicaView& replica, LogIndex index);
  void CheckCommit(const ReplicaView& replica, Seen* seen);
  void NoteCommitted(LogIndex index, Term term);
  // As of a committed index.
  [[nodiscard]] const Configuration& CommittedConfiguration(LogIndex index) const {
    return std::prev(committed_configurations_.upper_bound(index))->second;
  }
  void CheckMembership(const ReplicaView& replica);
  void CheckLeaderHolds(const ReplicaView& leader, LogIndex index, const Committed& committed);
  void CheckLeader(const ReplicaView& replica, Seen* seen);
  void CheckQuorumLog(const std::vector<ReplicaView>& replicas);
  // Whether the voter has this committed entry on its disk, or elects nobody without it.
  [[nodiscard]] bool Holds(const std::vector<ReplicaView>& replicas, ReplicaId voter,
                           LogIndex index, Term term) const;
  void CheckBounds(const ReplicaView& leader);
  void CheckVote(const Message& vote, const LogStorage& disk);
  void CheckQuiet(const std::vector<ReplicaView>& replicas);
  void CheckLease(const ReplicaView& holder, const ReplicaView& other);

  bool states_are_hashed_;
  // By the index of the entry; zero: the first one.
  std::map<LogIndex, Configuration> committed_configurations_;
  std::vector<std::string> violations_;
  std::map<ReplicaId, Seen> seen_;
  std::map<Term, ReplicaId> leaders_;
  std::map<std::pair<LogIndex, Term>, KnownEntry> entries_;
  std::map<LogIndex, Committed> committed_;
  std::map<ReplicaId, LogIndex> lost_;
  // The last committed entry that was found on a quorum's disks; zero: to be looked for.
  LogIndex quorum_seen_;
  // The end of its log that a candidate claimed, by term and candidate.
  std::map<std::pair<Term, ReplicaId>, VoteRequest> candidates_;
  size_t entry_bytes_max_ = 0;  // of those seen
};

}  // namespace quorate::raft

#endif  // RAFT_TESTING_INVARIANTS_H_
