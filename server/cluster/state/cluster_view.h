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

// One immutable version of the cluster state, indexed for serving requests. Thread-safe. Returned
// pointers are valid for the lifetime of the view.
class ClusterView {
 public:
  using Group = GroupPlace;

  // `self` is the local node.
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
  // Returns FeatureLevelIn of the state.
  [[nodiscard]] uint32_t feature_level() const { return feature_level_; }
  // These return null if there is no match, or the keyspace is hidden.
  [[nodiscard]] const internal::v1::NodeRecord* node(NodeId node_id) const;
  [[nodiscard]] const kv::v1::Keyspace* keyspace(std::string_view name) const;
  // The result's fields are null for an unknown group and for the meta group.
  [[nodiscard]] Group group(uint64_t group_id) const { return state_->group(group_id); }
  // Returns whether this node hosts that owner of the quorum partition `group_id`, and knows no
  // placement newer than `placement_epoch`.
  [[nodiscard]] bool HasOwner(uint64_t group_id, uint64_t owner, uint64_t placement_epoch) const;

 private:
  const std::shared_ptr<const SharedState> state_;
  const std::unique_ptr<const kv::v1::Access> access_;
  const NodeId self_;
  const uint32_t feature_level_;
  absl::flat_hash_map<NodeId, const internal::v1::NodeRecord*> nodes_;
  std::map<std::string, const kv::v1::Keyspace*, std::less<>> keyspaces_;
};

// Receives each new view on the control loop, in epoch order.
class ViewListener {
 public:
  virtual ~ViewListener() = default;
  virtual void OnView(std::shared_ptr<const ClusterView> view) = 0;
  // The store has failed, so this view must not take effect.
  virtual void OnUnstoredView(const std::shared_ptr<const ClusterView>& /*view*/) {}
};

// Holds the newest view, and whether the node still serves requests. A reader keeps its shared
// pointer for one request. The lock is held only to copy that pointer. Thread-safe.
class PublishedView {
 public:
  // Sets the feature level that the cluster needs to serve. Call it before all else.
  void RequireLevel(uint32_t level) { required_level_ = level; }
  // Fails while the cluster is below that level (upgrade_rule.h).
  [[nodiscard]] absl::Status CheckUpgraded(const ClusterView& view) const;

  // Returns null until the node has a cluster state.
  [[nodiscard]] std::shared_ptr<const ClusterView> Get() const {
    const MutexLock lock(&mutex_);
    return view_;
  }
  void Set(std::shared_ptr<const ClusterView> view) {
    const MutexLock lock(&mutex_);
    view_ = std::move(view);
  }
  // The same, or a newer one that the node could not store. Access is decided by this one.
  [[nodiscard]] std::shared_ptr<const ClusterView> Newest() const {
    const MutexLock lock(&mutex_);
    return unstored_ != nullptr ? unstored_ : view_;
  }
  // Notes a newer view that the node could not store.
  void SetUnstored(std::shared_ptr<const ClusterView> view) {
    const MutexLock lock(&mutex_);
    unstored_ = std::move(view);
  }
  // Returns the view for a new request. Fails as Current and CheckUpgraded do.
  [[nodiscard]] absl::StatusOr<std::shared_ptr<const ClusterView>> Served() const;
  // The same for a request that an upgrade may need. Fails with SHUTTING_DOWN after Stop, with
  // NOT_INITIALISED until the node has a cluster state, and with STORE_POISONED once its view is
  // out of date.
  [[nodiscard]] absl::StatusOr<std::shared_ptr<const ClusterView>> Current() const;
  // The same for a request that only needs to know where others serve it. Instead of failing with
  // STORE_POISONED, it returns the view that could not be stored.
  [[nodiscard]] absl::StatusOr<std::shared_ptr<const ClusterView>> ForRouting() const;
  // Rejects new requests. Those in flight can still use Get.
  void Stop() {
    const MutexLock lock(&mutex_);
    stopping_ = true;
  }

 private:
  [[nodiscard]] absl::Status CheckRunning() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  uint32_t required_level_ = 0;
  mutable Mutex mutex_;
  std::shared_ptr<const ClusterView> view_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<const ClusterView> unstored_ ABSL_GUARDED_BY(mutex_);
  bool stopping_ ABSL_GUARDED_BY(mutex_) = false;
};

// Returns whether this node may act as a stand-in for the partition's owners in a request that uses
// this placement epoch. `view` may be null.
[[nodiscard]] bool TakesHints(const ClusterView* view, uint64_t group, uint64_t placement_epoch);

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_CLUSTER_VIEW_H_
