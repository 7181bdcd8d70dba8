#include "raft/testing/invariants.h"

#include <algorithm>
#include <utility>

#include "fmt/format.h"
#include "raft/configuration.h"
#include "raft/lives.h"
#include "raft/quorum.h"
#include "raft/raft_core.h"

namespace quorate::raft {
namespace {

bool SameContent(const Entry& a, const Entry& b) {
  if (a.kind != b.kind || (a.payload == nullptr) != (b.payload == nullptr)) {
    return false;
  }
  return a.payload == b.payload || *a.payload == *b.payload;
}

const RaftLog& LogOf(const ReplicaView& replica) { return replica.node->core().log(); }

// A group's only voter that takes its vote back leads at once, and tells nobody before its disk
// knows the term. Until then a crash undoes it, as if it had never been.
bool IsUntold(const ReplicaView& replica) {
  return replica.node->role() == Role::kLeader &&
         replica.node->core().disk().durable().term < replica.node->term();
}

// One is a change under way. The other takes it back, as only a group's only voter may.
size_t UncommittedChangesMax(const RaftCore& core) {
  return IsSoleVoter(core.configuration(), core.config().self) ? 2 : 1;
}

}  // namespace

void Invariants::Fail(std::string text) { violations_.push_back(std::move(text)); }

void Invariants::Check(const std::vector<ReplicaView>& replicas, MonotonicTime now) {
  for (const ReplicaView& replica : replicas) {
    if (replica.node != nullptr && replica.changed && !IsUntold(replica)) {
      CheckReplica(replica);
    }
  }
  // After all logs and commits are known: a later leader lacks something only now committed.
  for (const ReplicaView& replica : replicas) {
    if (replica.node != nullptr && !IsUntold(replica)) {
      CheckLeader(replica, &seen_[replica.id]);
    }
  }
  CheckQuorumLog(replicas);
  CheckQuiet(replicas);
  CheckLeases(replicas, now);
}

void Invariants::CheckReplica(const ReplicaView& replica) {
  Seen& seen = seen_[replica.id];
  CheckTermAndVote(replica, &seen);
  CheckLog(replica, &seen);
  CheckCommit(replica, &seen);
  CheckMembership(replica);
  seen.compacted = LogOf(replica).compacted_index();
  seen.persisted = replica.node->core().disk().persisted();
  seen.returning = replica.node->core().IsReturning();
}

void Invariants::CheckTermAndVote(const ReplicaView& replica, Seen* seen) {
  const RaftCore& core = replica.node->core();
  const uint64_t id = replica.id.value();
  if (core.role_state().term() < seen->term) {
    Fail(fmt::format("term_monotonic: {} went from term {} to {}", id, seen->term.value(),
                     core.role_state().term().value()));
  }
  if (core.role_state().term() == seen->term && !seen->voted_for.IsZero() &&
      core.role_state().voted_for() != seen->voted_for) {
    Fail(fmt::format("term_monotonic: {} changed its vote in term {}", id,
                     core.role_state().term().value()));
  }
  seen->term = core.role_state().term();
  seen->voted_for = core.role_state().voted_for();
}

// By induction over all entries ever seen: where two logs hold the same (index, term), their
// entries and their predecessors' terms are equal, so the whole prefixes are. From the end down to
// the first entry that is still as last seen, below which nothing can differ without a cut.
void Invariants::CheckLog(const ReplicaView& replica, Seen* seen) {
  const RaftLog& log = LogOf(replica);
  const LogIndex last = log.last_index();
  const auto known = [&](LogIndex index) -> Term {
    const uint64_t offset = index.value() - seen->first.value();
    return index >= seen->first && offset < seen->terms.size() ? seen->terms[offset] : Term();
  };
  const LogIndex seen_last(seen->first.value() + seen->terms.size() - 1);
  LogIndex same = last;
  std::vector<Term> fresh;
  while (same > log.compacted_index()) {
    const absl::StatusOr<Term> term = log.TermAt(same);
    if (!term.ok() || (known(same) == *term && !known(same).IsZero())) {
      break;
    }
    fresh.push_back(*term);
    same = same.Previous();
  }
  if (seen->leads == replica.node->term() && replica.node->role() == Role::kLeader &&
      same < seen_last) {
    Fail(fmt::format("leader_append_only: leader {} of term {} cut its log after {}",
                     replica.id.value(), seen->leads.value(), same.value()));
  }
  if (same < seen->first) {
    seen->first = same.Next();
    seen->terms.clear();
  } else {
    seen->terms.resize(same.value() - seen->first.value() + 1);
  }
  seen->terms.insert(seen->terms.end(), fresh.rbegin(), fresh.rend());
  for (LogIndex index = same.Next(); index <= last; index = index.Next()) {
    CheckEntry(replica, index);
  }
}

void Invariants::CheckEntry(const ReplicaView& replica, LogIndex index) {
  const RaftLog& log = LogOf(replica);
  const absl::StatusOr<Term> previous = log.TermAt(index.Previous());
  if (states_are_hashed_ && index <= LastCommitted() && previous.ok()) {
    // Of a replica that has started anew: thousands, which would have to be read from its disk.
    const auto known = entries_.find({index, log.TermAt(index).value_or(Term())});
    if (known != entries_.end() && known->second.previous_term == *previous) {
      return;
    }
  }
  const absl::StatusOr<std::vector<Entry>> found = log.Entries(index, index, 0);
  if (!previous.ok() || !found.ok()) {
    return;
  }
  const Entry& entry = found->front();
  entry_bytes_max_ = std::max(entry_bytes_max_, entry.ByteSize());
  const auto [known, inserted] =
      entries_.try_emplace({index, entry.term}, KnownEntry{*previous, entry});
  if (inserted) {
    return;
  }
  if (known->second.previous_term != *previous || !SameContent(known->second.entry, entry)) {
    Fail(fmt::format("log_matching: entry {} of term {} differs at {}", index.value(),
                     entry.term.value(), replica.id.value()));
  }
}

void Invariants::CheckCommit(const ReplicaView& replica, Seen* seen) {
  const RaftLog& log = LogOf(replica);
  if (log.commit() < seen->commit) {
    Fail(fmt::format("commit_agreement: commit of {} fell", replica.id.value()));
  }
  for (LogIndex index = seen->commit.Next(); index <= log.commit(); index = index.Next()) {
    const absl::StatusOr<Term> term = log.TermAt(index);
    if (!term.ok()) {
      continue;
    }
    const auto [known, inserted] =
        committed_.try_emplace(index, Committed{*term, replica.node->term()});
    if (inserted) {
      NoteCommitted(index, *term);
    }
    if (!inserted && known->second.entry_term != *term) {
      Fail(fmt::format("commit_agreement: {} committed term {} at {}, others term {}",
                       replica.id.value(), term->value(), index.value(),
                       known->second.entry_term.value()));
    }
  }
  seen->commit = log.commit();
}

const Entry* Invariants::CommittedEntry(LogIndex index) const {
  const auto committed = committed_.find(index);
  if (committed == committed_.end()) {
    return nullptr;
  }
  const auto known = entries_.find({index, committed->second.entry_term});
  return known == entries_.end() ? nullptr : &known->second.entry;
}

void Invariants::NoteCommitted(LogIndex index, Term term) {
  const auto known = entries_.find({index, term});
  if (known == entries_.end() || known->second.entry.kind != EntryKind::kConfig) {
    return;
  }
  const auto configuration = DecodeConfiguration(*known->second.entry.payload);
  if (!configuration.ok()) {
    return Fail(fmt::format("one_change: entry {} is no configuration", index.value()));
  }
  committed_configurations_[index] = *configuration;
}

// In force is what the log's last configuration entry says. At most one is uncommitted; of those
// that are committed a follower may not have been told yet.
void Invariants::CheckMembership(const ReplicaView& replica) {
  const RaftCore& core = replica.node->core();
  const LogIndex in_force = core.configurations().latest_index();
  size_t not_known = 0;  // here, to be committed
  size_t uncommitted = 0;
  for (LogIndex index = LogOf(replica).last_index(); index > LogOf(replica).commit();
       index = index.Previous()) {
    const absl::StatusOr<Term> term = LogOf(replica).TermAt(index);
    if (!term.ok()) {
      return;
    }
    const auto known = entries_.find({index, *term});
    if (known == entries_.end() || known->second.entry.kind != EntryKind::kConfig) {
      continue;
    }
    const Entry* const committed = CommittedEntry(index);
    if (committed == nullptr || committed->term != *term) {
      ++uncommitted;
    }
    if (++not_known == 1 && index != in_force) {
      Fail(fmt::format(
          "one_change: {} goes by the configuration of {}, its log ends with that of {}",
          replica.id.value(), in_force.value(), index.value()));
    }
  }
  const LogIndex commit = LogOf(replica).commit();
  if (not_known == 0 && !core.configuration().voters.empty() &&
      core.configuration() != CommittedConfiguration(commit)) {
    Fail(fmt::format("config_from_log: {} goes by another membership than what is committed at {}",
                     replica.id.value(), commit.value()));
  }
  if (uncommitted > UncommittedChangesMax(core)) {
    Fail(fmt::format("one_change: {} holds {} uncommitted changes of membership",
                     replica.id.value(), uncommitted));
  }
}

void Invariants::CheckLeaderHolds(const ReplicaView& leader, LogIndex index,
                                  const Committed& committed) {
  // A leader of an older term that does not know of its end yet may well lack it.
  if (committed.seen_in_term > leader.node->term()) {
    return;
  }
  if (index <= LogOf(leader).compacted_index()) {
    return;
  }
  if (LogOf(leader).Matches(index, committed.entry_term)) {
    return;
  }
  Fail(fmt::format("leader_completeness: leader {} of term {} lacks entry {} of term {}",
                   leader.id.value(), leader.node->term().value(), index.value(),
                   committed.entry_term.value()));
}

void Invariants::CheckLeader(const ReplicaView& replica, Seen* seen) {
  if (replica.node->role() != Role::kLeader) {
    seen->leads = Term();
    return;
  }
  if (replica.node->core().IsReturning()) {
    Fail(fmt::format("returning_helps_none: {} leads", replica.id.value()));
  }
  const Term term = replica.node->term();
  const auto [leader, inserted] = leaders_.try_emplace(term, replica.id);
  if (leader->second != replica.id) {
    Fail(fmt::format("election_safety: {} and {} lead term {}", leader->second.value(),
                     replica.id.value(), term.value()));
  }
  if (seen->leads != term) {
    // What it counts as committed itself is known to agree.
    for (auto next = committed_.upper_bound(seen->commit); next != committed_.end(); ++next) {
      CheckLeaderHolds(replica, next->first, next->second);
    }
  } else if (!committed_.empty()) {
    // What was committed since then: the last entry stands for all, by log matching.
    CheckLeaderHolds(replica, committed_.rbegin()->first, committed_.rbegin()->second);
  }
  seen->leads = term;
  CheckBounds(replica);
}

// One entry always fits, however large.
void Invariants::CheckBounds(const ReplicaView& leader) {
  const RaftCore& core = leader.node->core();
  for (const auto& [follower, progress] : core.replication().followers()) {
    const Inflights& window = progress.inflights();
    if (window.messages() <= core.config().inflight_messages_max &&
        window.bytes() <= core.config().inflight_bytes_max + entry_bytes_max_) {
      continue;
    }
    Fail(fmt::format("bounded: {} has {} messages of {} bytes under way to {}", leader.id.value(),
                     window.messages(), window.bytes(), follower.value()));
  }
}

void Invariants::CheckQuorumLog(const std::vector<ReplicaView>& replicas) {
  if (committed_.empty()) {
    return;
  }
  const LogIndex index = committed_.rbegin()->first;
  const Term term = committed_.rbegin()->second.entry_term;
  // Disks lose nothing but in a crash, which OnStart tells of.
  if (std::exchange(quorum_seen_, index) == index) {
    return;
  }
  // Not of a joint configuration's outgoing half: once the entry that leaves it is in the log of a
  // leader, entries before that one commit without it.
  const Configuration incoming{
      .voters = CommittedConfiguration(index).voters, .outgoing = {}, .learners = {}};
  const uint64_t held = ReachedByQuorum(incoming, [&](ReplicaId voter) -> uint64_t {
    return Holds(replicas, voter, index, term) ? 1 : 0;
  });
  if (held == 0) {
    Fail(fmt::format("quorum_log: committed entry {} of term {} is on no majority's disks",
                     index.value(), term.value()));
  }
}

bool Invariants::Holds(const std::vector<ReplicaView>& replicas, ReplicaId voter, LogIndex index,
                       Term term) const {
  if (const auto lost = lost_.find(voter); lost != lost_.end() && index <= lost->second) {
    return true;
  }
  const auto view = std::find_if(replicas.begin(), replicas.end(),
                                 [&](const ReplicaView& replica) { return replica.id == voter; });
  if (view != replicas.end() && view->disk != nullptr) {
    const HardState state = view->node != nullptr ? view->node->core().disk().durable()
                                                  : view->disk->InitialHardState();
    // Who is returning elects nobody.
    if (IsReturning(state) || index <= view->disk->CompactedIndex()) {
      return true;
    }
    const absl::StatusOr<Term> stored = view->disk->TermAt(index);
    return stored.ok() && *stored == term;
  }
  const auto found = seen_.find(voter);
  if (found == seen_.end()) {
    return false;
  }
  const Seen& seen = found->second;
  if (seen.returning || index <= seen.compacted || index < seen.first) {
    return true;
  }
  if (index <= seen.acknowledged && term <= seen.acknowledged_in) {
    return true;
  }
  const uint64_t offset = index.value() - seen.first.value();
  return index <= seen.persisted && offset < seen.terms.size() && seen.terms[offset] == term;
}

void Invariants::CheckQuiet(const std::vector<ReplicaView>& replicas) {
  for (const ReplicaView& leader : replicas) {
    if (leader.node == nullptr || leader.node->role() != Role::kLeader) {
      continue;
    }
    if (!leader.node->quiet()) {
      continue;
    }
    const LogIndex last = LogOf(leader).last_index();
    for (const ReplicaView& replica : replicas) {
      if (replica.node == nullptr || !replica.node->quiet()) {
        continue;
      }
      if (replica.node->term() != leader.node->term()) {
        continue;
      }
      // Who was removed, and does not know it, is told by the driver's watch.
      if (!IsMember(leader.node->core().configuration(), replica.id)) {
        continue;
      }
      if (LogOf(replica).last_index() == last && LogOf(replica).commit() == last) {
        continue;
      }
      Fail(fmt::format("quiet_caught_up: {} is quiet with {} of {} entries, {} committed",
                       replica.id.value(), LogOf(replica).last_index().value(), last.value(),
                       LogOf(replica).commit().value()));
    }
  }
}

void Invariants::CheckLeases(const std::vector<ReplicaView>& replicas, MonotonicTime now) {
  for (const ReplicaView& holder : replicas) {
    if (holder.node == nullptr || holder.node->role() != Role::kLeader) {
      continue;
    }
    if (!holder.node->CurrentLease(holder.now.value_or(now))) {
      continue;
    }
    for (const ReplicaView& other : replicas) {
      if (other.node != nullptr) {
        CheckLease(holder, other);
      }
    }
  }
}

void Invariants::CheckLease(const ReplicaView& holder, const ReplicaView& other) {
  if (other.applied > holder.applied) {
    Fail(fmt::format("lease_shows_newest: {} has applied {}, {} with a lease of term {} only {}",
                     other.id.value(), other.applied.value(), holder.id.value(),
                     holder.node->term().value(), holder.applied.value()));
  }
  if (other.node->role() == Role::kLeader && other.node->term() > holder.node->term()) {
    Fail(fmt::format("lease_exclusion: {} leads term {} while {} holds a lease of term {}",
                     other.id.value(), other.node->term().value(), holder.id.value(),
                     holder.node->term().value()));
  }
}

void Invariants::OnSend(const Message& message, const LogStorage& disk, const HardState& durable) {
  if (message.life != durable.life || message.cured > durable.cured) {
    Fail(fmt::format("durable_promise: {} is cured of life {} of {}, its disk of life {} of {}",
                     message.from.value(), message.cured, message.life, durable.cured,
                     durable.life));
  }
  const bool pre_vote = std::holds_alternative<PreVoteRequest>(message.body) ||
                        std::holds_alternative<PreVoteResponse>(message.body);
  if (!pre_vote && message.term > durable.term) {
    Fail(fmt::format("durable_promise: {} speaks of term {}, its disk of {}", message.from.value(),
                     message.term.value(), durable.term.value()));
  }
  if (const auto* asked = std::get_if<VoteRequest>(&message.body)) {
    candidates_[{message.term, message.from}] = *asked;
  }
  // Older claims were true when they were made; a later term has overtaken them.
  if (message.term != durable.term) {
    return;
  }
  const auto* vote = std::get_if<VoteResponse>(&message.body);
  if (vote != nullptr && vote->granted && durable.voted_for != message.to) {
    Fail(fmt::format("durable_promise: {} grants a vote in term {} that its disk does not hold",
                     message.from.value(), message.term.value()));
  }
  if (vote != nullptr && vote->granted && IsReturning(durable)) {
    Fail(fmt::format("returning_helps_none: {} votes", message.from.value()));
  }
  if (vote != nullptr && vote->granted) {
    CheckVote(message, disk);
  }
  const auto* append = std::get_if<AppendResponse>(&message.body);
  // A slow disk may have written the entries together with a later leader's, which replace them.
  // The acknowledgement is then as if the network had delayed it.
  if (append != nullptr && append->accepted && append->match_index > disk.LastIndex() &&
      disk.TermAt(disk.LastIndex()).value_or(Term()) <= message.term) {
    Fail(fmt::format("durable_promise: {} acknowledges {}, its disk ends at {}",
                     message.from.value(), append->match_index.value(), disk.LastIndex().value()));
  }
  if (append != nullptr && append->accepted) {
    Seen& seen = seen_[message.from];
    if (std::exchange(seen.acknowledged_in, message.term) != message.term) {
      seen.acknowledged = {};
    }
    seen.acknowledged = std::max(seen.acknowledged, append->match_index);
  }
}

void Invariants::OnSendWithinStep(const ReplicaView& sender) {
  const LogIndex commit = LogOf(sender).commit();
  if (commit > LastCommitted() && sender.node->core().configurations().latest_index() > commit &&
      !IsUntold(sender)) {
    CheckReplica(sender);
  }
}

// A vote may leave long after it was given, when a slow disk wrote it together with what came
// later: then the voter's log may hold what the candidate, who leads by now, has written in that
// term, and what leaders of later terms have.
void Invariants::CheckVote(const Message& vote, const LogStorage& disk) {
  const auto asked = candidates_.find({vote.term, vote.to});
  if (asked == candidates_.end()) {
    return;
  }
  LogIndex last = disk.LastIndex();
  Term term = disk.TermAt(last).value_or(Term());
  while (term >= vote.term && last > disk.CompactedIndex()) {
    last = last.Previous();
    term = disk.TermAt(last).value_or(Term());
  }
  const VoteRequest& claimed = asked->second;
  if (term >= vote.term || claimed.last_term > term ||
      (claimed.last_term == term && claimed.last_index >= last)) {
    return;
  }
  Fail(fmt::format(
      "vote_implies_up_to_date: {} with entry {} of term {} votes for {}, whose log ends with {} "
      "of term {}",
      vote.from.value(), last.value(), term.value(), vote.to.value(), claimed.last_index.value(),
      claimed.last_term.value()));
}

void Invariants::OnApply(ReplicaId replica, const Entry& entry) {
  Seen& seen = seen_[replica];
  if (entry.index != seen.applied.Next()) {
    Fail(fmt::format("state_machine_safety: {} applied {} after {}", replica.value(),
                     entry.index.value(), seen.applied.value()));
  }
  seen.applied = entry.index;
  const auto committed = committed_.find(entry.index);
  if (committed != committed_.end() && committed->second.entry_term == entry.term) {
    return;
  }
  Fail(fmt::format("state_machine_safety: {} applied entry {} of term {}, not committed",
                   replica.value(), entry.index.value(), entry.term.value()));
}

void Invariants::OnInstall(ReplicaId replica, const SnapshotMeta& snapshot) {
  const auto committed = committed_.find(snapshot.index);
  if (committed == committed_.end() || committed->second.entry_term != snapshot.term) {
    Fail(fmt::format("state_machine_safety: {} installs entry {} of term {}, not committed",
                     replica.value(), snapshot.index.value(), snapshot.term.value()));
  } else if (snapshot.configuration != CommittedConfiguration(snapshot.index)) {
    Fail(fmt::format("config_from_log: {} installs entry {} with a membership of another day",
                     replica.value(), snapshot.index.value()));
  }
  Seen& seen = seen_[replica];
  if (snapshot.index < seen.applied) {
    Fail(fmt::format("state_machine_safety: {} goes back from {} to a snapshot of {}",
                     replica.value(), seen.applied.value(), snapshot.index.value()));
  }
  seen.applied = snapshot.index;
}

void Invariants::OnStart(ReplicaId replica, LogIndex applied) {
  Seen& seen = seen_[replica];
  seen.terms.clear();
  seen.first = LogIndex(1);
  seen.commit = LogIndex();
  seen.applied = applied;
  seen.leads = Term();
  // Term and vote go by the disk now: what was never durable was never claimed.
  seen.term = Term();
  seen.voted_for = ReplicaId();
  seen.compacted = LogIndex();
  seen.persisted = LogIndex();
  seen.acknowledged = LogIndex();
  seen.returning = false;
  quorum_seen_ = LogIndex();
}

}  // namespace quorate::raft
