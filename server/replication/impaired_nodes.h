#ifndef SERVER_REPLICATION_IMPAIRED_NODES_H_
#define SERVER_REPLICATION_IMPAIRED_NODES_H_

#include <map>
#include <tuple>

#include "raft/types.h"
#include "server/runtime/disk_state.h"

namespace quorate {

// What a write needs of a replica's disk. The defaults are those of a small delete.
struct DiskNeed {
  DiskLevel stops_at = DiskLevel::kExhausted;
  TouchRoom touches = TouchRoom::kNone;
  uint64_t bytes = 0;
};

// What keeps a node from leading or from storing values, by its heartbeats and the cluster state.
// It is only a hint: safety never depends on it.
struct Impairment {
  DiskState disk{};
  bool slow = false;
  bool leaders_drained = false;
  bool dead = false;
  // It has no room for a larger write. It is a power of two, so that it seldom changes.
  uint64_t write_bytes_max = UINT64_MAX;

  [[nodiscard]] bool IsTooFullFor(const DiskNeed& need) const {
    return disk.level >= need.stops_at || disk.touches > need.touches;
  }
  [[nodiscard]] bool HasRoomFor(const DiskNeed& need) const {
    return !IsTooFullFor(need) && need.bytes <= write_bytes_max;
  }
  // A leader hands over to a voter with a lower rank, and never to one with a higher.
  [[nodiscard]] auto Rank() const {
    return std::tuple(dead, disk.level == DiskLevel::kExhausted,
                      disk.touches == TouchRoom::kNone && disk.lasting,
                      disk.level >= DiskLevel::kFull, leaders_drained, slow);
  }
  friend bool operator==(const Impairment&, const Impairment&) = default;
};

// Lists dead nodes only while a live one is impaired, so it is nearly always empty.
using ImpairedNodes = std::map<NodeId, Impairment>;

[[nodiscard]] inline Impairment ImpairmentOf(const ImpairedNodes& nodes, NodeId node) {
  const auto found = nodes.find(node);
  return found == nodes.end() ? Impairment() : found->second;
}

}  // namespace quorate

#endif  // SERVER_REPLICATION_IMPAIRED_NODES_H_
