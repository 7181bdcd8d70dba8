// Cuts what a worker's turn has for one node into pieces that fit between nodes.
#ifndef SERVER_REPLICATION_RAFT_GROUPS_ENVELOPE_SPLIT_H_
#define SERVER_REPLICATION_RAFT_GROUPS_ENVELOPE_SPLIT_H_

#include <cstddef>
#include <vector>

#include "internal/v1/peer.pb.h"

namespace quorate {

// An envelope ends when it holds this much. A larger message goes alone; no entry is larger than
// the message of a client that brought it (20 MiB), which is far below what a frame may hold.
inline constexpr size_t kEnvelopeBytes = size_t{1} << 20;

// Appends keep their order, and where there is more than one envelope all else goes before them:
// heartbeats, votes and answers are small, and others wait for them. What is in one envelope is
// lost together, so one that nobody takes would be made again for ever.
[[nodiscard]] std::vector<std::vector<internal::v1::RaftMessage>> CutIntoEnvelopes(
    std::vector<internal::v1::RaftMessage> messages);

}  // namespace quorate

#endif  // SERVER_REPLICATION_RAFT_GROUPS_ENVELOPE_SPLIT_H_
