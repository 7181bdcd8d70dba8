#include "server/jobs/copy/source_reader.h"

#include <algorithm>
#include <chrono>
#include <map>

#include "server/cluster/state/keyspace_policy.h"
#include "server/cluster/state/replica_specs.h"
#include "server/quorum/quorum_view.h"
#include "server/replication/applying/sibling_set.h"

namespace quorate {
namespace {

using internal::v1::ReplicaRecordsRequest;
using kv::v1::RecordPage;
using kv::v1::StoredRecord;

absl::Status UniteInto(const StoredRecord& record, StoredRecord* united) {
  auto set = SiblingSet::FromRecord(united->value());
  const auto other = SiblingSet::FromRecord(record.value());
  if (!set.ok() || !other.ok()) {
    return set.ok() ? other.status() : set.status();
  }
  set->Unite(*other);
  united->set_value(set->ToRecord());
  united->set_deleted(set->values().empty());
  united->set_version(set->VersionIn(/*era=*/0).ToBytes());  // the job gives it the target's era
  return absl::OkStatus();
}

// Merges the owners' records of the keys before `end`, or of all keys if that is empty.
Coroutine<RecordPage> MergedOwners(std::vector<RecordPage> pages, std::string end, bool siblings) {
  std::map<std::string, StoredRecord> newest;
  absl::Status status;
  for (RecordPage& page : pages) {
    for (StoredRecord& record : *page.mutable_records()) {
      if (!end.empty() && record.key() >= end) {
        break;
      }
      StoredRecord& merged = newest[record.key()];
      if (siblings) {
        merged.set_key(record.key());
        status.Update(UniteInto(record, &merged));
      } else if (record.version() > merged.version()) {
        merged = std::move(record);
      }
    }
  }
  RecordPage page;
  for (auto& [key, record] : newest) {
    *page.add_records() = std::move(record);
  }
  co_return status.ok() ? absl::StatusOr<RecordPage>(std::move(page)) : status;
}

// Returns the first key that some owner has not got to, or an empty one if all are at their end.
std::string FirstUnreadKey(const std::vector<RecordPage>& pages) {
  std::string first;
  for (const RecordPage& page : pages) {
    const std::string& next = page.cursor().next_key();
    first = first.empty() || (!next.empty() && next < first) ? next : first;
  }
  return first;
}

uint64_t FenceStampOf(GroupId group, const SourceReader::Query& query) {
  return query.fences == nullptr ? 0 : query.fences->at(group).position().stamp();
}

}  // namespace

Coroutine<RecordPage> SourceReader::Next(SharedView view, GroupPlace place, Query query) {
  if (!IsQuorum(*place.keyspace)) {
    co_return co_await NextOfRaft(place, query);
  }
  QuorumPartition partition =
      QuorumPartitionIn(*view, *place.keyspace, *place.placement, {kv::v1::QUORUM_SIZE_ALL});
  co_return co_await NextOfOwners(std::move(partition), query);
}

uint64_t SourceReader::GroupTimeUs() const {
  return time_us_ + static_cast<uint64_t>((parts_.clock->Now() - time_seen_at_) /
                                          std::chrono::microseconds(1));
}

ReplicaRecordsRequest SourceReader::RequestAtCursor(uint32_t era, const Query& query) const {
  ReplicaRecordsRequest request;
  request.set_era(era);
  request.set_for_copy(true);
  request.set_page_bytes(query.page_bytes);
  request.mutable_cursor()->set_era(cursor_.stamps().empty() ? 0 : era);
  request.mutable_cursor()->set_next_key(cursor_.next_key());
  request.mutable_cursor()->set_keys_done(cursor_.keys_done());
  // The first read only fixes the stamps. If it returned records and was then repeated, the
  // deletions in between would be missed.
  request.set_changes_only(cursor_.stamps().empty());
  return request;
}

Coroutine<RecordPage> SourceReader::NextOfRaft(GroupPlace place, Query query) {
  ReplicaRecordsRequest request = RequestAtCursor(EraOf(*place.keyspace, *place.placement), query);
  request.mutable_cursor()->set_stamp(cursor_.stamps().empty() ? 0 : cursor_.stamps().at(0));
  request.set_through_stamp(FenceStampOf(GroupId(place.placement->group_id()), query));
  CO_ASSIGN(RecordPage page, parts_.reads->ReadReplicas(place, std::move(request), query.deadline));
  (*cursor_.mutable_stamps())[0] = page.cursor().stamp();
  cursor_.set_next_key(page.cursor().next_key());
  cursor_.set_keys_done(page.cursor().keys_done());
  // An idle partition logs nothing, so its group time is that of its last entry.
  if (std::exchange(time_us_, page.cursor().time_us()) != page.cursor().time_us() ||
      time_seen_at_ == MonotonicTime()) {
    time_seen_at_ = parts_.clock->Now();
  }
  page.set_more(page.more() || !cursor_.keys_done());
  co_return page;
}

Coroutine<RecordPage> SourceReader::NextOfOwners(QuorumPartition partition, Query query) {
  const bool begins = cursor_.stamps().empty();
  bool more = true;
  if (changed_.empty()) {
    CO_ASSIGN(more, ReadChangedKeys(&partition, query));
  }
  ReplicaRecordsRequest request = RequestAtCursor(partition.era, query);
  request.mutable_cursor()->clear_era();  // which skips the changes
  RecordPage page;
  if (!changed_.empty()) {
    request.mutable_keys()->Assign(changed_.begin(), changed_.end());
    CO_ASSIGN(Pages pages, AskOwners(&partition, request, query));
    const int count =
        std::ranges::min_element(pages, {}, &RecordPage::records_size)->records_size();
    CO_ASSIGN(page,
              MergedOwners(std::move(pages), count < request.keys_size() ? request.keys(count) : "",
                           partition.siblings));
    changed_.erase(changed_.begin(), std::next(changed_.begin(), count));
    request.clear_keys();
  }
  if (changed_.empty()) {
    *cursor_.mutable_stamps() = pending_;
  }
  if (changed_.empty() && !more && !begins && !cursor_.keys_done()) {
    CO_ASSIGN(Pages pages, AskOwners(&partition, request, query));
    cursor_.set_next_key(FirstUnreadKey(pages));
    cursor_.set_keys_done(cursor_.next_key().empty());
    CO_ASSIGN(RecordPage keys,
              MergedOwners(std::move(pages), cursor_.next_key(), partition.siblings));
    for (StoredRecord& record : *keys.mutable_records()) {
      *page.add_records() = std::move(record);
    }
  }
  page.set_more(more || !changed_.empty() || !cursor_.keys_done());
  co_return page;
}

Coroutine<bool> SourceReader::ReadChangedKeys(const QuorumPartition* partition, Query query) {
  ReplicaRecordsRequest request = RequestAtCursor(partition->era, query);
  request.set_changes_only(true);
  CO_ASSIGN(const Pages pages, AskOwners(partition, std::move(request), query));
  pending_.clear();
  for (size_t i = 0; i < pages.size(); ++i) {
    pending_[partition->owners[i].replica.value()] = pages[i].cursor().stamp();
    for (const StoredRecord& record : pages[i].records()) {
      changed_.insert(record.key());
    }
  }
  co_return std::ranges::any_of(pages, &RecordPage::more);
}

Coroutine<SourceReader::Pages> SourceReader::AskOwners(const QuorumPartition* partition,
                                                       ReplicaRecordsRequest request, Query query) {
  Pages pages(partition->owners.size());
  if (pages.empty()) {
    co_return absl::UnavailableError(
        "all owners of a partition were removed: start nodes in its regions, where it restarts "
        "empty, or drop the keyspace and restore it");
  }
  CO_TRY(ForEachIndex(pages.size(), pages.size(), [&](size_t i) {
    return AskOwner(partition->owners[i], request, query, &pages[i]);
  }));
  co_return pages;
}

Coroutine<> SourceReader::AskOwner(QuorumPartition::Owner owner, ReplicaRecordsRequest request,
                                   Query query, RecordPage* page) {
  request.set_replica(owner.replica.value());
  // An owner that has restarted refuses until it has applied its log up to these stamps again.
  request.set_through_stamp(FenceStampOf(GroupOfOwner(owner.replica), query));
  const auto& stamps = request.keys().empty() ? cursor_.stamps() : pending_;
  // An owner that a move has added since is read from its first change.
  if (const auto known = stamps.find(owner.replica.value()); known != stamps.end()) {
    request.mutable_cursor()->set_stamp(known->second);
  }
  internal::v1::ForwardedRequest forwarded;
  *forwarded.mutable_records() = std::move(request);
  CO_ASSIGN(internal::v1::ForwardedResponse answer,
            parts_.partition_client->Ask(owner.node, std::move(forwarded), query.deadline));
  page->Swap(answer.mutable_records());
  co_return absl::OkStatus();
}

}  // namespace quorate
