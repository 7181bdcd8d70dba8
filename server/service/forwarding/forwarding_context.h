// What all requests that a node passes on work with.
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
#include "server/runtime/runtime.h"
#include "server/service/forwarding/forwarding_client.h"
#include "server/service/forwarding/leader_search.h"
#include "server/service/routing.h"

namespace quorate {

// The partition of a key by the newest cluster state.
struct Destination {
  SharedView view;
  const kv::v1::Keyspace* keyspace = nullptr;
  const kv::v1::PartitionPlacement* placement = nullptr;

  [[nodiscard]] GroupId group() const { return GroupId(placement->group_id()); }
};

// Finds where keys lie, and takes the steps of searches. Owned by the node's service; outlives the
// requests. Any thread.
class ForwardingContext {
 public:
  // All outlive it.
  struct Parts {
    Clock* clock;
    Executor* control;
    const PublishedView* view;
    ForwardingClient* line;
  };

  explicit ForwardingContext(const Parts& parts) : parts_(parts) {}

  [[nodiscard]] const Parts& parts() const { return parts_; }
  // Nothing: it is not to be passed on. This node stops, the keyspace is gone or is served by any
  // node anyway, or some node would not understand.
  [[nodiscard]] std::optional<Destination> Find(std::string_view keyspace,
                                                std::string_view key) const;
  [[nodiscard]] LeaderSearch::Step Next(const Destination& destination, LeaderSearch* search);
  // What the client is told when the search is over: the last refusal, and who could not be asked.
  [[nodiscard]] absl::Status NotFound(const Destination& destination,
                                      const LeaderSearch& search) const;
  // And when it cannot go on, since nothing is found any more or nobody waits. Not done.
  [[nodiscard]] absl::Status BrokenOff() const;

 private:
  // Groups whose numbers are so far apart share one.
  static constexpr size_t kNamedLeaders = 8192;

  const Parts parts_;
  // Who was last named as a group's leader: a node without a replica has no other way to know.
  std::vector<std::atomic<uint64_t>> named_ = std::vector<std::atomic<uint64_t>>(kNamedLeaders);
};

}  // namespace quorate

#endif  // SERVER_SERVICE_FORWARDING_FORWARDING_CONTEXT_H_
