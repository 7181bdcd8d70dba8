#ifndef SERVER_CLUSTER_STATE_SHARED_STATE_H_
#define SERVER_CLUSTER_STATE_SHARED_STATE_H_

#include <google/protobuf/arena.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "internal/v1/cluster_state.pb.h"
#include "server/cluster/state/shared_keyspace.h"
#include "server/cluster/state/state_lookup.h"

namespace quorate {

// One immutable version of the cluster state, which shares unchanged keyspaces with earlier
// versions. A change copies the keyspaces that it touches, and has a small cost per node and per
// other keyspace, but none per partition of the cluster. Thread-safe. Returned pointers are valid
// for the lifetime of this object.
class SharedState {
 public:
  explicit SharedState(internal::v1::ClusterState state);
  SharedState(const SharedState&) = delete;
  SharedState& operator=(const SharedState&) = delete;

  // Applies the deltas in order. Returns null if their epochs or the last one's checksum show that
  // they are based on another state.
  [[nodiscard]] static std::shared_ptr<const SharedState> After(
      const SharedState& before, const std::vector<internal::v1::ClusterDelta>& deltas);

  [[nodiscard]] const internal::v1::ClusterState& get() const { return *state_; }
  [[nodiscard]] uint64_t epoch() const { return state_->epoch(); }
  // Does not find the meta group.
  [[nodiscard]] GroupPlace group(uint64_t group_id) const;
  // Returns the approximate encoded size.
  [[nodiscard]] size_t bytes() const { return bytes_; }
  // Returns a nonzero checksum. Equal states have equal checksums within one program version.
  [[nodiscard]] uint64_t sum() const { return sum_; }

 private:
  using Keyspaces = std::vector<std::shared_ptr<const SharedKeyspace>>;
  struct GroupRange {
    uint64_t first;
    uint64_t reach;  // the highest group of this keyspace and all before it
    const SharedKeyspace* keyspace;
  };

  // `rest` must have no keyspaces.
  SharedState(const internal::v1::ClusterState& rest, Keyspaces keyspaces);

  const Keyspaces keyspaces_;
  // An arena message does not own its children, so `state_` can point into `keyspaces_`.
  google::protobuf::Arena arena_;
  internal::v1::ClusterState* const state_;
  size_t bytes_ = 0;
  uint64_t sum_ = 0;
  std::vector<GroupRange> groups_;  // by `first`
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_SHARED_STATE_H_
