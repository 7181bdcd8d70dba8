// Elections: Raft paper, sections 5.2 and 5.4.1; pre-vote: thesis, section 9.6.
#include "raft/handlers.h"
#include "raft/quorum.h"
#include "raft/raft_core.h"

namespace quorate::raft {
namespace {

// In heartbeat intervals. Those exceed a round trip, so one candidate usually gets far enough
// ahead.
constexpr int kSplitVoteBackoffHeartbeats = 3;

// Could this replica vote for `candidate` in `term`, logs aside?
bool IsVoteFree(const RaftCore& core, ReplicaId candidate, Term term) {
  return !core.IsReturning() && core.role_state().IsVoteFree(candidate, term);
}

}  // namespace

// Changes nothing here. Denied while a leader is being protected: the pre-candidate then does not
// raise its term, so a replica with one bad link cannot depose a leader that others hear well.
void OnPreVoteRequest(RaftCore& core, const Message& message) {
  const auto& request = std::get<PreVoteRequest>(message.body);
  const bool granted = !core.MustProtectLeader() && IsVoteFree(core, message.from, message.term) &&
                       core.log().IsUpToDate(request.last_index, request.last_term);
  if (granted) {
    core.election().GiveWay(core.clock(), core.disk().latency());
  }
  // A grant echoes the requested term. A denial carries ours, which the sender may not know.
  core.Send(message.from, granted ? message.term : core.role_state().term(),
            PreVoteResponse{granted});
}

void OnPreVoteResponse(RaftCore& core, const Message& message) {
  const bool granted = std::get<PreVoteResponse>(message.body).granted;
  if (granted && message.term != core.role_state().term().Next()) {
    return;
  }
  core.election().Record(message.from, granted);
  core.ActOnVotes();
}

// A learner that is asked votes: the candidate's configuration may be newer than the one here.
void OnVoteRequest(RaftCore& core, const Message& message) {
  const auto& request = std::get<VoteRequest>(message.body);
  if (!request.leadership_transfer && core.MustProtectLeader()) {
    return;
  }
  const bool granted = IsVoteFree(core, message.from, message.term) &&
                       core.log().IsUpToDate(request.last_index, request.last_term);
  if (granted) {
    core.Vote(message.from);
    core.election().AwaitVotes(core.clock(), core.disk().latency());
  }
  core.Send(message.from, VoteResponse{granted});
}

void OnVoteResponse(RaftCore& core, const Message& message) {
  const bool granted = std::get<VoteResponse>(message.body).granted;
  core.election().Record(message.from, granted);
  core.ActOnVotes();
  // This may be a split vote: one of three voters is down, and the other two voted for themselves.
  // Nobody can win this term and there is no leader to disturb, so retry after a short random delay
  // instead of a full timeout.
  if (!granted && core.role_state().role() == Role::kCandidate) {
    const Duration grace = core.disk().latency().Wait(core.clock().for_waits());
    core.election().RestartShortly(core.clock(), grace,
                                   kSplitVoteBackoffHeartbeats * core.config().heartbeat_interval);
  }
}

// Comes from the leader of this term, which has stopped trusting its lease before it sent this.
void OnTimeoutNow(RaftCore& core, const Message& message) {
  if (message.from != core.role_state().leader() || !core.IsEligible() || core.IsReturning()) {
    return;
  }
  core.StartElection(/*transfer=*/true);
}

}  // namespace quorate::raft
