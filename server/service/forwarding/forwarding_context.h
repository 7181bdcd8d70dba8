#ifndef SERVER_SERVICE_FORWARDING_FORWARDING_CONTEXT_H_
#define SERVER_SERVICE_FORWARDING_FORWARDING_CONTEXT_H_

#include <atomic>
#include <cstdint>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "kv/v1/key_value.pb.h"
#include "raft/types.h"
#include "server/cluster/state/cluster_view.h"
#include "server/runtime/round_trips.h"
#include "server/runtime/runtime.h"
#include "server/service/forwarding/forwarding_client.h"
#include "server/service/forwarding/leader_search.h"
#include "server/service/routing.h"

namespace quorate {

// A key's partition according to the newest cluster state.
struct Destination {
  SharedView view;
  const kv::v1::Keyspace* keyspace = nullptr;
  const kv::v1::PartitionPlacement* placement = nullptr;

  [[nodiscard]] GroupId group() const { return GroupId(placement->group_id()); }
};

// Locates keys and drives the leader searches of all forwarded requests. The ForwardingService owns
// it, and it outlives the requests. It is thread-safe.
class ForwardingContext {
 public:
  // These must outlive the context.
  struct Parts {
    Clock* clock;
    Executor* control;
    const PublishedView* view;
    ForwardingClient* client;
    const RoundTrips* round_trips = &RoundTrips::None();
  };

  explicit ForwardingContext(const Parts& parts) : parts_(parts) {}

  [[nodiscard]] const Parts& parts() const { return parts_; }
  // Returns nullopt if the request must not be forwarded: this node is stopping, the keyspace is
  // gone or is a quorum keyspace, or some node is too old to support forwarding.
  [[nodiscard]] std::optional<Destination> Find(std::string_view keyspace,
                                                std::string_view key) const;
  // Likewise, for a raft partition, which may be hidden.
  [[nodiscard]] std::optional<Destination> Find(GroupId group) const;
  // With `any_replica`, the search begins at the nearest replica, not at the likely leader.
  [[nodiscard]] LeaderSearch::Step Next(const Destination& destination, LeaderSearch* search,
                                        bool any_replica = false);
  // Returns the error for a failed search, with the last rejection and the unreachable nodes.
  [[nodiscard]] absl::Status NotFound(const Destination& destination,
                                      const LeaderSearch& search) const;
  // Returns the "not done" error for when Find fails during a search or the caller has gone.
  [[nodiscard]] absl::Status Aborted() const;

 private:
  // Groups whose ids are equal modulo this number share one leader hint.
  static constexpr size_t kLeaderHints = 8192;

  const Parts parts_;
  // The last leader hint for each group. A node without a replica has no other source.
  std::vector<std::atomic<uint64_t>> leader_hints_ =
      std::vector<std::atomic<uint64_t>>(kLeaderHints);
};

}  // namespace quorate

#endif  // SERVER_SERVICE_FORWARDING_FORWARDING_CONTEXT_H_
