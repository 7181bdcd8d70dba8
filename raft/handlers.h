// The message handlers, and the table that selects one by role and message type.
#ifndef RAFT_HANDLERS_H_
#define RAFT_HANDLERS_H_

#include "raft/message.h"
#include "raft/types.h"

namespace quorate::raft {

class RaftCore;

// A handler runs after the term check, so the message has the core's current term. Only pre-vote
// messages may have a later one.
using Handler = void (*)(RaftCore& core, const Message& message);

// Returns null if this role ignores this type of message.
[[nodiscard]] Handler FindHandler(Role role, const MessageBody& body);

// handlers_election.cc
void OnPreVoteRequest(RaftCore& core, const Message& message);
void OnPreVoteResponse(RaftCore& core, const Message& message);
void OnVoteRequest(RaftCore& core, const Message& message);
void OnVoteResponse(RaftCore& core, const Message& message);
void OnTimeoutNow(RaftCore& core, const Message& message);

// handlers_replication.cc
void OnAppendRequest(RaftCore& core, const Message& message);
void OnAppendResponse(RaftCore& core, const Message& message);
void OnHeartbeatRequest(RaftCore& core, const Message& message);
void OnHeartbeatResponse(RaftCore& core, const Message& message);

}  // namespace quorate::raft

#endif  // RAFT_HANDLERS_H_
