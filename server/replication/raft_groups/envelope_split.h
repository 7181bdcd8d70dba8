#ifndef SERVER_REPLICATION_RAFT_GROUPS_ENVELOPE_SPLIT_H_
#define SERVER_REPLICATION_RAFT_GROUPS_ENVELOPE_SPLIT_H_

#include <cstddef>
#include <vector>

#include "internal/v1/peer.pb.h"

namespace quorate {

// The size limit of an envelope. A larger message is sent alone. No entry exceeds the client
// message that carried it (20 MiB), which is far below the frame limit.
inline constexpr size_t kEnvelopeBytes = size_t{1} << 20;

// Splits the messages for one node into envelopes, since an oversized one would be dropped and
// resent forever. Appends keep their order. If there are several envelopes, heartbeats, votes and
// responses go first, because they are small and urgent.
[[nodiscard]] std::vector<std::vector<internal::v1::RaftMessage>> SplitIntoEnvelopes(
    std::vector<internal::v1::RaftMessage> messages);

}  // namespace quorate

#endif  // SERVER_REPLICATION_RAFT_GROUPS_ENVELOPE_SPLIT_H_
