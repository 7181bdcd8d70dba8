#ifndef SERVER_PLACEMENT_LOAD_BOUNDS_H_
#define SERVER_PLACEMENT_LOAD_BOUNDS_H_

#include <cstdint>
#include <map>
#include <vector>

#include "server/placement/placement_node.h"

namespace quorate {

// How many replicas a node should hold, of one keyspace or of all, and the allowed deviation.
struct LoadBounds {
  // The share by weight, limited by the zone spread and by one replica per partition. Whatever a
  // node or zone cannot take goes to the others.
  double fair_share = 0;
  double leader_share = 0;  // the part of fair_share that should lead
  // The share if there were no zones, which is what operators expect.
  double share_by_weight = 0;
  uint64_t least = 0;  // floor(0.95 × fair_share)
  uint64_t most = 0;   // ceil(1.10 × fair_share)
};

// Return the limits of a load whose fair share is `share`.
[[nodiscard]] uint64_t LeastFor(double share);
[[nodiscard]] uint64_t MostFor(double share);

// Maps a replica count to the number of partitions that have it.
using PartitionCounts = std::map<uint32_t, uint64_t>;

// Returns the bounds in the order of `nodes`, which must be at least as many as any replica count.
// This is consistent hashing with bounded loads (Mirrokni, Thorup and Zadimoghaddam, SODA 2018),
// with weights and zones. The bounds are always feasible: the shares are averages of optimal
// spreads, and a fractional flow within integer bounds implies an integer one.
[[nodiscard]] std::vector<LoadBounds> ComputeLoadBounds(const std::vector<PlacementNode>& nodes,
                                                        const PartitionCounts& partitions);

}  // namespace quorate

#endif  // SERVER_PLACEMENT_LOAD_BOUNDS_H_
