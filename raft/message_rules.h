// Which messages count, by who sent them and in which term: pure functions. What a message that
// counts does is in the handlers (handlers.h).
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

// What a message finds where it arrives.
struct Receiver {
  const RoleState& standing;
  const Configuration& configuration;  // in force
  const RaftLog& log;
};

// Members are listened to, strangers only where they may be newer members.
[[nodiscard]] bool TakesFromSender(const Message& message, const Receiver& receiver);

// What a message of a later term does to its receiver (Raft paper, section 5.1, with the exceptions
// that pre-vote and leader protection make).
enum class LaterTerm : uint8_t {
  kRefused,  // nothing: the message ends here
  kUnmoved,  // it speaks of a term that nobody has entered yet
  kEnters,   // enters that term, whose leader is unknown
  kFollows,  // enters that term as a follower of the sender
};
// `protects_leader`: no rival of a leader gets help now, unless the leader itself asked for it.
[[nodiscard]] LaterTerm JudgeLaterTerm(const MessageBody& body, bool protects_leader);

// Tells a sender of an older term of the present one. Without this a replica that got ahead (it
// campaigned in vain) would ignore the leader for ever and be ignored by it. Empty for answers.
// `last_index`: of the receiver's log.
[[nodiscard]] std::optional<MessageBody> AnswerToOlderTerm(const MessageBody& body,
                                                           LogIndex last_index);

}  // namespace quorate::raft

#endif  // RAFT_MESSAGE_RULES_H_
