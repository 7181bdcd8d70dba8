#ifndef SERVER_ADMIN_ADMIN_CHANGE_H_
#define SERVER_ADMIN_ADMIN_CHANGE_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "internal/v1/cluster_state.pb.h"
#include "server/cluster/meta_client.h"
#include "server/cluster/state/cluster_view.h"
#include "server/runtime/runtime.h"
#include "server/service/service_context.h"

namespace quorate {

// The time reserved before the deadline for the response to reach the caller.
inline constexpr Duration kChangeAnswerMargin = std::chrono::milliseconds(50);

// As RequireKeyspace, but also finds a hidden keyspace by its NAME~ID.
[[nodiscard]] absl::StatusOr<const kv::v1::Keyspace*> RequirePlaced(const ClusterView& view,
                                                                    const std::string& name);

// Fails with KEYSPACE_NOT_FOUND, or with INVALID_FIELD if the partition is out of range.
[[nodiscard]] absl::StatusOr<kv::v1::PartitionPlacement> RequirePartition(
    const ClusterView& view, const std::string& keyspace_name, uint32_t partition);

// Tries the command on a copy of the state. Returns it, or its refusal, or nullopt if it changes
// nothing.
[[nodiscard]] absl::StatusOr<std::optional<internal::v1::ClusterCommand>> IfItChanges(
    internal::v1::ClusterState state, const internal::v1::ClusterCommand& command);

struct AdminChange {
  // Returns the command to propose, or nullopt if the state is already as requested.
  std::function<absl::StatusOr<std::optional<internal::v1::ClusterCommand>>(const ClusterView&)>
      plan;
  // Returns whether a view includes the change. By default it does once `plan` proposes nothing.
  std::function<bool(const ClusterView&)> is_visible;
  bool dry_run = false;
  MonotonicTime deadline;
  // True if this node's view is known to include every change made before the call.
  bool caught_up = false;
  // Receives the resulting state or, in a dry run, the state that would result.
  absl::AnyInvocable<void(absl::StatusOr<internal::v1::ClusterState> state, bool changed)> done;
};

// Plans and proposes cluster state changes on the meta leader, and waits until they are visible.
// The admin service owns it, and its dependencies outlive it. See services.h for threads.
class AdminChanges {
 public:
  using View = std::shared_ptr<const ClusterView>;

  // `applied_epoch` is the epoch that the local meta replica has applied.
  AdminChanges(const ServiceContext* context, const MetaClient* meta,
               const std::atomic<uint64_t>* applied_epoch)
      : context_(context), meta_(meta), applied_epoch_(applied_epoch) {}

  // Runs the change, and plans it again if the state changed before it was proposed.
  void Run(const std::shared_ptr<AdminChange>& change) const;
  // Adds the meta leader's address to an error that names the leader by id.
  [[nodiscard]] absl::Status WithLeader(const absl::Status& status) const;
  // Returns the view on the meta leader. Other nodes return NOT_LEADER with the leader's address.
  [[nodiscard]] absl::StatusOr<View> ViewOfLeader() const;

 private:
  // Reruns the change once this node's leadership is confirmed and its view is current.
  void CatchUp(const std::shared_ptr<AdminChange>& change) const;
  void AwaitEpoch(uint64_t epoch, const std::shared_ptr<AdminChange>& change) const;
  // Replies once this node's view includes the committed change.
  void AwaitVisible(const std::shared_ptr<AdminChange>& change) const;

  const ServiceContext* const context_;
  const MetaClient* const meta_;
  const std::atomic<uint64_t>* const applied_epoch_;
};

}  // namespace quorate

#endif  // SERVER_ADMIN_ADMIN_CHANGE_H_
