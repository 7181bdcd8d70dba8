// The methods of Group that keep its writes and its log within the disk's space.
#include <algorithm>

#include "server/replication/applying/command_keys.h"
#include "server/replication/no_space.h"
#include "server/replication/permanent_replica.h"
#include "server/replication/raft_groups/group.h"
#include "server/runtime/log.h"
#include "server/storage/data_store.h"

namespace quorate {
namespace {

using Use = DiskSpace::Use;

constexpr uint32_t kWritesUnderWayDelayMs = 20;
// Truncating a shorter log would not be worth the flush that it needs.
constexpr uint64_t kKeptLogBytesMin = uint64_t{16} << 10;

// For a follower that lags, one log may hold this many times what all logs keep otherwise.
constexpr uint64_t kLaggingLogFactor = 4;

Use UseOf(const internal::v1::Command& command) {
  if (!StoresValue(command)) {
    return Use::kDeletion;
  }
  return command.has_load() || command.has_copy() || command.merges().loaded() != 0 ? Use::kCopy
                                                                                    : Use::kValue;
}

Refusal NoSpaceOn(NodeId node, bool is_lasting) {
  const absl::Status error = NoSpaceError(node, is_lasting);
  return {.reason = ReasonOf(error),
          .message = std::string(error.message()),
          .retry_delay_ms = DetailOf(error).value_or(kv::v1::ErrorDetail()).retry_delay_ms(),
          .field = kDiskQuota};
}

}  // namespace

void Group::OnImpairedChanged(MonotonicTime now) {
  if (MustStayAwake()) {
    node_.Wake(now);
  }
  if (InService() && ImpairmentOf(*impaired_, self_node_).disk.level != DiskLevel::kHasRoom) {
    TruncateLog(node_.Status(), now);  // a quiet group's turn may be minutes away
  }
}

bool Group::IsExhausted(NodeId node) const {
  return !spec_.group.IsZero() &&
         ImpairmentOf(*impaired_, node).disk.level == DiskLevel::kExhausted;
}

// To drop a message is always safe. The leader sends the entries again.
bool Group::TakeSpace(const raft::Message& message) const {
  const auto* const append = std::get_if<raft::AppendRequest>(&message.body);
  if (append == nullptr || context_->space == nullptr || spec_.group.IsZero()) {
    return true;
  }
  size_t bytes = 0;
  for (const raft::Entry& entry : append->entries) {
    bytes += entry.kind == raft::EntryKind::kCommand ? entry.ByteSize() : 0;
  }
  return bytes == 0 || context_->space->Take(Use::kFollower, bytes) == DiskSpace::Fit::kYes;
}

std::optional<Refusal> Group::WhyNoMajorityBelow(DiskLevel level, size_t bytes) const {
  const std::vector<ReplicaId>& voters = node_.configuration().voters;
  size_t with_room = 0;
  size_t freeing = 0;
  NodeId without_room;
  for (const ReplicaId voter : voters) {
    const Impairment impairment = ImpairmentOf(*impaired_, NodeOf(voter));
    const bool has_room = impairment.disk.level < level && bytes <= impairment.write_bytes_max;
    with_room += has_room && !impairment.dead ? 1 : 0;
    freeing += impairment.disk.level >= level && !impairment.disk.lasting ? 1 : 0;
    without_room = has_room ? without_room : NodeOf(voter);
  }
  // A copy must not be what fills even one disk.
  const size_t needed = level == DiskLevel::kLow ? voters.size() : (voters.size() / 2) + 1;
  if (without_room.IsZero() || with_room >= needed) {
    return std::nullopt;
  }
  return NoSpaceOn(without_room, /*is_lasting=*/freeing == 0);
}

std::optional<Refusal> Group::TakeSpace(const WriteRequest& write) const {
  const internal::v1::Command& command = write.command();
  // A move needs the fence, and a purge frees space.
  if (context_->space == nullptr || spec_.group.IsZero() || command.has_fence() ||
      command.has_forget()) {
    return std::nullopt;
  }
  const Use use = UseOf(command);
  // Coordinators refuse new values. What still reaches an owner repairs it, or ends an atomic read.
  const bool is_new_value = use == Use::kValue && (!spec_.owner || IsPermanent(spec_.self));
  const DiskLevel stops_at = use == Use::kCopy ? DiskLevel::kLow
                             : is_new_value    ? DiskLevel::kFull
                                               : DiskLevel::kExhausted;
  if (auto refusal =
          impaired_->empty() ? std::nullopt : WhyNoMajorityBelow(stops_at, write.bytes())) {
    return refusal;
  }
  // Either the others are full too and will soon report it, or one of them is about to take over.
  const DiskState own = context_->space->state();
  if (own.level >= stops_at && !own.lasting) {
    return NoSpaceOn(self_node_, /*is_lasting=*/false);
  }
  // A touch writes its value again, and must leave room for deletes.
  const DiskSpace::Fit fit =
      context_->space->Take(command.has_touch() ? Use::kValue : use, write.bytes());
  if (fit == DiskSpace::Fit::kYes) {
    return std::nullopt;
  }
  Refusal refusal = NoSpaceOn(
      self_node_, fit == DiskSpace::Fit::kNo && (own.lasting || own.level == DiskLevel::kHasRoom));
  refusal.retry_delay_ms =
      fit == DiskSpace::Fit::kLater ? kWritesUnderWayDelayMs : refusal.retry_delay_ms;
  return refusal;
}

void Group::TruncateLog(raft::RaftStatus status, MonotonicTime now) {
  std::erase_if(status.followers, [this](const auto& each) {
    return IsExhausted(NodeOf(each.replica)) &&
           ImpairmentOf(*impaired_, NodeOf(each.replica)).disk.lasting;
  });
  const uint64_t all_bytes_max =
      context_->space == nullptr ? UINT64_MAX : context_->space->KeptLogBytesMax();
  const uint64_t keep_bytes =
      std::min(context_->options.log_keep_bytes,
               std::max(all_bytes_max / context_->replicas, kKeptLogBytesMin));
  log_compaction_.Keep(keep_bytes);
  if (log_->ByteSize() / kLaggingLogFactor > all_bytes_max) {
    status.followers.clear();  // they get a snapshot instead
  }
  // After the status: a snapshot that is opened from now on has all that was applied then.
  const bool sends_snapshot = slot_->snapshots_open > 0;
  const raft::LogIndex last =
      log_compaction_.Poll(status,
                           {.log_bytes = log_->ByteSize(),
                            .last_by_size = log_->LastBefore(keep_bytes),
                            .flushed = context_->data->FlushedIndex(spec_.self),
                            .sends_snapshot = sends_snapshot,
                            .moves = spec_.moving && IsLeader()},
                           now);
  if (!last.IsZero() && node_.CompactTo(last)) {
    log_compaction_.Drop(last);
    LogDebug("replica/log_cut", {{"group", spec_.group.value()}, {"behind", last.value()}});
  }
}

}  // namespace quorate
