// When a group has nothing to do, and what wakes it (quiescence.h).
#include "raft/quorum.h"
#include "raft/raft_core.h"

namespace quorate::raft {

// All that is in the log is durable, committed and applied here.
bool RaftCore::IsLogIdle() const {
  const LogIndex last = log_.last_index();
  return log_error_.ok() && disk_.idle() && disk_.persisted() == last && log_.commit() == last &&
         applies_.applied() == last;
}

// A silent member keeps the group awake, because it could not catch up without heartbeats.
bool RaftCore::IsGroupIdle() const {
  return quiescence_.IsDue(clock_.now()) && role_state_.leads() && CommittedInOwnTerm() &&
         IsLogIdle() && !transfer_.IsInProgress() && reads_.size() == 0 &&
         configuration().outgoing.empty() && IsVoter(configuration(), config_.self) &&
         replication_.IsIdle(log_.last_index(), AliveSince());
}

void RaftCore::MaybeGoQuiet() {
  if (!quiescence_.IsOffered() || !IsGroupIdle()) {
    return;
  }
  if (!quiescence_.Agreed(replication_.QuietRound())) {
    return;
  }
  // This covers open rounds too. Nobody checks the clock for a quiet leader, so a late response
  // could give it a lease that began before a pause of the machine.
  rounds_.InvalidateLease();
  next_.SetRoleChanged();  // the driver withdraws the lease
}

bool RaftCore::FollowIntoQuiet(const HeartbeatRequest& request) {
  return quiescence_.Follow(request.quiet && request.commit == log_.last_index() && IsLogIdle());
}

void RaftCore::MarkActive() {
  if (!quiescence_.MarkActive(clock_.now())) {
    return;
  }
  if (!role_state_.leads()) {
    election_.RestartTimer(clock_);
    return;
  }
  // Nobody was expected to answer meanwhile. The next tick sends a heartbeat.
  replication_.MarkAllHeard(clock_.for_waits());
}

void RaftCore::WakeOnMessage(const Message& message) {
  const auto* request = std::get_if<HeartbeatRequest>(&message.body);
  const auto* response = std::get_if<HeartbeatResponse>(&message.body);
  const bool agrees =
      message.term == role_state_.term() &&
      ((request != nullptr && request->quiet) || (response != nullptr && response->quiet));
  if (agrees) {
    return;
  }
  if (message.from == role_state_.leader() && message.term == role_state_.term()) {
    return MarkActive();
  }
  Wake(clock_.now());
}

// A woken follower withholds votes for one election timeout while it waits for its leader, so that
// one follower's restart cannot depose a leader. It wakes the other followers too. If the leader is
// gone, their timers then all start now, and the first to campaign finds a majority. The driver can
// shorten the wait with SuspectLeader.
void RaftCore::Wake(MonotonicTime now) {
  clock_.Advance(now);
  const bool asks = quiet() && !role_state_.leads();
  MarkActive();
  if (!asks) {
    return;
  }
  election_.AwaitLeader(clock_);
  AskForLeader();
}

void RaftCore::AskForLeader() {
  for (ReplicaId member : Members(configuration())) {
    if (member != config_.self) {
      Send(member, HeartbeatResponse{});
    }
  }
}

void RaftCore::SuspectLeader(MonotonicTime now) {
  clock_.Advance(now);
  if (role_state_.leads() || !(quiet() || election_.awaits_leader())) {
    return;
  }
  MarkActive();
  // Three quarters of the usual spread: the silence that was waited for is longer than a time-out.
  election_.RestartShortly(clock_, config_.heartbeat_interval,
                           (config_.election_timeout_max - config_.election_timeout_min) * 3 / 4);
  Send(role_state_.leader(), HeartbeatResponse{});  // in case the leader is alive
}

}  // namespace quorate::raft
