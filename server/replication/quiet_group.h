#ifndef SERVER_REPLICATION_QUIET_GROUP_H_
#define SERVER_REPLICATION_QUIET_GROUP_H_

#include <cstdint>

#include "raft/types.h"

namespace quorate {

// A quiet group and the term of its leader (raft/raft_node.h).
struct QuietGroup {
  GroupId group;
  uint64_t term = 0;
};

// A fixed-size summary of a set of QuietGroups.
struct QuietDigest {
  uint64_t groups = 0;
  uint64_t sum = 0;  // the sum of the groups' hashes
  friend bool operator==(const QuietDigest&, const QuietDigest&) = default;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_QUIET_GROUP_H_
