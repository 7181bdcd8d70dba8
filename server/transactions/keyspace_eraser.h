// Every EraseKeyspaces command comes from here. proto/keyspace_kind.h has the rules.
#ifndef SERVER_TRANSACTIONS_KEYSPACE_ERASER_H_
#define SERVER_TRANSACTIONS_KEYSPACE_ERASER_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "kv/v1/admin.pb.h"
#include "server/cluster/membership.h"
#include "server/transactions/transaction_parts.h"

namespace quorate {

// Returns the command for an operator's purge, or nullopt if nothing hidden has that name.
[[nodiscard]] absl::StatusOr<std::optional<internal::v1::ClusterCommand>> PlanPurge(
    const internal::v1::ClusterState& state, const kv::v1::PurgeKeyspaceRequest& request);

// Runs on the meta leader. It ends the retention of former partitions that are in the way
// (early_purge.h) or whose parent is gone, and erases the keyspaces that are no longer kept. A
// commit record may be all that says that writes in other keyspaces must be applied. So it first
// closes each partition, which then commits nothing more, and waits until none has such a record.
// A new leader begins again.
//
// Transactions owns it. It runs on the control loop.
class KeyspaceEraser {
 public:
  // `membership` must outlive it.
  KeyspaceEraser(const TransactionParts& parts, const Membership* membership)
      : parts_(parts), membership_(membership), purges_(parts.control) {}

  // Starts an attempt for each keyspace that is due for erasure, unless one is running.
  void Poll();
  [[nodiscard]] std::vector<kv::v1::Task> Tasks() const;

 private:
  struct Job {
    std::string name;  // NAME~ID
    MonotonicTime since;
    size_t partitions = 0;
    std::set<GroupId> open{};
    std::string why{};
    CoroutineScope scope;
  };

  void PurgeUnneeded(const ClusterView& view);
  // Returns the id of a kept keyspace that must be purged early, or 0.
  [[nodiscard]] uint64_t NextToPurgeEarly(const ClusterView& view);
  Coroutine<> Erase(uint64_t keyspace_id, Job* job);
  Coroutine<> Close(GroupId group, Job* job);

  const TransactionParts parts_;
  const Membership* const membership_;
  std::map<uint64_t /*keyspace*/, Job> jobs_;
  MonotonicTime next_early_purge_{};
  // The keyspace to purge unless silent nodes return, and when this leader began to wait for them.
  std::optional<std::pair<uint64_t, MonotonicTime>> awaited_;
  CoroutineScope purges_;
};

}  // namespace quorate

#endif  // SERVER_TRANSACTIONS_KEYSPACE_ERASER_H_
