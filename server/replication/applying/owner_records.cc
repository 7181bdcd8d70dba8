#include "server/replication/applying/owner_records.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/types/span.h"
#include "common/status_macros.h"
#include "server/replication/applying/sibling_set.h"
#include "server/replication/clock_skew.h"

namespace quorate {
namespace {

using internal::v1::AppliedResult;
using internal::v1::MergeCommand;

// A key's record after a merge or a sibling write. It points into the command.
struct OwnedRecord {
  const std::string* key = nullptr;
  std::optional<Version> before{};  // the same as `version`: nothing has changed
  Version version{};
  const std::string* value = nullptr;  // null: `united`
  std::string united{};
  bool deleted = false;
  Version follows{};
  uint64_t expiry_us = 0;
  // The loser of two concurrent writes.
  std::optional<internal::v1::LostWrite> lost{};
  bool maybe_lost = false;
  std::optional<internal::v1::ReplacedRecord> replaced{};
};

// The stored state of a key with siblings.
struct StoredSiblings {
  std::optional<Version> version{};
  SiblingSet set{};
};

// Returns whether the allowed clock skew could have reversed the order of the two versions.
bool AreClose(const Version& a, const Version& b) {
  constexpr uint64_t kSkewMaxMicros =
      std::chrono::duration_cast<std::chrono::microseconds>(kClockSkewMax).count();
  const uint64_t one = StampToMicros(a.stamp());
  const uint64_t other = StampToMicros(b.stamp());
  return (one > other ? one - other : other - one) <= kSkewMaxMicros;
}

// Detects a lost write. Each write names the version that its writer had read.
absl::Status FindLost(const MergeCommand& merge, const ReplicaData& data, OwnedRecord* record) {
  const auto stored = data.Read(merge.key());
  if (!stored.ok() || !stored->has_value()) {
    return stored.status();
  }
  const StoredValue& there = **stored;
  const bool replaces = record->version > there.version;
  const Version& older = replaces ? there.version : record->version;
  const Version& known = replaces ? record->follows : there.follows;
  if (known >= older || there.version == Version::FromBytes(merge.earlier())) {
    record->maybe_lost = false;
    return absl::OkStatus();
  }
  if (there.follows.IsNone()) {
    return absl::OkStatus();
  }
  record->maybe_lost = false;
  internal::v1::LostWrite& lost = record->lost.emplace();
  lost.set_key(merge.key());
  lost.set_version(older.ToBytes());
  lost.set_value(replaces ? there.value : merge.value());
  lost.set_deleted(replaces ? there.deleted : merge.deleted());
  lost.set_kept_version((replaces ? record->version : there.version).ToBytes());
  return absl::OkStatus();
}

absl::StatusOr<OwnedRecord> TakeNewer(const MergeCommand& merge, const ReplicaData& data) {
  const auto version = Version::FromBytes(merge.version());
  if (!version) {
    return absl::InternalError("a merge without a version");
  }
  ASSIGN_OR_RETURN(const auto stored, data.Read(merge.key(), 0));
  const std::optional<StoredValue>& current = stored;
  OwnedRecord record{.key = &merge.key(),
                     .before = current ? std::optional(current->version) : std::nullopt,
                     .version = *version,
                     .value = &merge.value(),
                     .deleted = merge.deleted(),
                     .follows = Version::FromBytes(merge.follows()).value_or(Version()),
                     .expiry_us = merge.expiry_us()};
  if (merge.deleted() && record.before < version) {
    internal::v1::ReplacedRecord& replaced = record.replaced.emplace();
    if (current) {
      replaced.set_version(current->version.ToBytes());
      replaced.set_deleted(current->deleted);
      replaced.set_expiry_us(current->expiry_us);
    }
  }
  if (!current || current->version == *version) {
    return record;
  }
  record.maybe_lost = AreClose(current->version, *version);
  if (!record.follows.IsNone()) {
    RETURN_IF_ERROR(FindLost(merge, data, &record));
  }
  record.version = std::max(*version, current->version);
  return record;
}

absl::StatusOr<StoredSiblings> ReadSiblings(const std::string& key, const ReplicaData& data) {
  ASSIGN_OR_RETURN(const auto stored, data.Read(key));
  StoredSiblings met;
  if (stored.has_value()) {
    met.version = stored->version;
    ASSIGN_OR_RETURN(met.set, SiblingSet::FromRecord(stored->value));
  }
  return met;
}

OwnedRecord RecordOf(const std::string& key, const StoredSiblings& met, uint32_t era) {
  return {.key = &key,
          .before = met.version,
          .version = met.set.VersionIn(era),
          .united = met.set.ToRecord(),
          .deleted = met.set.values().empty()};
}

absl::StatusOr<OwnedRecord> UniteSiblings(const MergeCommand& merge, const ReplicaData& data) {
  const auto version = Version::FromBytes(merge.version());
  auto coming = SiblingSet::FromRecord(merge.value());
  if (!version || !coming.ok()) {
    return absl::InternalError("a sibling merge has an invalid version or record");
  }
  ASSIGN_OR_RETURN(auto met, ReadSiblings(merge.key(), data));
  met.set.Unite(*coming);
  return RecordOf(merge.key(), met, version->era());
}

// `digest` may be null.
void Keep(const OwnedRecord& record, const ReplicaData& data, OwnerRecords::Marks* marks,
          RecordDigest* digest) {
  if (digest != nullptr) {
    digest->Replace(*record.key, record.before, record.version);
  }
  if (record.deleted || record.expiry_us != 0) {
    ++marks->deletions;
  }
  data.RecordChange(record.deleted ? kv::v1::WATCH_EVENT_KIND_DELETE : kv::v1::WATCH_EVENT_KIND_PUT,
                    *record.key);
  data.Put(*record.key, {.version = record.version,
                         .value = record.value != nullptr ? *record.value : record.united,
                         .expiry_us = record.expiry_us,
                         .deleted = record.deleted,
                         .follows = record.follows});
}

}  // namespace

absl::StatusOr<AppliedResult> OwnerRecords::Apply(const internal::v1::Command& command,
                                                  uint64_t stamp, const ReplicaData& data,
                                                  Marks* marks) {
  if (command.has_merge()) {
    return Merge(absl::MakeConstSpan(&command.merge(), 1), data, marks);
  }
  if (command.has_merges()) {
    return Merge(command.merges().merges(), data, marks);
  }
  if (command.has_sibling_write()) {
    return Write(command.sibling_write(), stamp, data, marks);
  }
  if (command.has_forget()) {
    return Forget(command.forget(), data);
  }
  marks->fence_epoch = std::max(marks->fence_epoch, command.fence().placement_epoch());
  return AppliedResult();
}

absl::StatusOr<AppliedResult> OwnerRecords::Forget(const internal::v1::ForgetCommand& forget,
                                                   const ReplicaData& data) {
  for (const internal::v1::ForgetCommand::Record& record : forget.records()) {
    const auto version = Version::FromBytes(record.version());
    ASSIGN_OR_RETURN(const auto current, data.VersionOf(record.key()));
    if (version && current.has_value() && *current <= *version) {
      if (digest_ != nullptr) {
        digest_->Remove(record.key(), *current);
      }
      data.Remove(record.key());
    }
  }
  return AppliedResult();
}

template <class Merges>
absl::StatusOr<AppliedResult> OwnerRecords::Merge(const Merges& merges, const ReplicaData& data,
                                                  Marks* marks) {
  AppliedResult result;
  std::vector<OwnedRecord> newer;
  for (const MergeCommand& merge : merges) {
    if (merge.placement_epoch() < marks->fence_epoch) {
      result.set_fenced(true);
      return result;
    }
    ASSIGN_OR_RETURN(auto record,
                     merge.siblings() ? UniteSiblings(merge, data) : TakeNewer(merge, data));
    result.set_version(record.version.ToBytes());
    result.set_maybe_lost(record.maybe_lost);
    if (record.replaced) {
      *result.mutable_replaced() = *std::move(record.replaced);
    }
    if (record.lost) {
      *result.mutable_lost() = *std::move(record.lost);
    }
    if (record.before != record.version) {
      newer.push_back(std::move(record));
    }
  }
  // Write only after all checks have passed, so that the merges are atomic.
  for (const OwnedRecord& record : newer) {
    Keep(record, data, marks, digest_.get());
  }
  return result;
}

absl::StatusOr<AppliedResult> OwnerRecords::Write(const internal::v1::SiblingWriteCommand& write,
                                                  uint64_t stamp, const ReplicaData& data,
                                                  Marks* marks) {
  AppliedResult result;
  if (write.placement_epoch() < marks->fence_epoch) {
    result.set_fenced(true);
    return result;
  }
  ASSIGN_OR_RETURN(auto met, ReadSiblings(write.key(), data));
  met.set.Write(SeenIn(write.seen()), data.replica.value(), stamp,
                write.deleted() ? std::nullopt : std::optional(write.value()));
  if (const size_t count = met.set.values().size();
      count > 1 && !write.deleted() &&
      (count > kSiblingsMax || met.set.ByteSize() > kSiblingBytesMax)) {
    result.set_too_many_siblings(true);
    return result;
  }
  OwnedRecord record = RecordOf(write.key(), met, write.era());
  Keep(record, data, marks, digest_.get());
  result.set_version(record.version.ToBytes());
  result.set_value(std::move(record.united));
  return result;
}

}  // namespace quorate
