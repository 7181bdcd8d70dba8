#include "server/jobs/backup/replica_records.h"

#include <algorithm>
#include <string>
#include <utility>

#include "common/status_macros.h"
#include "proto/error_detail.h"
#include "server/replication/replica_spec.h"

namespace quorate {
namespace {

using internal::v1::ChangeRow;
using internal::v1::ReplicaMeta;
using internal::v1::ReplicaRecordsRequest;

// What a record costs beside its key and value.
constexpr size_t kRecordOverheadBytes = 64;

absl::Status ReplicaRefuses(kv::v1::Reason reason, const std::string& why) {
  return MakeError(reason, kv::v1::OUTCOME_NOT_DONE, why);
}

absl::Status CheckReplicaHas(const ReplicaMeta& meta, const ReplicaRecordsRequest& request) {
  const kv::v1::PartitionCursor& cursor = request.cursor();
  if (cursor.era() != 0 && cursor.era() < std::max(request.era(), meta.era())) {
    return ReplicaRefuses(kv::v1::REASON_CHANGES_GONE, "the partition has been recovered");
  }
  if (cursor.era() == 0 && (!meta.has_history() || meta.era() < request.era())) {
    return ReplicaRefuses(kReplicaKeepsNoChanges, "its replica does not keep changes yet");
  }
  if (meta.era() < cursor.era() ||
      meta.last_stamp() < std::max(cursor.stamp(), request.through_stamp()) ||
      (request.needs_load() && meta.loaded() != kAllLoaded)) {
    return ReplicaRefuses(kReplicaIsBehind, "its replica is behind");
  }
  const uint64_t kept_after = meta.has_history() ? meta.history().after_stamp() : meta.last_stamp();
  return cursor.era() != 0 && kept_after > cursor.stamp()
             ? ReplicaRefuses(kv::v1::REASON_CHANGES_GONE, "its changes are no longer kept")
             : absl::OkStatus();
}

// Returns the bytes that were read, including those of keys whose pages are still to come.
size_t AddChanges(const ChangeRow& row, bool all_deletions, kv::v1::RecordPage* page) {
  const kv::v1::PartitionCursor& cursor = page->cursor();
  size_t bytes = 0;
  for (const ChangeRow::Change& change : row.changes()) {
    bytes += kRecordOverheadBytes + change.key().size() + change.value().size();
    const bool deletes = change.kind() == kv::v1::WATCH_EVENT_KIND_DELETE ||
                         change.kind() == kv::v1::WATCH_EVENT_KIND_EXPIRE;
    if (!cursor.keys_done() && change.key() >= cursor.next_key() && !(deletes && all_deletions)) {
      continue;
    }
    kv::v1::StoredRecord& record = *page->add_records();
    record.set_key(change.key());
    if (deletes) {
      record.set_deleted(true);
    } else {
      record.set_value(change.value());
      record.set_version(change.version().empty()
                             ? Version::Make(cursor.era(), change.stamp()).ToBytes()
                             : change.version());
      record.set_expiry_us(change.due_us());
    }
  }
  return bytes;
}

void AddRecord(std::string key, StoredValue stored, kv::v1::RecordPage* page) {
  kv::v1::StoredRecord& record = *page->add_records();
  record.set_key(std::move(key));
  record.set_value(std::move(stored.value));
  record.set_version(stored.version.ToBytes());
  record.set_expiry_us(stored.expiry_us);
  record.set_deleted(stored.deleted);
}

void AddKeys(DataPage keys, kv::v1::RecordPage* page) {
  kv::v1::PartitionCursor& cursor = *page->mutable_cursor();
  cursor.set_keys_done(!keys.more);
  cursor.set_next_key(keys.NextKey());
  page->set_more(keys.more);
  for (DataPage::Entry& entry : keys.entries) {
    AddRecord(std::move(entry.key), std::move(entry.stored), page);
  }
}

absl::StatusOr<kv::v1::RecordPage> ReadNamedKeys(const DataStore& data,
                                                 const DataSnapshot& snapshot,
                                                 const ReplicaRecordsRequest& request) {
  kv::v1::RecordPage page;
  size_t bytes = 0;
  for (int i = 0; i < request.keys_size() && bytes < request.page_bytes(); ++i) {
    ASSIGN_OR_RETURN(auto stored,
                     data.Get(snapshot, ReplicaId(request.replica()), request.keys(i)));
    StoredValue record = std::move(stored).value_or(StoredValue{.deleted = true});
    bytes += kRecordOverheadBytes + request.keys(i).size() + record.value.size();
    AddRecord(request.keys(i), std::move(record), &page);
  }
  return page;
}

}  // namespace

absl::StatusOr<kv::v1::RecordPage> ReadReplicaRecords(const DataStore& data,
                                                      const ReplicaRecordsRequest& request) {
  const ReplicaId replica(request.replica());
  const DataSnapshot snapshot = data.Snapshot();
  const auto meta = data.ReadMeta(snapshot, replica);
  absl::Status status = meta.ok() ? CheckReplicaHas(*meta, request) : meta.status();
  if (!status.ok() || !request.keys().empty()) {
    return status.ok() ? ReadNamedKeys(data, snapshot, request) : status;
  }
  kv::v1::RecordPage page;
  kv::v1::PartitionCursor& cursor = *page.mutable_cursor() = request.cursor();
  const uint64_t through =
      request.through_stamp() != 0 ? request.through_stamp() : meta->last_stamp();
  const uint64_t after = cursor.era() == 0 ? through : cursor.stamp();
  cursor.set_era(meta->era());
  cursor.set_stamp(std::max(after, through));
  cursor.set_time_us(meta->age_us());
  size_t bytes = 0;
  uint64_t reached = after;
  status = data.ReadChanges(snapshot, replica, after, [&](const ChangeRow& row) {
    if (row.stamp() > through) {
      return false;
    }
    // A row is never split, so a large one gets a page of its own.
    page.set_more(bytes != 0 && bytes + row.ByteSizeLong() > request.page_bytes());
    if (!page.more()) {
      bytes += AddChanges(row, request.for_copy(), &page);
      reached = row.stamp();
    }
    return !page.more();
  });
  if (!status.ok()) {
    return status;
  }
  cursor.set_stamp(page.more() ? reached : cursor.stamp());
  const bool wants_keys =
      !cursor.keys_done() && !request.changes_only() && request.through_stamp() == 0;
  page.set_more(page.more() || (wants_keys && bytes >= request.page_bytes()));
  if (page.more() || !wants_keys) {
    return page;
  }
  // Having a time limit, even one that never comes, ends the page after very many deleted keys.
  auto keys = data.ReadPage(snapshot, replica,
                            {.begin = request.cursor().next_key(),
                             .limit = request.page_bytes() / kRecordOverheadBytes,
                             .bytes_max = request.page_bytes(),
                             .is_time_up = [] { return false; }});
  if (!keys.ok()) {
    return keys.status();
  }
  AddKeys(*std::move(keys), &page);
  return page;
}

}  // namespace quorate
