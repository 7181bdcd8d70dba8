#ifndef SERVER_MAINTENANCE_PURGE_REQUESTS_H_
#define SERVER_MAINTENANCE_PURGE_REQUESTS_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

#include "internal/v1/peer.pb.h"
#include "server/runtime/runtime.h"

namespace quorate {

// The purge floors that nodes have requested. A node repeats its request while it applies, so old
// requests can expire, including those for dropped keyspaces.
//
// TombstonePurger owns it and uses it on the control loop.
class PurgeRequests {
 public:
  // Records the report's purge floor as the node's current request.
  void Hear(NodeId from_node, const internal::v1::PolicyReport& report, MonotonicTime now) {
    requests_[report.keyspace_id()][from_node] = {.floor = report.purge_floor(), .when = now};
  }
  // Drops the requests that were last repeated before `when`.
  void ForgetBefore(MonotonicTime when) {
    for (auto& [keyspace, requests] : requests_) {
      std::erase_if(requests, [when](const auto& each) { return each.second.when < when; });
    }
    std::erase_if(requests_, [](const auto& each) { return each.second.empty(); });
  }

  // Returns the lowest requested floor, or nothing if fewer than `nodes_min` nodes have asked.
  [[nodiscard]] std::optional<uint64_t> Floor(uint64_t keyspace_id, size_t nodes_min) const {
    const auto found = requests_.find(keyspace_id);
    if (found == requests_.end() || found->second.size() < nodes_min) {
      return std::nullopt;
    }
    uint64_t floor = UINT64_MAX;
    for (const auto& [node, request] : found->second) {
      floor = std::min(floor, request.floor);
    }
    return floor;
  }
  // The number of keyspaces with a request.
  [[nodiscard]] size_t keyspaces() const { return requests_.size(); }

 private:
  struct Request {
    uint64_t floor = 0;
    MonotonicTime when{};
  };
  std::map<uint64_t /*keyspace*/, std::map<NodeId, Request>> requests_;
};

}  // namespace quorate

#endif  // SERVER_MAINTENANCE_PURGE_REQUESTS_H_
