// The commands that add, hide, show and erase keyspaces, and that register their backups. The Apply
// functions are parts of ApplyClusterCommand, and have its contract.
#ifndef SERVER_CLUSTER_STATE_CLUSTER_STATE_HIDDEN_H_
#define SERVER_CLUSTER_STATE_CLUSTER_STATE_HIDDEN_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/api_limits.h"
#include "internal/v1/cluster_state.pb.h"

namespace quorate {

// The longest step of a CountDown. Each step is a change of the cluster state.
inline constexpr uint64_t kCountDownStepMs = 600'000;
// How long replicas keep changes during a backup, and how long its job lasts without a renewal.
inline constexpr uint64_t kBackupKeepMs = 3'600'000;
inline constexpr int kBackupJobsMax = 16;

// Returns the keyspace that has the name or reserves it, or null.
[[nodiscard]] const kv::v1::Keyspace* HolderOf(const internal::v1::ClusterState& state,
                                               std::string_view name);
// Returns whether these are former partitions that are still kept. They may be erased early.
[[nodiscard]] bool IsKeptForWatches(const kv::v1::Keyspace& keyspace);
// Returns whether the keyspace is dropped and still kept, so that only a purge erases it early.
[[nodiscard]] bool IsKeptForUser(const kv::v1::Keyspace& keyspace);
// Returns the keyspaces of that kind that were dropped under `name`, or all if that is empty.
[[nodiscard]] std::vector<const kv::v1::Keyspace*> KeptForUsers(
    const internal::v1::ClusterState& state, std::string_view name = "");
// Returns a sentence to append to the message of what they are in the way of, or "" for none.
[[nodiscard]] std::string AdviceToPurge(const std::vector<const kv::v1::Keyspace*>& kept);
// Returns true if `wanted`, whose policy is complete, exists or is being restored as described.
// Fails with KEYSPACE_EXISTS if anything else has or reserves its name.
[[nodiscard]] absl::StatusOr<bool> ExistsAlready(const internal::v1::ClusterState& state,
                                                 const kv::v1::Keyspace& wanted);
// Checks that the plan is of this state and names existing nodes, each once in a partition, and as
// many as the policy says.
[[nodiscard]] absl::Status CheckPlan(const internal::v1::ClusterState& state,
                                     uint64_t planned_epoch, const kv::v1::Keyspace& keyspace);
// Gives a new keyspace its id, era, groups and incarnations.
void AssignIds(internal::v1::ClusterState* state, kv::v1::Keyspace* keyspace);
// Inserts a keyspace that has its ids, hidden if a restore or copy fills it. Leaves the epoch
// alone.
void InsertKeyspace(internal::v1::ClusterState* state, kv::v1::Keyspace keyspace);

[[nodiscard]] absl::Status ApplyDropKeyspace(internal::v1::ClusterState* state,
                                             const internal::v1::DropKeyspace& drop);
void ApplyEraseKeyspaces(internal::v1::ClusterState* state,
                         const internal::v1::EraseKeyspaces& erase);
[[nodiscard]] absl::Status ApplyShowKeyspaces(internal::v1::ClusterState* state,
                                              const internal::v1::ShowKeyspaces& show);
[[nodiscard]] absl::Status ApplyRegisterBackup(internal::v1::ClusterState* state,
                                               const internal::v1::RegisterBackup& backup);
void ApplyCountDown(internal::v1::ClusterState* state, const internal::v1::CountDown& count);

}  // namespace quorate

#endif  // SERVER_CLUSTER_STATE_CLUSTER_STATE_HIDDEN_H_
