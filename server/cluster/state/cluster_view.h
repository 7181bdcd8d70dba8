// The cluster state as requests use it: one immutable version with indexes, shared by all threads.
#ifndef SERVER_CLUSTER_STATE_CLUSTER_VIEW_H_
#define SERVER_CLUSTER_STATE_CLUSTER_VIEW_H_

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/status/statusor.h"
#include "common/mutex.h"
#include "internal/v1/cluster_state.pb.h"
#include "raft/types.h"
#include "server/cluster/state/shared_state.h"
#include "server/cluster/state/state_lookup.h"

namespace kv::v1 {
class Access;
}  // namespace kv::v1

namespace quorate {

// Constant after construction; any thread. Pointers that it gives live as long as it does.
class ClusterView {
 public:
  using Group = GroupPlace;

  // `self` is the node that looks.
  ClusterView(std::shared_ptr<const SharedState> state, NodeId self);
  ClusterView(internal::v1::ClusterState state, NodeId self)
      : ClusterView(std::make_shared<const SharedState>(std::move(state)), self) {}
  ~ClusterView();
  ClusterView(const ClusterView&) = delete;
  ClusterView& operator=(const ClusterView&) = delete;

  [[nodiscard]] const internal::v1::ClusterState& state() const { return state_->get(); }
  [[nodiscard]] const kv::v1::Access& access() const { return *access_; }
  [[nodiscard]] NodeId self() const { return self_; }
  [[nodiscard]] uint64_t epoch() const { return state_->epoch(); }
  // Null when there is none.
  [[nodiscard]] const internal::v1::NodeRecord* node(NodeId node_id) const;
  [[nodiscard]] const kv::v1::Keyspace* keyspace(std::string_view name) const;
  // Not for the meta group. Fields are null when there is none.
  [[nodiscard]] Group group(uint64_t group_id) const { return state_->group(group_id); }
  // Whether this node has that owner of the quorum partition `group_id`, and knows no later
  // placement than the asker.
  [[nodiscard]] bool HasOwner(uint64_t group_id, uint64_t owner, uint64_t placement_epoch) const;

 private:
  const std::shared_ptr<const SharedState> state_;
  const std::unique_ptr<const kv::v1::Access> access_;
  const NodeId self_;
  absl::flat_hash_map<NodeId, const internal::v1::NodeRecord*> nodes_;
  std::map<std::string, const kv::v1::Keyspace*, std::less<>> keyspaces_;
};

// Who is told of each new view, in the order of their epochs. Control loop.
class ViewListener {
 public:
  virtual ~ViewListener() = default;
  virtual void OnView(std::shared_ptr<const ClusterView> view) = 0;
};

// Where the newest view is found, and whether requests are still served by it. Readers take a share
// of it and keep it for one request. The lock is held for one copy of a pointer. Any thread.
class PublishedView {
 public:
  // Null before the node knows a cluster state.
  [[nodiscard]] std::shared_ptr<const ClusterView> Get() const {
    const MutexLock lock(&mutex_);
    return view_;
  }
  void Set(std::shared_ptr<const ClusterView> view) {
    const MutexLock lock(&mutex_);
    view_ = std::move(view);
  }
  // What requests are served by: the newest view. SHUTTING_DOWN from Stop on; NOT_INITIALISED
  // before the node knows a cluster state.
  [[nodiscard]] absl::StatusOr<std::shared_ptr<const ClusterView>> Served() const;
  // The node stops: requests are served no more. What is under way still finds the view by Get.
  void Stop() {
    const MutexLock lock(&mutex_);
    stopping_ = true;
  }

 private:
  mutable Mutex mutex_;
  std::shared_ptr<const ClusterView> view_ ABSL_GUARDED_BY(mutex_);
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;
};

// Whether this node may answer in the place of the partition's owners for who goes by that
// placement. `view` may be null.
[[nodiscard]] bool TakesHints(const ClusterView* view, uint64_t group, uint64_t placement_epoch);

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_CLUSTER_VIEW_H_
