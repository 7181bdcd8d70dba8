#include "server/watch/change_page.h"

#include <algorithm>
#include <string>
#include <utility>

#include "common/routing_key.h"
#include "server/storage/data_store.h"
#include "server/storage/version.h"

namespace quorate {
namespace {

using internal::v1::ChangeRow;
using internal::v1::ChangesRequest;
using internal::v1::ChangesResponse;
using internal::v1::WatchCursor;

constexpr size_t kEventOverhead = 160;
constexpr size_t kPollBytes = 512;
// Limits the rows that one poll reads from the store, including those of other keys.
constexpr size_t kHistoryBytesMax = size_t{1} << 20;

bool IsWatchedKey(const ChangesRequest& request, std::string_view key) {
  return key >= request.begin() && (request.end().empty() || key < request.end()) &&
         (request.routing_key().empty() ||
          RoutingKey(key, RoutingRule::kTag) == request.routing_key());
}

bool Concerns(const ChangeRow::Change& change, const ChangesRequest& request) {
  const WatchCursor& cursor = request.cursor();
  return !request.messages() && change.kind() != kv::v1::WATCH_EVENT_KIND_UNSPECIFIED &&
         IsWatchedKey(request, change.key()) &&
         (cursor.phase() != WatchCursor::PHASE_PAGES || change.key() < cursor.next_key());
}

}  // namespace

size_t BytesOf(const kv::v1::WatchEvent& event) {
  return kEventOverhead + event.key().size() + event.value().size();
}

size_t WeightOf(const ChangesRequest& request) {
  return 1 + (request.begin().size() + request.end().size() + request.routing_key().size()) /
                 kPollBytes;
}

bool HasNoKeyYet(const ChangesRequest& request) {
  return request.cursor().phase() == WatchCursor::PHASE_PAGES &&
         request.cursor().next_key() <= request.begin();
}

ChangesResponse EndedAs(ChangesResponse::Result result, std::string_view why) {
  ChangesResponse response;
  response.set_result(result);
  response.set_why(std::string(why));
  return response;
}

ChangePage::ChangePage(const ChangesRequest* request) : request_(*request) {
  response_.set_result(ChangesResponse::RESULT_SERVED);
  *response_.mutable_cursor() = request_.cursor();
}

bool ChangePage::Add(const ChangeRow& row) {
  size_t bytes = 0;
  for (const ChangeRow::Change& change : row.changes()) {
    if (Concerns(change, request_)) {
      bytes +=
          kEventOverhead + change.key().size() + (request_.keys_only() ? 0 : change.value().size());
    }
  }
  for (const auto& message : row.messages()) {
    bytes += kEventOverhead + message.channel().size() + message.payload().size();
  }
  const bool comes_anyway = bytes_ == 0 && request_.manner() == ChangesRequest::MANNER_FETCH;
  if (bytes != 0 && bytes_ + bytes > request_.bytes_max() && !comes_anyway) {
    response_.set_more(true);
    return false;
  }
  bytes_ += bytes;
  for (const ChangeRow::Change& change : row.changes()) {
    if (bytes == 0 || !Concerns(change, request_)) {
      continue;
    }
    kv::v1::WatchEvent* const event = response_.add_events();
    event->set_kind(change.kind());
    event->set_key(change.key());
    if (!request_.keys_only()) {
      event->set_value(change.value());
    }
    const uint64_t stamp = change.stamp() != 0 ? change.stamp() : row.stamp();
    event->set_version(Version::Make(request_.cursor().era(), stamp).ToBytes());
  }
  for (const auto& message : row.messages()) {
    kv::v1::WatchEvent* const event = response_.add_events();
    event->set_key(message.channel());
    event->set_value(message.payload());
  }
  response_.mutable_cursor()->set_stamp(row.stamp());
  return true;
}

ChangesResponse ChangePage::Through(uint64_t stamp) && {
  if (!response_.more()) {
    response_.mutable_cursor()->set_stamp(std::max(stamp, request_.cursor().stamp()));
  }
  return std::move(response_);
}

ChangesResponse ReadHistory(const DataStore& data, ReplicaId replica, const ChangesRequest& request,
                            uint64_t through_stamp) {
  const DataSnapshot snapshot = data.Snapshot();
  const auto meta = data.ReadMeta(snapshot, replica);
  if (!meta.ok() || meta->last_stamp() < through_stamp) {
    return EndedAs(ChangesResponse::RESULT_NOT_SERVED,
                   meta.ok() ? "the replica was removed" : std::string(meta.status().message()));
  }
  if (!meta->has_history() || meta->history().after_stamp() > request.cursor().stamp()) {
    return EndedAs(ChangesResponse::RESULT_GAP);
  }
  ChangePage page(&request);
  size_t bytes = 0;
  uint64_t reached = through_stamp;
  const absl::Status read =
      data.ReadChanges(snapshot, replica, request.cursor().stamp(), [&](const ChangeRow& row) {
        if (row.stamp() > through_stamp || !page.Add(row)) {
          return false;
        }
        bytes += kEventOverhead + row.ByteSizeLong();
        reached = bytes < kHistoryBytesMax ? through_stamp : row.stamp();
        return bytes < kHistoryBytesMax;
      });
  if (!read.ok()) {
    return EndedAs(ChangesResponse::RESULT_NOT_SERVED, std::string(read.message()));
  }
  ChangesResponse response = std::move(page).Through(reached);
  response.set_more(response.cursor().stamp() < meta->last_stamp());
  return response;
}

void AddCurrentState(const ChangesRequest& request, PageAnswer keys, ChangesResponse* changes) {
  WatchCursor& cursor = *changes->mutable_cursor();
  changes->set_more(true);
  if (cursor.stamp() != keys.stamp) {
    return;
  }
  if (keys.more) {
    cursor.set_next_key(std::string(keys.LastScannedKey()) + '\0');
  } else {
    cursor.set_phase(WatchCursor::PHASE_CHANGES);
    cursor.clear_next_key();
    changes->set_more(false);
  }
  const std::string as_of = Version::Make(cursor.era(), cursor.stamp()).ToBytes();
  for (kv::v1::ScanEntry& entry : keys.entries) {
    if (IsWatchedKey(request, entry.key())) {
      kv::v1::WatchEvent* const event = changes->add_events();
      event->set_kind(kv::v1::WATCH_EVENT_KIND_PRESENT);
      event->set_key(std::move(*entry.mutable_key()));
      event->set_value(std::move(*entry.mutable_value()));
      event->set_version(std::move(*entry.mutable_version()));
      event->set_as_of(as_of);
    }
  }
}

}  // namespace quorate
