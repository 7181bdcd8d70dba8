#ifndef SERVER_REPLICATION_RAFT_GROUPS_TURN_OUTPUT_H_
#define SERVER_REPLICATION_RAFT_GROUPS_TURN_OUTPUT_H_

#include <cstdint>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "internal/v1/peer.pb.h"
#include "raft/types.h"
#include "server/replication/applying/apply_work.h"
#include "server/storage/log_append.h"

namespace quorate {

class Group;

using PeerMessages = std::map<NodeId, std::vector<internal::v1::RaftMessage>>;

// What a worker's groups send to the network, the log and the apply loop in one turn.
struct TurnOutput {
  // One group's part in the turn's write to the log.
  struct Persisting {
    std::shared_ptr<Group> group;
    uint64_t token = 0;
    raft::LogIndex last_index{};  // of the entries written; zero: none
    // These are sent once the write is durable.
    std::vector<std::pair<NodeId, internal::v1::RaftMessage>> messages;
  };

  PeerMessages messages;
  std::vector<LogAppend> appends;
  std::vector<Persisting> persisting;
  std::vector<ApplyWork> applies;
  // Flushing the data store would allow a log to be truncated.
  bool flush_wanted = false;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_RAFT_GROUPS_TURN_OUTPUT_H_
