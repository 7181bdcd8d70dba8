#include "raft/message_rules.h"

#include <variant>

#include "raft/quorum.h"

namespace quorate::raft {
namespace {

// Only an elected leader sends these.
bool IsLeaderMessage(const MessageBody& body) {
  return std::holds_alternative<AppendRequest>(body) ||
         std::holds_alternative<HeartbeatRequest>(body);
}

}  // namespace

// The local configuration may be outdated, so a non-member may really be a new member. Accept its
// appends, and its vote requests if its log is up to date; otherwise the replicas that know each
// other might not form a majority. A removed replica lacks the entry that removed it, so every
// replica with that entry ignores its campaigns.
bool AcceptsSender(const Message& message, const Receiver& receiver) {
  if (IsMember(receiver.configuration, message.from) || receiver.configuration.voters.empty() ||
      IsLeaderMessage(message.body)) {
    return true;
  }
  if (const auto* vote = std::get_if<VoteRequest>(&message.body)) {
    return receiver.log.IsUpToDate(vote->last_index, vote->last_term);
  }
  if (const auto* vote = std::get_if<PreVoteRequest>(&message.body)) {
    return receiver.log.IsUpToDate(vote->last_index, vote->last_term);
  }
  // From a leader that the newest configuration has removed.
  return std::holds_alternative<TimeoutNowRequest>(message.body) &&
         message.term == receiver.role_state.term() && message.from == receiver.role_state.leader();
}

LaterTerm ClassifyLaterTerm(const MessageBody& body, bool protects_leader) {
  if (std::holds_alternative<PreVoteRequest>(body)) {
    return LaterTerm::kKeepsTerm;
  }
  if (const auto* pre_vote = std::get_if<PreVoteResponse>(&body); pre_vote && pre_vote->granted) {
    return LaterTerm::kKeepsTerm;
  }
  if (const auto* vote = std::get_if<VoteRequest>(&body)) {
    return protects_leader && !vote->leadership_transfer ? LaterTerm::kRefused : LaterTerm::kEnters;
  }
  const bool from_leader = IsLeaderMessage(body) || std::holds_alternative<TimeoutNowRequest>(body);
  return from_leader ? LaterTerm::kFollows : LaterTerm::kEnters;
}

std::optional<MessageBody> AnswerToOlderTerm(const MessageBody& body, LogIndex last_index) {
  if (const auto* append = std::get_if<AppendRequest>(&body)) {
    AppendResponse response;
    response.rejected_index = append->previous_index;
    response.conflict_index = last_index.Next();
    return response;
  }
  if (std::holds_alternative<HeartbeatRequest>(body)) {
    return HeartbeatResponse{};
  }
  if (std::holds_alternative<PreVoteRequest>(body)) {
    return PreVoteResponse{false};
  }
  if (std::holds_alternative<VoteRequest>(body)) {
    return VoteResponse{false};
  }
  return std::nullopt;
}

}  // namespace quorate::raft
