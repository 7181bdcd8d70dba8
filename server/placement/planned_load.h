#ifndef SERVER_PLACEMENT_PLANNED_LOAD_H_
#define SERVER_PLACEMENT_PLANNED_LOAD_H_

#include <cstdint>

#include "raft/types.h"

namespace quorate {

// A node's load under a plan, summed over all keyspaces.
struct PlannedLoad {
  NodeId node_id{};
  uint64_t replicas = 0;
  uint64_t leaders = 0;
  double fair_share = 0;    // of replicas; load_bounds.h says what is fair
  uint64_t least = 0;       // floor(0.95 × fair share)
  uint64_t most = 0;        // ceil(1.10 × fair share)
  double leader_share = 0;  // the leaders that go with its fair share
};

}  // namespace quorate

#endif  // SERVER_PLACEMENT_PLANNED_LOAD_H_
