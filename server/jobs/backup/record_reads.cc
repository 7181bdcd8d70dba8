#include "server/jobs/backup/record_reads.h"

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "fmt/format.h"
#include "proto/error_detail.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/cluster/state/replica_specs.h"
#include "server/jobs/backup/replica_records.h"
#include "server/quorum/quorum_view.h"

namespace quorate {
namespace {

using internal::v1::ForwardedRequest;
using internal::v1::ForwardedResponse;
using internal::v1::ReplicaRecordsRequest;
using kv::v1::ReadRecordsRequest;
using kv::v1::RecordPage;

constexpr uint32_t kRecordPageBytesMax = 1 << 20;
constexpr uint64_t kOwnerPageKeysMax = 8192;
constexpr Duration kOwnerPageTime = std::chrono::milliseconds(500);

// Returns N - W + 1, for the lowest W that a write may have had.
kv::v1::QuorumSize OverlappingReadQuorum(const kv::v1::Keyspace& keyspace) {
  if (HasRegionalQuorums(keyspace.policy())) {
    return kv::v1::QUORUM_SIZE_EACH;
  }
  const uint32_t replicas = keyspace.policy().replicas();
  const kv::v1::KeyspacePolicy& before =
      keyspace.has_change() ? keyspace.change().from() : keyspace.policy();
  const uint32_t written = std::min(OwnersIn(keyspace.policy().write_quorum(), replicas),
                                    OwnersIn(before.write_quorum(), replicas));
  return static_cast<kv::v1::QuorumSize>(replicas - written + 1);
}

ReplicaRecordsRequest ReplicaRequestOf(const ReadRecordsRequest& request) {
  ReplicaRecordsRequest read;
  *read.mutable_cursor() = request.cursor();
  read.set_changes_only(request.changes_only());
  read.set_through_stamp(request.through_stamp());
  read.set_page_bytes(request.page_bytes());
  return read;
}

internal::v1::Command ProbeCommand() {
  internal::v1::Command probe;
  probe.mutable_pause();
  return probe;
}

}  // namespace

Coroutine<RecordPage> RecordReads::Read(SharedView view, GroupPlace place,
                                        ReadRecordsRequest request, MonotonicTime deadline) {
  request.set_page_bytes(std::clamp<uint32_t>(request.page_bytes(), 1, kRecordPageBytesMax));
  if (!IsQuorum(*place.keyspace)) {
    // An idle partition has not logged its time, against which a clone counts the ttls.
    if (request.cursor().era() == 0) {
      CO_TRY(parts_.partition_client->Send(GroupId(place.placement->group_id()), ProbeCommand(),
                                           deadline));
    }
    co_return co_await ReadReplicas(place, ReplicaRequestOf(request), deadline);
  }
  QuorumPartition partition = QuorumPartitionIn(*view, *place.keyspace, *place.placement,
                                                {OverlappingReadQuorum(*place.keyspace)});
  partition.sloppy = false;
  partition.atomic = false;  // a backup need not write back, so it needs no W owners
  co_return co_await ReadOwners(std::move(partition), std::move(request), deadline);
}

Coroutine<RecordPage> RecordReads::ReadReplicas(GroupPlace place, ReplicaRecordsRequest request,
                                                MonotonicTime deadline, bool has_probed) {
  const GroupId group(place.placement->group_id());
  std::vector<kv::v1::ReplicaRef> replicas(place.placement->replicas().begin(),
                                           place.placement->replicas().end());
  // This node's replica may be far behind. A copy must catch up with the leader, and a backup must
  // not begin at a position that is older than the other replicas' changes.
  const NodeId first = request.for_copy() || request.cursor().stamp() == 0
                           ? parts_.host->LeaderOf(group)
                           : parts_.view->Get()->self();
  std::rotate(replicas.begin(),
              std::ranges::find(replicas, first.value(), &kv::v1::ReplicaRef::node_id),
              replicas.end());
  ForwardedRequest forwarded;
  *forwarded.mutable_records() = request;
  forwarded.mutable_records()->set_era(EraOf(*place.keyspace, *place.placement));
  forwarded.mutable_records()->set_needs_load(NeedsLoad(*place.keyspace, *place.placement));
  std::string why;
  size_t gaps = 0;
  bool lacks_history = false;
  for (const kv::v1::ReplicaRef& replica : replicas) {
    forwarded.mutable_records()->set_replica(replica.incarnation());
    auto answer =
        co_await parts_.partition_client->Ask(NodeId(replica.node_id()), forwarded, deadline);
    if (answer.ok()) {
      co_return std::move(*answer->mutable_records());
    }
    gaps += ReasonOf(answer.status()) == kv::v1::REASON_CHANGES_GONE ? 1 : 0;
    lacks_history = lacks_history || ReasonOf(answer.status()) == kReplicaKeepsNoChanges;
    why += "; " + std::string(answer.status().message());
  }
  if (lacks_history && !has_probed) {  // a replica begins its history with its next entry
    CO_TRY(parts_.partition_client->Send(group, ProbeCommand(), deadline));
    co_return co_await ReadReplicas(place, std::move(request), deadline, /*has_probed=*/true);
  }
  // A minority may be cut off, and have nothing but an older history.
  const bool is_gap = 2 * gaps > replicas.size();
  co_return MakeError(
      is_gap ? kv::v1::REASON_CHANGES_GONE : kReplicaIsBehind, kv::v1::OUTCOME_NOT_DONE,
      fmt::format("{} cannot be read{}", parts_.partition_client->NameOf(group), why));
}

Coroutine<RecordPage> RecordReads::ReadOwners(QuorumPartition partition, ReadRecordsRequest request,
                                              MonotonicTime deadline) {
  const PageQuery query{.begin = request.cursor().next_key(),
                        .end = "",
                        .limit = kOwnerPageKeysMax,
                        .bytes_max = request.page_bytes(),
                        .reading_max = kOwnerPageTime};
  auto keys = co_await Await<PageAnswer>(
      [&](auto done) { parts_.quorum->ReadPage(partition, query, deadline, std::move(done)); });
  if (!keys.ok() || !keys->stand_ins.empty()) {
    co_return MakeError(
        kReplicaIsBehind, kv::v1::OUTCOME_NOT_DONE,
        fmt::format("a backup of {} needs {} of its owners{}: {}",
                    parts_.partition_client->NameOf(GroupId(partition.group)),
                    partition.in_each_region ? "most" : fmt::to_string(partition.read_quorum),
                    partition.in_each_region ? " in each region" : "",
                    keys.ok() ? "too few answer" : std::string(keys.status().message())));
  }
  RecordPage page;
  page.set_more(keys->more);
  page.mutable_cursor()->set_era(partition.era);
  page.mutable_cursor()->set_keys_done(!keys->more);
  if (keys->more) {
    page.mutable_cursor()->set_next_key(std::string(keys->LastScannedKey()) + '\0');
  }
  for (kv::v1::ScanEntry& entry : keys->entries) {
    kv::v1::StoredRecord& record = *page.add_records();
    record.set_key(std::move(*entry.mutable_key()));
    record.set_value(std::move(*entry.mutable_value()));
    record.set_version(std::move(*entry.mutable_version()));
    record.set_expiry_us(entry.expiry_us());  // Backups turns it into a ttl
    *record.mutable_siblings() = std::move(*entry.mutable_siblings());
  }
  co_return page;
}

void RecordReads::Serve(const ForwardedRequest& request, MonotonicTime /*deadline*/,
                        Callback<ForwardedResponse> done) {
  // After a store failure the replicas have stopped, but would look merely idle.
  if (const absl::Status health = parts_.host->StoreHealth(); !health.ok()) {
    done(MakeError(kv::v1::REASON_STORE_POISONED, kv::v1::OUTCOME_NOT_DONE,
                   "its store has failed: " + std::string(health.message())));
    return;
  }
  const bool for_copy = request.records().for_copy();
  std::atomic<size_t>* const reading = for_copy ? &copy_reads_ : &backup_reads_;
  if (reading->fetch_add(1) >= (for_copy ? kCopyReadsMax : kBackupReadsMax)) {
    --*reading;
    done(MakeError(kv::v1::REASON_QUEUE_FULL, kv::v1::OUTCOME_NOT_DONE,
                   "it is busy with other backups or copies"));
    return;
  }
  parts_.host->ReadChanges(
      [this, reading, read = request.records(), done = std::move(done)]() mutable {
        auto page = ReadReplicaRecords(*parts_.data, read);
        --*reading;
        ForwardedResponse answer;
        if (page.ok()) {
          answer.mutable_records()->Swap(&*page);
        }
        page.ok() ? done(std::move(answer)) : done(page.status());
      });
}

}  // namespace quorate
