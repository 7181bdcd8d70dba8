// How far each node is from this client.
#ifndef CLIENT_SRC_ROUTING_DISTANCES_H_
#define CLIENT_SRC_ROUTING_DISTANCES_H_

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "common/executor.h"
#include "kv/v1/admin.pb.h"

namespace quorate::client {

inline constexpr Duration kDistanceProbeTimeout = std::chrono::seconds(1);

// Groups nodes into tiers: first the client's region, then the others by their lowest recent round
// trip. Similar distances share a tier, so a LAN is one tier and its load stays spread.
//
// Any answer shows that a node is at most that far. A slow one may have waited for a disk or for
// other owners, so it calls for a probe: a request that the node answers from memory. Only probes
// raise a distance. A client that gets quick answers, or is served in its region, sends none.
//
// The Router owns it, and guards it with its lock.
class Distances {
 public:
  // `region` may be empty, or one that no node has.
  explicit Distances(std::string region) : region_(std::move(region)) {}

  // Keeps the measurements of nodes whose address and zone are unchanged.
  void SetNodes(const kv::v1::GetClusterStateResponse& state);
  [[nodiscard]] bool IsInRegion(uint64_t node_id) const { return At(node_id).in_region; }
  // Sorts by tier, keeps the order within each, and returns the size of the first. Unmeasured nodes
  // join the nearest tier outside the region.
  size_t Sort(std::span<uint64_t> nodes) const;

  void NoteAnswer(uint64_t node_id, Duration took, MonotonicTime now);
  // Returns those of a request's `nodes` to probe, now that it goes to `chosen`. The caller must
  // call NoteProbe for each. `is_silent` says whether an address left its last request unanswered.
  [[nodiscard]] std::vector<uint64_t> TakeProbes(
      std::span<const uint64_t> nodes, uint64_t chosen, MonotonicTime now,
      absl::FunctionRef<bool(const std::string&)> is_silent);
  // `took` is unset if the probe failed.
  void NoteProbe(uint64_t node_id, std::optional<Duration> took, MonotonicTime now);

 private:
  struct Node {
    std::string address{};
    std::string zone{};
    bool in_region = false;
    std::optional<Duration> distance{};
    // The lowest round trip in the current window of probes, which then replaces `distance`.
    Duration window_lowest = Duration::max();
    int window_probes = 0;
    int64_t probes_while_far = 0;
    bool was_slow = false;  // its last answer was, and no probe has ended since
    bool is_probed = false;
    MonotonicTime checked = MonotonicTime::min();  // by a probe or a quick answer
  };

  // An unknown node counts as unmeasured.
  [[nodiscard]] const Node& At(uint64_t node_id) const;
  [[nodiscard]] bool IsFar(const Node& node) const;
  void FindNearest();

  const std::string region_;
  const Node unknown_{};
  std::map<uint64_t, Node> nodes_;
  Duration nearest_ = kDistanceProbeTimeout;  // no distance is lower
};

}  // namespace quorate::client

#endif  // CLIENT_SRC_ROUTING_DISTANCES_H_
