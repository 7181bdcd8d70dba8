// The methods of Group that keep its writes and its log within the disk's space.
#include <algorithm>
#include <span>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "server/replication/applying/change_history.h"
#include "server/replication/applying/command_chunks.h"
#include "server/replication/applying/command_keys.h"
#include "server/replication/applying/rewrites.h"
#include "server/replication/no_space.h"
#include "server/replication/permanent_replica.h"
#include "server/replication/raft_groups/group.h"
#include "server/runtime/log.h"
#include "server/storage/data_store.h"

namespace quorate {
namespace {

using Use = DiskSpace::Use;

// A shorter wait for room to apply an entry may only be one for the next measurement.
constexpr Duration kStuckAfter = std::chrono::milliseconds(500);
constexpr uint32_t kWritesUnderWayDelayMs = 20;
// Truncating a shorter log would not be worth the flush that it needs.
constexpr uint64_t kKeptLogBytesMin = uint64_t{16} << 10;

// For a follower that lags, one log may hold this many times what all logs keep otherwise.
constexpr uint64_t kLaggingLogFactor = 4;

// A larger conditional touch counts as a put, because a few of them would use up a small reserve.
constexpr size_t kRenewedBytesMax = size_t{64} << 10;

// Pops need room before they free any. For this long after the last, the next may wait for it.
constexpr Duration kPoppedSpaceReturnsWithin = std::chrono::seconds(15);

// Pops may go this much faster than large touches, since their space soon comes back.
constexpr uint64_t kPopRateFactor = 3;

size_t ValueBytesOf(const internal::v1::EffectsCommand& effects) {
  size_t bytes = 0;
  for (const internal::v1::EffectsCommand::Record& record : effects.records()) {
    bytes += record.value().size();
  }
  // The reply to a pop holds its elements.
  for (const internal::v1::EffectsCommand::Request& request : effects.requests()) {
    bytes += request.response().size() > kSmallRewriteBytes ? request.response().size() : 0;
  }
  return bytes;
}

// A short message does not hold up the pop or delete that it announces.
bool MainlyPublishes(const internal::v1::EffectsCommand& effects) {
  size_t bytes = 0;
  for (const internal::v1::PublishedMessage& message : effects.messages()) {
    bytes += message.ByteSizeLong();
  }
  return effects.adds_no_data() && bytes > (effects.records().empty() ? 0 : kSmallRewriteBytes);
}

// Messages free nothing, so they leave three more units of the disk than pops do.
std::shared_ptr<void> ReserveRoomForPops(DiskSpace& space, const internal::v1::Command& command) {
  if (space.state().level == DiskLevel::kHasRoom || !MainlyPublishes(command.effects())) {
    return nullptr;
  }
  // The logs keep one unit now, and a value counts four times.
  return space.Reserve(Use::kValue, space.KeptLogBytesMax() * 3 / 4);
}

// Rewrites must leave room for deletes, and most of them also for the renewal of small locks.
std::pair<Use, DiskNeed> ClassifyWrite(const WriteRequest& write, const ReplicaSpec& spec) {
  const internal::v1::Command& command = write.command();
  const size_t rewritten = write.rewritten_bytes.value_or(0);
  const bool stores = StoresValue(command);
  const bool renews = MayRenewLock(command);
  const bool touches =
      command.has_touch() || renews ||
      std::ranges::any_of(command.batch().steps(), &internal::v1::BatchStep::has_touch);
  DiskNeed need{.bytes = write.bytes() + rewritten};
  if (MainlyPublishes(command.effects())) {
    need.touches = TouchRoom::kAny;
    return {Use::kValue, need};
  }
  if (!stores && !touches && rewritten == 0) {
    return {Use::kDeletion, need};
  }
  if (rewritten + ValueBytesOf(command.effects()) <= kSmallRewriteBytes && (renews || !touches)) {
    if (!stores) {
      need.touches = TouchRoom::kRenewalsOnly;
      return {Use::kRenewal, need};
    }
    if (command.has_load() || command.has_copy() || command.merges().loaded() != 0) {
      need.stops_at = DiskLevel::kLow;
      return {Use::kCopy, need};
    }
  }
  // Coordinators refuse new values. What still reaches an owner repairs it, or ends an atomic read.
  if (!stores && rewritten <= (renews ? kRenewedBytesMax : kSmallRewriteBytes)) {
    need.touches = TouchRoom::kAny;
  } else if (!spec.owner || IsPermanent(spec.self)) {
    need.stops_at = DiskLevel::kFull;
  }
  return {Use::kValue, need};
}

// Returns the bytes per second at which full replicas can report a lack of room in time.
uint64_t LargeTouchRate(const ImpairedNodes& nodes, const ReplicaSpec& spec, const DiskNeed& need) {
  uint64_t bytes = uint64_t{32} << 20;
  for (const auto& [replica, node] : spec.members) {
    if (const Impairment each = ImpairmentOf(nodes, node); each.HasRoomFor(need)) {
      bytes = std::min(bytes, each.write_bytes_max);
    }
  }
  return bytes / 4;
}

// Returns whether a follower takes no entries now. Its room must not count towards a majority, or a
// follower without room would commit the writes in its place, until that one is exhausted.
bool TakesNoEntries(const raft::RaftStatus& status, ReplicaId replica) {
  const auto it = std::ranges::find(status.followers, replica, &raft::FollowerProgress::replica);
  return it != status.followers.end() && (it->awaits_snapshot || !it->recently_active);
}

size_t CountTakingEntries(const raft::RaftStatus& status, std::span<const ReplicaId> replicas) {
  return static_cast<size_t>(std::ranges::count_if(
      replicas, [&](ReplicaId each) { return !TakesNoEntries(status, each); }));
}

// Removes the followers that would hold too much of the log. They get a snapshot instead.
void DropFarBehind(const GroupLog& log, uint64_t all_bytes_max, raft::RaftStatus* status) {
  std::erase_if(status->followers, [&](const raft::FollowerProgress& each) {
    const uint64_t held = each.awaits_snapshot ? log.ByteSize() : log.BytesAfter(each.match);
    return held / kLaggingLogFactor > all_bytes_max;
  });
}

// The first chunk needs room for the whole command. The others reach only the log, until the last
// brings the command to the data store.
// One command's end and the next one's start are not added up, since they always travel together.
size_t BytesToCount(const std::vector<raft::Entry>& entries) {
  size_t sum = 0;
  size_t largest = 0;
  for (const raft::Entry& entry : entries) {
    if (IsChunk(entry)) {
      const internal::v1::CommandChunk end = FirstOrLastChunk(entry);
      largest = std::max<size_t>(largest, end.command_bytes() / (end.chunks_before() > 0 ? 2 : 1));
      sum += entry.ByteSize() / 2;
    } else if (entry.kind == raft::EntryKind::kCommand) {
      sum += entry.ByteSize();
    }
  }
  return std::max(sum, largest);
}

Refusal NoSpaceOn(NodeId node, bool is_lasting, bool takes_deletes = true) {
  const absl::Status error = NoSpaceError(node, is_lasting, takes_deletes);
  return {.reason = ReasonOf(error),
          .message = std::string(error.message()),
          .retry_delay_ms = DetailOf(error).value_or(kv::v1::ErrorDetail()).retry_delay_ms(),
          .field = kDiskQuota};
}

Refusal NoSpaceHere(NodeId self, DiskState own, DiskSpace::Fit fit, bool may_pass) {
  const bool is_lasting =
      fit == DiskSpace::Fit::kNo && !may_pass && (own.lasting || own.level == DiskLevel::kHasRoom);
  Refusal refusal =
      NoSpaceOn(self, is_lasting, /*takes_deletes=*/own.level != DiskLevel::kExhausted);
  refusal.retry_delay_ms =
      fit == DiskSpace::Fit::kLater ? kWritesUnderWayDelayMs : refusal.retry_delay_ms;
  return refusal;
}

Refusal SlowedForFullDisks(std::string_view what) {
  return {.reason = kv::v1::REASON_QUEUE_FULL,
          .message = fmt::format("{} are slowed down, because disks are full", what),
          .retry_delay_ms = kFreeingSpaceDelayMs,
          .field = kDiskQuota};
}

bool HasOtherMembers(const ReplicaSpec& spec) {
  return spec.members.size() > (spec.IsReadReplica(spec.self) ? 0 : 1);
}

Refusal LeaderStillApplies() {
  return {.reason = kv::v1::REASON_NO_LEADER,
          .message = "the new leader is still applying earlier writes",
          .retry_delay_ms = kWritesUnderWayDelayMs};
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

// Replicas drop old changes when they apply an entry, and full disks may let no write in.
void Group::AgeChangesIfSpaceIsShort(MonotonicTime now) {
  const std::chrono::milliseconds idle_max(
      std::max<uint64_t>(5000, spec_.changes_ms / kMarksInKeepTime));
  constexpr int kCleanupEntriesMax = 3;  // a follower may hear late that none are kept
  const auto is_short = [this](const auto& member) {
    return ImpairmentOf(*impaired_, member.second).disk.level != DiskLevel::kHasRoom;
  };
  if (impaired_->empty() || !IsLeader() || spec_.group.IsZero() || spec_.owner ||
      pause_.HoldsWrites() || now < times_.last_at() + idle_max ||
      cleanup_entries_ == kCleanupEntriesMax || std::ranges::none_of(spec_.members, is_short) ||
      IsExhausted(self_node_) || WhyNoMajorityFor({})) {
    return;
  }
  cleanup_entries_ += ProposeExpire(0, now).ok() && spec_.changes_ms == 0 ? 1 : 0;
}

bool Group::IsExhausted(NodeId node) const {
  return !spec_.group.IsZero() &&
         ImpairmentOf(*impaired_, node).disk.level == DiskLevel::kExhausted;
}

// Returns whether this replica has long lacked room to apply its log, so that another should serve.
bool Group::IsStuck(MonotonicTime now) const {
  return awaits_space_ && now - *awaits_space_ >= kStuckAfter && HasOtherMembers(spec_) &&
         context_->space->state().level >= DiskLevel::kFull;
}

// A committed entry cannot be refused, however late it is applied.
void Group::CountUnapplied() {
  DiskSpace::Unapplied now;
  if (InService() && applied_ < handed_over_ && !awaits_space_) {
    now.applying = static_cast<int64_t>(log_->BytesAfter(before_chunks_.value_or(applied_)));
  } else if (InService()) {
    now.proposed = static_cast<int64_t>(log_->BytesAfter(applied_));
  }
  if (context_->space != nullptr) {
    context_->space->CountUnapplied(now, &unapplied_);
  }
}

// A write that has waited for a lock or a snapshot is counted again.
void Group::CountRecentValues(WriteRequest& write, MonotonicTime now) {
  if (!InService() || !IsLeader()) {
    return;
  }
  recent_values_.Lead(node_.term(), *log_, applied_);
  recent_values_.Update(applied_, now);
  if (!KeysRewrittenBy(write.command()).empty()) {
    ProposeGathered(now);
    // Both may count the same values. If not, the room taken for the log covers the smaller.
    write.rewritten_bytes =
        std::max(write.rewritten_bytes.value_or(0), recent_values_.RewrittenBy(write.command()));
  }
}

// To drop a message is always safe. The leader sends the entries again.
bool Group::TakeSpace(const raft::Message& message) const {
  if (awaits_space_ && std::holds_alternative<raft::TimeoutNowRequest>(message.body)) {
    return false;  // as the leader, it could not even serve reads
  }
  const auto* const append = std::get_if<raft::AppendRequest>(&message.body);
  if (append == nullptr || context_->space == nullptr || spec_.group.IsZero()) {
    return true;
  }
  const size_t bytes = BytesToCount(append->entries);
  return bytes == 0 ||
         (!awaits_space_ && context_->space->Take(Use::kFollower, bytes) == DiskSpace::Fit::kYes);
}

std::optional<Refusal> Group::WhyNoMajorityFor(const DiskNeed& need, bool expects_space) const {
  const std::vector<ReplicaId>& voters = node_.configuration().voters;
  absl::InlinedVector<ReplicaId, 8> with_room;
  size_t freeing = 0;
  NodeId without_room;
  for (const ReplicaId voter : voters) {
    const Impairment impairment = ImpairmentOf(*impaired_, NodeOf(voter));
    if (!impairment.HasRoomFor(need)) {
      without_room = NodeOf(voter);
    } else if (!impairment.dead) {
      with_room.push_back(voter);
    }
    freeing += impairment.IsTooFullFor(need) && !impairment.disk.lasting ? 1 : 0;
  }
  // A copy must not be what fills even one disk.
  const size_t needed = need.stops_at == DiskLevel::kLow ? voters.size() : (voters.size() / 2) + 1;
  if (without_room.IsZero() || CountTakingEntries(node_.Status(), with_room) >= needed) {
    return std::nullopt;
  }
  return NoSpaceOn(without_room,
                   /*is_lasting=*/freeing == 0 && !expects_space && with_room.size() < needed,
                   /*takes_deletes=*/!IsExhausted(without_room));
}

std::optional<Refusal> Group::TakeSpace(const WriteRequest& write) const {
  const internal::v1::Command& command = write.command();
  // A move needs the fence, and a purge frees space.
  if (context_->space == nullptr || spec_.group.IsZero() || command.has_fence() ||
      command.has_forget()) {
    return std::nullopt;
  }
  const auto [use, need] = ClassifyWrite(write, spec_);
  const bool pops = command.has_effects() && need.touches == TouchRoom::kAny;  // or publishes
  const bool expects_space = pops && context_->Now() < frees_space_until_;
  if (auto refusal = impaired_->empty() ? std::nullopt : WhyNoMajorityFor(need, expects_space)) {
    return refusal;
  }
  // Either the others are full too and will soon report it, or one of them is about to take over.
  const DiskState own = context_->space->state();
  if (awaits_space_ || (own.level >= need.stops_at && !own.lasting)) {
    return NoSpaceOn(self_node_, /*is_lasting=*/false);
  }
  if (!spec_.owner && !recent_values_.IsComplete() && !KeysRewrittenBy(command).empty()) {
    return LeaderStillApplies();
  }
  // It takes a second to truncate a log, or to hear that a follower lacks room. Faster writes would
  // leave that follower in need of a snapshot, which does not fit its disk.
  if (need.touches == TouchRoom::kAny &&
      (pops ? spec_.members.size() > 1 : write.rewritten_bytes > kSmallRewriteBytes) &&
      ((pops && context_->space->NeedsSpace()) ||
       WhyNoMajorityFor({.stops_at = DiskLevel::kFull})) &&
      context_->space->Throttle(
          need.bytes, (pops ? kPopRateFactor : 1) * LargeTouchRate(*impaired_, spec_, need))) {
    return SlowedForFullDisks(pops ? "writes" : "touches of large values");
  }
  const std::shared_ptr<void> reserved = ReserveRoomForPops(*context_->space, command);
  const DiskSpace::Fit fit = context_->space->Take(use, need.bytes);
  if (fit == DiskSpace::Fit::kYes) {
    frees_space_until_ = pops ? context_->Now() + kPoppedSpaceReturnsWithin : frees_space_until_;
    return std::nullopt;
  }
  // A recent value may never be stored.
  return NoSpaceHere(self_node_, own, fit,
                     /*may_pass=*/expects_space || recent_values_.RewrittenBy(command) != 0);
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
  DropFarBehind(*log_, all_bytes_max, &status);
  // No flush gets past chunks whose command is incomplete, so none is asked for.
  const raft::LogIndex storable = before_chunks_.value_or(status.last_index);
  status.applied = std::min(status.applied, storable);
  // After the status: a snapshot that is opened from now on has all that was applied then.
  const bool sends_snapshot = slot_->snapshots_open > 0;
  const raft::LogIndex last = log_compaction_.Poll(
      status,
      {.log_bytes = log_->ByteSize(),
       .last_by_size = std::min(log_->LastBefore(keep_bytes), storable),
       .flushed = context_->data->FlushedIndex(spec_.self),
       .sends_snapshot = sends_snapshot,
       .moves = IsLeader() && (spec_.moving || HasStrayed(spec_, status.configuration))},
      now);
  if (!last.IsZero() && node_.CompactTo(last)) {
    log_compaction_.Drop(last);
    LogDebug("replica/log_cut", {{"group", spec_.group.value()}, {"behind", last.value()}});
  }
}

}  // namespace quorate
