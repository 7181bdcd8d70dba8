// The applied side of one replica: its state machine, as far as it is not in the data store.
#ifndef SERVER_REPLICATION_APPLYING_REPLICA_STATE_H_
#define SERVER_REPLICATION_APPLYING_REPLICA_STATE_H_

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "common/routing_key.h"
#include "internal/v1/command.pb.h"
#include "raft/configuration.h"
#include "raft/types.h"
#include "server/replication/applying/deduplication_table.h"
#include "server/replication/applying/owner_records.h"
#include "server/replication/applying/record_digest.h"
#include "server/replication/applying/replica_data.h"
#include "server/replication/cluster_applier.h"
#include "server/replication/lease_view.h"
#include "server/replication/replica_answers.h"
#include "server/replication/replica_spec.h"
#include "server/storage/data_store.h"

namespace quorate {

// Turns committed entries into changes of a batch, by KeyWrites, BatchWrites, ExpiryIndex and
// OwnerRecords. Equal logs give equal states, request memory and rolling hash included: nothing
// here reads a clock, the spec's node list, or anything else that replicas do not share. Only
// which changes it keeps beside the data is each replica's own matter (change_history.h).
//
// Owned by the group and by apply work under way; touched on the apply loop only.
class ReplicaState {
 public:
  // `meta` and `memory` as the store has them. `feature_level`: ReplicaHost::Options'.
  ReplicaState(const ReplicaSpec& spec, internal::v1::ReplicaMeta meta, DeduplicationTable memory,
               uint32_t feature_level);

  struct Outcome {
    // The proposer's answer. An error is an answer too: the command is applied, and refused.
    absl::StatusOr<WriteAnswer> answer;
    uint64_t expired = 0;  // records
    // What it did to keys. Null: nothing, or nobody asks (GatherChanges).
    std::shared_ptr<const internal::v1::ChangeRow> changes{};
  };

  // From now on. `keep_ms`: ReplicaSpec::changes_ms.
  void GatherChanges(bool watched, uint64_t keep_ms) {
    gathers_ = watched || keep_ms != 0;
    keep_changes_ms_ = keep_ms;
  }

  // Stands for everything applied up to `entry`, given what stands for all before it; 0: nothing.
  [[nodiscard]] static uint64_t RollingHash(uint64_t previous, const raft::Entry& entry);

  // The entry's command: `known` if the caller has it decoded. Nothing: it is no command, or
  // damaged. Else it is `scratch`.
  [[nodiscard]] static const internal::v1::Command* Decode(const raft::Entry& entry,
                                                           const internal::v1::Command* known,
                                                           internal::v1::Command* scratch);
  // Applying it reads a range, of which a batch shows nothing.
  [[nodiscard]] static bool NeedsEmptyBatch(const internal::v1::Command& command) {
    return command.has_expire();
  }

  // Applies the entry that follows meta().applied_index. `command`: as Decode gave it. An error
  // means that this build cannot apply it or, kDataLoss, that the store is damaged: nothing of the
  // entry went into the batch but the removal of overdue records, and no later entry may be
  // applied.
  absl::StatusOr<Outcome> Apply(const raft::Entry& entry, const internal::v1::Command* command,
                                const DataStore& data, ClusterApplier* cluster, ApplyBatch* batch);

  // Whether this replica is the group's only voter until the entry, which is the next.
  [[nodiscard]] bool IsJoinedBy(const raft::Entry& entry) const;

  // The group's members before the first entry; without voters: not known here yet.
  void BeginWith(const raft::Configuration& base) {
    if (!base.voters.empty()) {
      meta_.set_configuration(raft::EncodeConfiguration(base));
    }
  }
  // A snapshot has replaced the replica's data.
  void Reload(internal::v1::ReplicaMeta meta, DeduplicationTable memory) {
    owner_.DropDigest();
    meta_ = std::move(meta);
    memory_ = std::move(memory);
  }

  // Of what an owner of a quorum partition holds. Begun, it goes along with all that is applied.
  [[nodiscard]] RecordDigest& KeepDigest() { return owner_.KeepDigest(); }

  [[nodiscard]] GroupId group() const { return group_; }
  [[nodiscard]] ReplicaId replica() const { return replica_; }
  // What it says of the request memory is as old as the last MetaToStore.
  [[nodiscard]] const internal::v1::ReplicaMeta& meta() const { return meta_; }
  // The newest version that was given to anything here; none: nothing was ever applied.
  [[nodiscard]] Version LastVersion() const {
    return meta_.last_stamp() == 0 ? Version() : Version::Make(meta_.era(), meta_.last_stamp());
  }
  [[nodiscard]] LogPosition Position() const {
    return {.era = meta_.era(), .index = meta_.applied_index()};
  }
  // For the batch that holds all that was applied.
  [[nodiscard]] const internal::v1::ReplicaMeta& MetaToStore();
  // The last ExpireCommand left rows that were due.
  [[nodiscard]] bool due_left() const { return due_left_; }
  [[nodiscard]] size_t memory_rows() const { return memory_.size(); }
  // Empty, or why nothing more may be applied or read.
  [[nodiscard]] const std::string& fault() const { return fault_; }
  // Whether its own data is damaged: what cannot be applied anywhere is a fault as well.
  [[nodiscard]] bool damaged() const { return damaged_; }
  void Quarantine(std::string why, bool damaged) {
    fault_ = std::move(why);
    damaged_ = damaged;
  }

 private:
  absl::StatusOr<Outcome> ApplyCommand(const internal::v1::Command& command, uint64_t index,
                                       const ReplicaData& data, ClusterApplier* cluster);
  // The rest of ApplyCommand, once none of the command's keys has a hidden record.
  absl::StatusOr<Outcome> ApplyBody(const internal::v1::Command& command, uint64_t index,
                                    const ReplicaData& data, ClusterApplier* cluster);
  absl::StatusOr<Outcome> ApplyToCluster(const internal::v1::ClusterCommand& command,
                                         uint64_t stamp, ClusterApplier* cluster,
                                         ApplyBatch* batch);
  absl::StatusOr<internal::v1::AppliedResult> ApplyOfOwner(const internal::v1::Command& command,
                                                           uint64_t stamp, const ReplicaData& data);
  absl::StatusOr<Outcome> ApplyExpire(const internal::v1::ExpireCommand& command, uint64_t stamp,
                                      const ReplicaData& data);
  // A batch that is not atomic.
  absl::StatusOr<Outcome> ApplySteps(const internal::v1::Command& command, uint64_t index,
                                     const ReplicaData& data);

  // Records the entry as applied: index, term, rolling hash.
  void Advance(const raft::Entry& entry);
  // `row`: what the entry at `index` answered.
  void Remember(internal::v1::RequestRow row, uint64_t index, ApplyBatch* batch);

  const uint32_t feature_level_;
  const GroupId group_;
  const ReplicaId replica_;
  const RoutingRule routing_;
  internal::v1::ReplicaMeta meta_;
  DeduplicationTable memory_;
  std::string fault_;
  bool damaged_ = false;
  bool due_left_ = false;
  bool gathers_ = false;
  uint64_t keep_changes_ms_ = 0;
  OwnerRecords owner_;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_REPLICA_STATE_H_
