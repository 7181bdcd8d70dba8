#include "server/jobs/backup/record_loads.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/container/flat_hash_set.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "proto/feature_level.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/cluster/state/replica_specs.h"
#include "server/quorum/quorum_view.h"
#include "server/replication/applying/sibling_set.h"
#include "server/replication/expiry_time.h"
#include "server/service/validate.h"

namespace quorate {
namespace {

using internal::v1::Command;
using kv::v1::LoadRecordsRequest;
using kv::v1::StoredRecord;

// Later stamps are lowered, or a wrong clock of the source would set this cluster's time.
constexpr int64_t kStampAheadUsMax = 60'000'000;
// Merging owners after a network partition can give more siblings than a write allows.
constexpr int kLoadedSiblingsMax = 1024;
// The year 10000. Adding a ttl to it cannot overflow.
constexpr uint64_t kTtlsFromUsMax = 253'402'300'800'000'000;

// Returns what is wrong with the record, or null.
const char* FaultOfRecord(const StoredRecord& record, const GroupPlace& place) {
  const kv::v1::KeyspacePolicy& policy = place.keyspace->policy();
  if (record.key().empty() || record.key().size() > kKeyBytesMax ||
      PartitionOfKey(record.key(), RoutingRuleOf(*place.keyspace), policy.partitions()) !=
          place.placement->partition()) {
    return "its key is empty, too long, or of another partition";
  }
  if (record.deleted() ? IsQuorum(*place.keyspace) : record.version().size() != Version::kSize) {
    return "it has no version of 16 bytes, or is a deletion in a quorum keyspace";
  }
  if (record.ttl_ms() > kTtlMsMax || (record.ttl_ms() != 0 && KeepsSiblings(policy))) {
    return "the keyspace does not allow its ttl";
  }
  return record.siblings_size() <= (KeepsSiblings(policy) ? kLoadedSiblingsMax : 0)
             ? nullptr
             : "it has too many siblings";
}

// Checks the records, and gives them their versions in this keyspace.
absl::Status AdoptRecords(const GroupPlace& place, WallMicros now_us, LoadRecordsRequest* request) {
  const uint32_t era = EraOf(*place.keyspace, *place.placement);
  uint64_t last = request->after();
  absl::flat_hash_set<std::string_view, std::hash<std::string_view>> keys;
  for (StoredRecord& record : *request->mutable_records()) {
    const char* const fault =
        record.number() <= std::exchange(last, record.number()) || last > request->through()
            ? "its number is out of order"
            : FaultOfRecord(record, place);
    if (fault != nullptr) {
      return InvalidField("records", fmt::format("number {}: {}", record.number(), fault));
    }
    if (IsQuorum(*place.keyspace) && !keys.insert(record.key()).second) {
      return InvalidField("records",
                          fmt::format("number {}: its key is a duplicate", record.number()));
    }
    if (const auto version = Version::FromBytes(record.version())) {
      const uint64_t stamp =
          std::clamp<uint64_t>(version->stamp(), 1, StampFromMicros(now_us + kStampAheadUsMax));
      record.set_version(Version::Make(era, stamp, version->tie()).ToBytes());
    }
  }
  return absl::OkStatus();
}

absl::Status CheckTtlsCanCount(const ClusterView& view, const GroupPlace& place,
                               const LoadRecordsRequest& request, const LoadTime& now) {
  if (request.ttls_from_us() == 0) {
    return absl::OkStatus();
  }
  if (request.ttls_from_us() > kTtlsFromUsMax) {
    return InvalidField("ttls_from_us", "must be before the year 10000");
  }
  if (view.feature_level() < kStopsCountFrom) {  // the caller may know of a later upgrade
    return MakeError(kv::v1::REASON_TOO_STALE, kv::v1::OUTCOME_NOT_DONE,
                     "ttls cannot count from the snapshot until all nodes are upgraded");
  }
  return now.agreed_us || IsQuorum(*place.keyspace)
             ? absl::OkStatus()
             : MakeError(kv::v1::REASON_TOO_STALE, kv::v1::OUTCOME_NOT_DONE,
                         "no majority of the nodes agrees on the time of day, so it is unknown "
                         "which keys have expired: start the nodes and set their clocks, or begin "
                         "anew with --freeze-ttls");
}

// The dots of siblings named owners of the source. Here they get owner 0, which never writes.
SiblingSet SiblingsOf(StoredRecord* record) {
  SiblingSet set;
  uint64_t stamp = 0;
  for (int i = record->siblings_size() - 1; i >= 0; --i) {
    set.Write({}, /*owner=*/0, ++stamp, std::move(*record->mutable_siblings(i)));
  }
  set.Write({}, /*owner=*/0, ++stamp, std::move(*record->mutable_value()));
  return set;
}

Command MergesOf(const QuorumPartition& partition, WallMicros now_us, LoadRecordsRequest* request) {
  const uint64_t ttls_from_us =
      request->ttls_from_us() != 0 ? request->ttls_from_us() : static_cast<uint64_t>(now_us);
  Command command;
  command.mutable_merges()->set_loaded(request->through());
  for (StoredRecord& record : *request->mutable_records()) {
    internal::v1::MergeCommand& merge = *command.mutable_merges()->add_merges();
    merge.set_key(std::move(*record.mutable_key()));
    merge.set_placement_epoch(partition.placement_epoch);
    if (partition.siblings) {
      const SiblingSet set = SiblingsOf(&record);
      merge.set_siblings(true);
      merge.set_version(set.VersionIn(partition.era).ToBytes());
      merge.set_value(set.ToRecord());
    } else {
      merge.set_version(std::move(*record.mutable_version()));
      merge.set_value(std::move(*record.mutable_value()));
      merge.set_expiry_us(ExpiryAfter(record.ttl_ms(), ttls_from_us));
    }
  }
  return command;
}

// Lowers `loaded` to what the owner has.
Coroutine<> LoadOwner(PartitionClient* partition_client, QuorumPartition::Owner owner,
                      const Command* command, MonotonicTime deadline, uint64_t* loaded) {
  const auto answer =
      co_await partition_client->SendToOwner(owner.node, owner.replica, *command, deadline);
  if (!answer.ok() || answer->fenced()) {
    co_return MakeError(
        kv::v1::REASON_TOO_FEW_OWNERS, kv::v1::OUTCOME_UNKNOWN,
        fmt::format("a restore needs all owners of a quorum partition; {}",
                    answer.ok() ? "it is moving" : std::string(answer.status().message())));
  }
  *loaded = std::min(*loaded, answer->loaded());
  co_return absl::OkStatus();
}

}  // namespace

Coroutine<kv::v1::LoadRecordsResponse> LoadRecords(PartitionClient* partition_client,
                                                   SharedView view, GroupPlace place,
                                                   LoadRecordsRequest request, LoadTime now,
                                                   MonotonicTime deadline) {
  absl::Status status = AdoptRecords(place, now.own_us, &request);
  if (status.Update(CheckTtlsCanCount(*view, place, request, now)); !status.ok()) {
    co_return status;
  }
  uint64_t loaded = kAllLoaded;
  if (IsQuorum(*place.keyspace)) {
    const QuorumPartition partition =
        QuorumPartitionIn(*view, *place.keyspace, *place.placement, {kv::v1::QUORUM_SIZE_ALL});
    const Command command = MergesOf(partition, now.own_us, &request);
    loaded = partition.owners.empty() ? 0 : loaded;
    CO_TRY(ForEachIndex(partition.owners.size(), partition.owners.size(), [&](size_t i) {
      return LoadOwner(partition_client, partition.owners[i], &command, deadline, &loaded);
    }));
  } else {
    Command command;
    command.mutable_load()->set_after(request.after());
    command.mutable_load()->set_through(request.through());
    if (request.through() == kAllLoaded && request.ttls_from_us() != 0) {
      const WallMicros passed_us = *now.agreed_us - static_cast<WallMicros>(request.ttls_from_us());
      command.mutable_load()->set_passed_us(
          static_cast<uint64_t>(std::max<WallMicros>(passed_us, 0)));
    }
    command.mutable_load()->mutable_records()->Swap(request.mutable_records());
    CO_ASSIGN(
        const internal::v1::AppliedResult result,
        partition_client->Send(GroupId(place.placement->group_id()), std::move(command), deadline));
    loaded = result.loaded();
  }
  kv::v1::LoadRecordsResponse response;
  response.set_loaded(loaded);
  co_return response;
}

}  // namespace quorate
