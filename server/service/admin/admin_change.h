// How the admin API changes the cluster state.
#ifndef SERVER_SERVICE_ADMIN_ADMIN_CHANGE_H_
#define SERVER_SERVICE_ADMIN_ADMIN_CHANGE_H_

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

// What an answer needs to reach its asker in time.
inline constexpr Duration kChangeAnswerMargin = std::chrono::milliseconds(50);

// KEYSPACE_NOT_FOUND, or INVALID_FIELD where the keyspace has fewer partitions.
[[nodiscard]] absl::StatusOr<kv::v1::PartitionPlacement> RequirePartition(
    const ClusterView& view, const std::string& keyspace_name, uint32_t partition);

struct AdminChange {
  // What to propose so that the state is as asked for; nothing: it is.
  std::function<absl::StatusOr<std::optional<internal::v1::ClusterCommand>>(const ClusterView&)>
      plan;
  // Whether a view has what was made. Unset: one that leaves nothing to propose.
  std::function<bool(const ClusterView&)> shows;
  bool dry_run = false;
  MonotonicTime deadline;
  // This node's view is known to hold all that was changed before the call.
  bool caught_up = false;
  // `state` is as asked for, or in a dry run as it would be.
  absl::AnyInvocable<void(absl::StatusOr<internal::v1::ClusterState> state, bool changed)> done;
};

// Plans and proposes changes where the meta group is led, and waits until they show. Owned by the
// admin service; what it is given outlives it. Threads and answers as in services.h.
class AdminChanges {
 public:
  using View = std::shared_ptr<const ClusterView>;

  // `applied_epoch`: of the state that the meta group's replica here has applied.
  AdminChanges(const ServiceContext* context, const MetaClient* meta,
               const std::atomic<uint64_t>* applied_epoch)
      : context_(context), meta_(meta), applied_epoch_(applied_epoch) {}

  // Plans anew where the state was another one by the time it was proposed.
  void Run(const std::shared_ptr<AdminChange>& change) const;
  // The same error with the address of the meta group's leader, where it names one by its id.
  [[nodiscard]] absl::Status WithLeader(const absl::Status& status) const;
  // The view, on the node that leads the meta group; NOT_LEADER with its address elsewhere.
  [[nodiscard]] absl::StatusOr<View> ViewOfLeader() const;

 private:
  // Runs it again once the group has confirmed this leader, and its view has caught up.
  void CatchUp(const std::shared_ptr<AdminChange>& change) const;
  void AwaitEpoch(uint64_t epoch, const std::shared_ptr<AdminChange>& change) const;
  // It was made: answers when this node's view shows it.
  void AwaitShown(const std::shared_ptr<AdminChange>& change) const;

  const ServiceContext* const context_;
  const MetaClient* const meta_;
  const std::atomic<uint64_t>* const applied_epoch_;
};

}  // namespace quorate

#endif  // SERVER_SERVICE_ADMIN_ADMIN_CHANGE_H_
