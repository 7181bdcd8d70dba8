// Pure functions that filter messages by sender and term before they reach handlers.h.
#ifndef RAFT_MESSAGE_RULES_H_
#define RAFT_MESSAGE_RULES_H_

#include <cstdint>
#include <optional>

#include "raft/config.h"
#include "raft/message.h"
#include "raft/raft_log.h"
#include "raft/role_state.h"
#include "raft/types.h"

namespace quorate::raft {

// The state of the replica that receives a message.
struct Receiver {
  const RoleState& role_state;
  const Configuration& configuration;  // the current one
  const RaftLog& log;
};

// Returns true if the sender is a member, or may be one in a newer configuration.
[[nodiscard]] bool AcceptsSender(const Message& message, const Receiver& receiver);

// How a replica reacts to a message with a later term (Raft paper, section 5.1, with exceptions for
// pre-vote and for the vote promise of election.h).
enum class LaterTerm : uint8_t {
  kRefused,    // drops the message
  kKeepsTerm,  // keeps its term, because the term of a pre-vote is hypothetical
  kEnters,     // enters that term, whose leader is unknown
  kFollows,    // enters that term as a follower of the sender
};
// If `protects_leader` is true, vote requests are dropped, except in a leadership transfer.
[[nodiscard]] LaterTerm ClassifyLaterTerm(const MessageBody& body, bool protects_leader);

// Returns the rejection that tells a sender with an older term about the current one, or nothing if
// `body` is a response. Without it, a replica that raised its term in a failed campaign and the
// leader would ignore each other forever. `last_index` is the end of the receiver's log.
[[nodiscard]] std::optional<MessageBody> AnswerToOlderTerm(const MessageBody& body,
                                                           LogIndex last_index);

}  // namespace quorate::raft

#endif  // RAFT_MESSAGE_RULES_H_
