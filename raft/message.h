// The messages between the replicas of a group. Each type has its own struct, so that no field
// changes its meaning with the type. The transport encodes them.
#ifndef RAFT_MESSAGE_H_
#define RAFT_MESSAGE_H_

#include <cstdint>
#include <variant>
#include <vector>

#include "raft/types.h"

namespace quorate::raft {

// "Would you vote for me in term+1?" Changes nothing at the receiver (Raft thesis, section 9.6).
// Message.term is the term the sender would campaign in.
struct PreVoteRequest {
  LogIndex last_index;
  Term last_term;
};
struct PreVoteResponse {
  bool granted = false;
};

// Raft paper, section 5.2. Message.term is the candidate's term.
struct VoteRequest {
  LogIndex last_index;
  Term last_term;
  // Set in a leadership transfer. Voters then vote even if they recently heard from the leader.
  bool leadership_transfer = false;
};
struct VoteResponse {
  bool granted = false;
};

// Raft paper, section 5.3. Without entries, it is a probe or only carries a new commit index. Here
// and in heartbeats, `commit` never exceeds the leader's applied index (replication.h).
struct AppendRequest {
  LogIndex previous_index;
  Term previous_term;
  std::vector<Entry> entries;
  LogIndex commit;
  // The leader's newest heartbeat round; see HeartbeatRequest.
  uint64_t round = 0;
};
struct AppendResponse {
  bool accepted = false;
  // If accepted, the follower's durable log matches the leader's up to this index.
  LogIndex match_index;
  // If rejected, these are the request's previous_index, the term of the follower's conflicting
  // entry (zero if its log is too short), and its first index of that term.
  LogIndex rejected_index;
  Term conflict_term;
  LogIndex conflict_index;
  uint64_t round = 0;
};

// Tells a returning follower that it has recovered from power loss number `life` once its commit
// index reaches `index` (lives.h). A `life` of zero means that there is no cure.
struct Cure {
  uint64_t life = 0;
  LogIndex index;
};

// Suppresses elections and confirms leadership for ReadIndex, leases and check-quorum. `round`
// increases with every broadcast, and a response confirms the leader as of the time that round was
// sent. `commit` never exceeds the receiver's match index.
struct HeartbeatRequest {
  LogIndex commit;
  uint64_t round = 0;
  // Asks the follower to quiesce if its log ends exactly at `commit`.
  bool quiet = false;
  Cure cure = {};
};
// A response with round 0 is unsolicited. It wakes the receiver, so that a leader sends heartbeats.
struct HeartbeatResponse {
  uint64_t round = 0;
  // The sender has quiesced.
  bool quiet = false;
};

// "Campaign now": the last step of a leadership transfer (Raft thesis, section 3.10).
struct TimeoutNowRequest {};

using MessageBody =
    std::variant<PreVoteRequest, PreVoteResponse, VoteRequest, VoteResponse, AppendRequest,
                 AppendResponse, HeartbeatRequest, HeartbeatResponse, TimeoutNowRequest>;

struct Message {
  ReplicaId from;
  ReplicaId to;
  Term term;
  MessageBody body;
  // The sender's durable HardState::life and HardState::cured.
  uint64_t life = 0;
  uint64_t cured = 0;
};

}  // namespace quorate::raft

#endif  // RAFT_MESSAGE_H_
