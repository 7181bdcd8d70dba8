#ifndef SERVER_REPLICATION_APPLYING_REPLICA_STATE_H_
#define SERVER_REPLICATION_APPLYING_REPLICA_STATE_H_

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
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
#include "server/replication/applying/transaction_table.h"
#include "server/replication/cluster_applier.h"
#include "server/replication/lease_view.h"
#include "server/replication/replica_answers.h"
#include "server/replication/replica_spec.h"
#include "server/storage/data_store.h"

namespace quorate {

// A replica's state machine. It turns committed entries into batched writes, using KeyWrites,
// BatchWrites, TransactionWrites, ExpiryIndex and OwnerRecords. Equal logs give equal states,
// including the deduplication table and rolling hash: nothing here reads a clock, the spec's node
// list or other local state. Only the stored change history may differ between replicas
// (change_history.h).
//
// The group and pending ApplyWork share ownership. Only its apply loop uses it.
class ReplicaState {
 public:
  // `meta` and `deduplication` come from the store.
  ReplicaState(const ReplicaSpec& spec, internal::v1::ReplicaMeta meta,
               DeduplicationTable deduplication, CacheKeeper* caches = nullptr);

  struct Outcome {
    // The answer for the proposer. An error means that the entry is applied, but was rejected.
    absl::StatusOr<WriteAnswer> answer;
    uint64_t expired = 0;  // the number of records that expired
    // The changed keys. Null if there are none, or GatherChanges has not asked for them.
    std::shared_ptr<const internal::v1::ChangeRow> changes{};
    // What Redis clients have published, or null. It is never stored.
    std::shared_ptr<const internal::v1::ChangeRow> messages{};
    // If set, the entry changed nothing, and its command must be proposed again after this lock.
    std::optional<KeyLock> blocked_by{};
  };

  // Sets whether later entries collect their changes. `keep_ms` is ReplicaSpec::changes_ms.
  void GatherChanges(bool watched, uint64_t keep_ms) {
    gathers_ = watched || keep_ms != 0;
    keep_changes_ms_ = keep_ms;
  }

  // Extends the hash of all earlier entries by `entry`. The hash of an empty log is 0.
  [[nodiscard]] static uint64_t RollingHash(uint64_t previous, const raft::Entry& entry);

  // Returns `known` if it is set, and otherwise decodes the entry's command into `scratch`. Returns
  // null if the entry is not a command or is corrupt.
  [[nodiscard]] static const internal::v1::Command* Decode(const raft::Entry& entry,
                                                           const internal::v1::Command* known,
                                                           internal::v1::Command* scratch);
  // Returns whether the command reads a range. Range reads do not see pending writes.
  [[nodiscard]] static bool NeedsEmptyBatch(const internal::v1::Command& command) {
    return command.has_expire();
  }

  // Returns the group time of the command if it is applied next.
  [[nodiscard]] uint64_t AgeAt(const internal::v1::Command& command) const;
  // Returns whether the command, if applied next, first removes its keys' overdue records.
  [[nodiscard]] bool FindsOverdue(const internal::v1::Command& command) const;

  // Applies the entry after meta().applied_index, with the `command` from Decode, or for a last
  // chunk from JoinChunks. An error means that this build cannot apply it, or that the store is
  // damaged (kDataLoss). The entry has then written nothing except removals of overdue records, and
  // no later entry may be applied.
  absl::StatusOr<Outcome> Apply(const raft::Entry& entry, const internal::v1::Command* command,
                                const DataStore& data, ClusterApplier* cluster, ApplyBatch* batch);

  // Returns whether this replica is the only voter now, but will not be after the next `entry`.
  [[nodiscard]] bool StopsBeingSoleVoter(const raft::Entry& entry) const;

  // Sets the initial membership. A `base` without voters means that it is not known yet.
  void BeginWith(const raft::Configuration& base) {
    if (!base.voters.empty()) {
      meta_.set_configuration(raft::EncodeConfiguration(base));
    }
  }
  // Call this after a snapshot has replaced the replica's data.
  void Reload(internal::v1::ReplicaMeta meta, DeduplicationTable deduplication) {
    owner_.DropDigest();
    before_chunks_.reset();
    meta_ = std::move(meta);
    deduplication_ = std::move(deduplication);
  }

  // Whoever loads the replica's meta record fills this with the records that it lists.
  [[nodiscard]] TransactionTable& transactions() { return transactions_; }
  [[nodiscard]] const TransactionTable& transactions() const { return transactions_; }
  // Holds DiskSpace's reservations, by the log index of the prepare. They are not replicated.
  [[nodiscard]] auto& space_for_resolves() { return space_for_resolves_; }

  // Returns a quorum owner's digest. From the first call on, every write updates it.
  [[nodiscard]] RecordDigest& KeepDigest() { return owner_.KeepDigest(); }

  [[nodiscard]] GroupId group() const { return group_; }
  [[nodiscard]] ReplicaId replica() const { return replica_; }
  [[nodiscard]] bool is_cache() const { return is_cache_; }
  // The deduplication fields are only updated by MetaToStore.
  [[nodiscard]] const internal::v1::ReplicaMeta& meta() const { return meta_; }
  // Returns the newest version assigned here, or an empty one if nothing was ever applied.
  [[nodiscard]] Version LastVersion() const {
    return meta_.last_stamp() == 0 ? Version() : Version::Make(meta_.era(), meta_.last_stamp());
  }
  [[nodiscard]] LogPosition Position() const {
    return {.era = meta_.era(), .index = meta_.applied_index()};
  }
  // Returns the meta record to write in the same batch as the applied entries. Amid the chunks of a
  // command it is the one from before them, so that a restart, a snapshot and the log keep them
  // all.
  [[nodiscard]] const internal::v1::ReplicaMeta& MetaToStore();
  // Returns the index of that record if the last entry was such a chunk.
  [[nodiscard]] std::optional<raft::LogIndex> IndexBeforeChunks() const {
    return before_chunks_ == nullptr
               ? std::nullopt
               : std::optional(raft::LogIndex(before_chunks_->applied_index()));
  }
  // Returns whether it has only a part of a restore: a state that the keyspace never had.
  [[nodiscard]] bool AwaitsLoad() const { return needs_load_ && meta_.loaded() != kAllLoaded; }
  // A raft group's time stands still between the first load and the last, so nothing expires.
  // A forced recovery ends that for all replicas alike, since it replaces them all.
  [[nodiscard]] bool IsBeingLoaded() const {
    return AwaitsLoad() && meta_.loaded() != 0 && !IsGroupOfOwner(group_);
  }
  // The source of a copy is fenced for its cutover, and the target is unopened until then. Neither
  // serves clients, and nothing expires in them (docs/internals/repartitioning.md).
  [[nodiscard]] bool IsFenced() const { return IsThisEra(meta_.fenced_era()); }
  [[nodiscard]] bool IsUnopened() const { return IsThisEra(meta_.unopened_era()); }
  [[nodiscard]] bool IsClosed() const { return IsFenced() || IsUnopened(); }
  // Returns whether the last ExpireCommand left rows that were due.
  [[nodiscard]] bool due_left() const { return due_left_; }
  [[nodiscard]] const DeduplicationTable& deduplication() const { return deduplication_; }
  // If not empty, the reason why nothing more may be applied or read.
  [[nodiscard]] const std::string& fault() const { return fault_; }
  // Returns whether the fault is local damage, rather than an entry that cannot be applied.
  [[nodiscard]] bool damaged() const { return damaged_; }
  void Quarantine(std::string why, bool damaged) {
    fault_ = std::move(why);
    damaged_ = damaged;
  }

 private:
  // Calls ApplyCommand, with a CacheLedger if the keyspace is a cache.
  absl::StatusOr<Outcome> ApplyCounted(const internal::v1::Command& command, uint64_t index,
                                       ReplicaData data, ClusterApplier* cluster);
  absl::StatusOr<Outcome> ApplyCommand(const internal::v1::Command& command, uint64_t index,
                                       const ReplicaData& data, ClusterApplier* cluster);
  // Returns the outcome of a command that a lock stops, or nullopt if none does.
  absl::StatusOr<std::optional<Outcome>> MeetLocks(const internal::v1::Command& command,
                                                   uint64_t through_us, const ReplicaData& data);
  // The rest of ApplyCommand, once none of the command's keys has a hidden record.
  absl::StatusOr<Outcome> ApplyBody(const internal::v1::Command& command, uint64_t index,
                                    const ReplicaData& data, ClusterApplier* cluster);
  absl::StatusOr<Outcome> ApplyTransaction(const internal::v1::Command& command, uint64_t index,
                                           uint64_t stamp, const ReplicaData& data);
  // Takes the stamp, and remembers the result for retries.
  absl::StatusOr<Outcome> Conclude(const internal::v1::Command& command, uint64_t index,
                                   uint64_t stamp,
                                   absl::StatusOr<internal::v1::AppliedResult> result,
                                   ApplyBatch* batch);
  absl::StatusOr<Outcome> ApplyToCluster(const internal::v1::ClusterCommand& command,
                                         uint64_t stamp, ClusterApplier* cluster,
                                         ApplyBatch* batch);
  absl::StatusOr<internal::v1::AppliedResult> ApplyOwnerCommand(
      const internal::v1::Command& command, uint64_t stamp, const ReplicaData& data);
  absl::StatusOr<Outcome> ApplyExpire(const internal::v1::ExpireCommand& command, uint64_t stamp,
                                      const ReplicaData& data);
  Outcome ApplyLoad(const internal::v1::LoadCommand& load, uint64_t stamp, const ReplicaData& data);
  Outcome ApplyEffects(const internal::v1::Command& command, uint64_t index, uint64_t stamp,
                       const ReplicaData& data);
  // These are in replica_state_copy.cc.
  absl::StatusOr<Outcome> ApplyWhileClosed(const internal::v1::Command& command, uint64_t index,
                                           const ReplicaData& data);
  absl::StatusOr<WriteAnswer> ApplyCopy(const internal::v1::Command& command, uint64_t index,
                                        const ReplicaData& data);
  [[nodiscard]] absl::Status CheckSettled() const;
  void LoadCopy(const internal::v1::CopyCommand& load, uint64_t index, const ReplicaData& data);
  void OpenCopy();
  [[nodiscard]] bool IsThisEra(uint32_t era) const { return era != 0 && era == meta_.era(); }
  // Returns the result of a PauseCommand.
  [[nodiscard]] internal::v1::AppliedResult PositionAfter(uint64_t index, uint64_t stamp) const;
  // Applies a non-atomic batch.
  absl::StatusOr<Outcome> ApplySteps(const internal::v1::Command& command, uint64_t index,
                                     const ReplicaData& data);

  // Records the entry as applied: index, term, rolling hash.
  void Advance(const raft::Entry& entry);
  // Does that for a chunk before the last.
  void PassChunk(const raft::Entry& entry);
  // Adds the answers of the entry at `index` to the deduplication table and the batch.
  void Remember(internal::v1::RequestRow row, uint64_t index, ApplyBatch* batch);
  internal::v1::AppliedResult ApplyTrim(uint64_t before_us, ApplyBatch* batch);

  const GroupId group_;
  const ReplicaId replica_;
  const RoutingRule routing_;
  const bool needs_load_;
  const bool is_cache_;
  CacheKeeper* const caches_;
  internal::v1::ReplicaMeta meta_;
  std::unique_ptr<const internal::v1::ReplicaMeta> before_chunks_;  // see MetaToStore
  DeduplicationTable deduplication_;
  TransactionTable transactions_;
  std::map<uint64_t, std::shared_ptr<void>> space_for_resolves_;
  std::string fault_;
  bool damaged_ = false;
  bool due_left_ = false;
  bool gathers_ = false;
  uint64_t keep_changes_ms_ = 0;
  OwnerRecords owner_;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_REPLICA_STATE_H_
