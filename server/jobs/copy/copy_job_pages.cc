// The methods of CopyJob that move records from the source to the target.
#include <algorithm>
#include <optional>
#include <utility>

#include "google/protobuf/util/message_differencer.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/jobs/copy/copy_job.h"
#include "server/replication/clock_skew.h"
#include "server/replication/expiry_time.h"
#include "server/storage/version.h"

namespace quorate {
namespace {

using internal::v1::CopyCursor;

// All partitions advance together, so that none loses its changes while others are copied.
constexpr int kPagesInPass = 8;
// The pages that are under way have about this size together. The control loop splits them.
constexpr uint32_t kAllPagesBytes = 2 << 20;
constexpr uint32_t kCopyPageBytesMin = 64 << 10;
constexpr uint32_t kCopyPageBytesMax = 512 << 10;
// After a smaller page of changes a partition does not wait for the rate, which other copies share.
constexpr size_t kTrickleBytes = 4 << 10;
// A page has at least one value, whatever its size.
constexpr uint32_t kLargestValuesBytes = 64 << 20;

// The target's partitions that get the keys of one source partition.
struct TargetRange {
  uint32_t first = 0;
  uint32_t count = 0;
};

TargetRange TargetsOf(uint32_t partition, const kv::v1::Keyspace& source,
                      const kv::v1::Keyspace& target) {
  const uint32_t from = source.policy().partitions();
  const uint32_t to = target.policy().partitions();
  return {.first = partition * to / from, .count = std::max(1U, to / from)};
}

// Moves `cursor` back wherever it is ahead of `other`. A missing owner is at stamp 0.
void LowerTo(const CopyCursor& other, CopyCursor* cursor) {
  if (cursor->keys_done() || (!other.keys_done() && other.next_key() < cursor->next_key())) {
    cursor->set_next_key(other.next_key());
    cursor->set_keys_done(other.keys_done());
  }
  for (auto& [owner, stamp] : *cursor->mutable_stamps()) {
    stamp = std::min(stamp, other.stamps().contains(owner) ? other.stamps().at(owner) : 0);
  }
}

}  // namespace

void CopyJob::StartStreams(const Sides& sides, const Answers& targets) {
  streams_.clear();
  for (uint32_t partition = 0; partition < sides.source->policy().partitions(); ++partition) {
    const auto [first, count] = TargetsOf(partition, *sides.source, *sides.target);
    std::optional<CopyCursor> lowest;
    bool have_all_begun = true;
    for (const Member& member : MembersOf(*sides.view, *sides.target, first, count)) {
      const auto answer = targets.find(member.group);
      const auto& copied = answer == targets.end()
                               ? internal::v1::AppliedResult::default_instance().copied()
                               : answer->second.copied();
      const auto cursor = std::ranges::find(copied, partition, &CopyCursor::partition);
      if (cursor == copied.end()) {
        have_all_begun = false;
      } else if (lowest) {
        LowerTo(*cursor, &*lowest);
      } else {
        lowest = *cursor;
      }
    }
    CopyCursor start = lowest.value_or(CopyCursor());
    start.set_partition(partition);
    start.clear_sequence();
    if (!have_all_begun) {
      start.clear_next_key();
      start.clear_keys_done();
    }
    streams_.push_back(
        {.reader = SourceReader({parts_.clock, parts_.partition_client, parts_.reads}, start),
         .loaded = start});
  }
}

bool CopyJob::AllKeysAreCopied() const {
  return std::ranges::all_of(streams_, [](const Stream& each) { return each.loaded.keys_done(); });
}

Coroutine<> CopyJob::Pass(Sides sides, const Answers* fences, MonotonicTime deadline) {
  const size_t at_once = std::min<size_t>(
      RecordReads::kCopyReadsMax, kLargestValuesBytes / sides.source->policy().value_bytes_max());
  co_return co_await ForEachIndex(streams_.size(), at_once, [&](size_t i) {
    return CopyPages(sides, &streams_[i], fences, deadline);
  });
}

Coroutine<> CopyJob::CopyPages(Sides sides, Stream* stream, const Answers* fences,
                               MonotonicTime deadline) {
  stream->caught_up = false;
  for (int page = 0; !stream->caught_up && (page < kPagesInPass || fences != nullptr); ++page) {
    if (fences == nullptr) {
      co_await SleepUntil(stream->trickles ? parts_.clock->Now() : rate_->free_at());
      deadline = std::max(deadline, parts_.clock->Now() + kCopyStepTimeout);
    }
    const absl::Status copied = co_await CopyPage(sides, stream, fences, deadline);
    if (!copied.ok()) {
      stream->reader =
          SourceReader({parts_.clock, parts_.partition_client, parts_.reads}, stream->loaded);
      co_return copied;
    }
  }
  co_return absl::OkStatus();
}

Coroutine<> CopyJob::CopyPage(Sides sides, Stream* stream, const Answers* fences,
                              MonotonicTime deadline) {
  const kv::v1::Keyspace& source = *sides.source;
  const kv::v1::Keyspace& target = *sides.target;
  const uint32_t partition = stream->loaded.partition();
  const GroupPlace place{&source, &source.partitions(static_cast<int>(partition))};
  const internal::v1::AppliedResult& fence = fences == nullptr || IsQuorum(source)
                                                 ? internal::v1::AppliedResult::default_instance()
                                                 : fences->at(GroupId(place.placement->group_id()));
  const SourceReader::Query query{
      .page_bytes = std::clamp(kAllPagesBytes / source.policy().partitions(), kCopyPageBytesMin,
                               kCopyPageBytesMax),
      .fences = fences,
      .deadline = deadline};
  CO_ASSIGN(kv::v1::RecordPage page, stream->reader.Next(sides.view, place, query));
  CopyCommand load;
  if (absl::Status status = Convert(sides, stream->reader, &page, &load); !status.ok()) {
    co_return status;
  }
  load.set_kind(CopyCommand::KIND_LOAD);
  *load.mutable_cursor() = stream->reader.cursor();
  load.mutable_cursor()->set_sequence(++sequence_);
  const bool is_last = fences != nullptr && !page.more();
  if (is_last) {
    load.set_stamp(IsQuorum(target) ? 0 : fence.position().stamp());
    *load.mutable_requests() = RequestsToCarry(sides, partition, *fences);
  }
  const TargetRange range = TargetsOf(partition, source, target);
  const bool has_progress =
      is_last || !page.records().empty() ||
      !google::protobuf::util::MessageDifferencer::Equals(stream->loaded, stream->reader.cursor());
  std::vector<CopyCommand> loads(has_progress ? range.count : 0, load);
  const size_t bytes = page.ByteSizeLong();
  stream->trickles = stream->reader.cursor().keys_done() && bytes < kTrickleBytes;
  // The changes are not slowed down, or a copy might never catch up with the writes.
  const uint32_t slowdown = stream->loaded.keys_done() ? 1 : parts_.pressure->bulk_slowdown();
  rate_->Spend(bytes * (IsQuorum(target) ? target.policy().replicas() : 1) * slowdown,
               parts_.clock->Now());
  for (kv::v1::StoredRecord& record : *page.mutable_records()) {
    const uint32_t to =
        PartitionOfKey(record.key(), RoutingRuleOf(target), target.policy().partitions());
    *loads.at(to - range.first).add_records() = std::move(record);
  }
  Answers answers;
  CO_TRY(ForEachIndex(loads.size(), range.count, [&](size_t i) {
    return SendToAll(MembersOf(*sides.view, target, range.first + static_cast<uint32_t>(i), 1),
                     std::move(loads[i]), deadline, &answers);
  }));
  if (!stream->loaded.keys_done()) {
    loaded_bytes_ += bytes;
    progress_at_ = parts_.clock->Now();
  }
  stream->loaded = stream->reader.cursor();
  stream->caught_up = !page.more();
  co_return absl::OkStatus();
}

internal::v1::CarriedRequests CopyJob::RequestsToCarry(const Sides& sides, uint32_t partition,
                                                       const Answers& fences) const {
  internal::v1::CarriedRequests carried;
  if (KeepsSiblings(sides.source->policy())) {
    return carried;  // it has never been raft, and its owners' tables are their own
  }
  // Quorum owners keep the request ids of earlier raft partitions, for a later switch back to raft.
  for (const Member& member : MembersOf(*sides.view, *sides.source, partition, 1)) {
    if (const auto fence = fences.find(member.group); fence != fences.end()) {
      carried.MergeFrom(fence->second.requests());
    }
  }
  // An owner that has joined since has none of that, nor has one that an earlier version filled.
  // So all ids from before this copy count as evicted too.
  if (IsQuorum(*sides.source) && !IsQuorum(*sides.target) && sides.source->generation() != 0) {
    const WallMicros began_us =
        parts_.clock->WallNow() - (parts_.clock->Now() - began_) / std::chrono::microseconds(1);
    carried.add_forgotten()->set_last_us(static_cast<uint64_t>(std::max<WallMicros>(began_us, 0)));
  }
  return carried;
}

absl::Status CopyJob::Convert(const Sides& sides, const SourceReader& reader,
                              kv::v1::RecordPage* page, CopyCommand* load) const {
  const bool from_quorum = IsQuorum(*sides.source);
  const bool to_quorum = IsQuorum(*sides.target);
  const auto wall_us = static_cast<uint64_t>(std::max<WallMicros>(parts_.clock->WallNow(), 1));
  const uint64_t source_us = from_quorum ? wall_us : reader.GroupTimeUs();
  bool uses_wall_clock = from_quorum && !to_quorum;
  load->set_time_us(uses_wall_clock ? wall_us : 0);
  for (kv::v1::StoredRecord& record : *page->mutable_records()) {
    if (KeepsSiblings(sides.target->policy())) {  // a coordinator computes the version with its era
      const Version version = Version::FromBytes(record.version()).value_or(Version());
      record.set_version(
          Version::Make(sides.target->era(), version.stamp(), version.tie()).ToBytes());
    }
    if (record.expiry_us() == 0 || (from_quorum && to_quorum)) {
      continue;
    }
    uses_wall_clock = from_quorum || to_quorum;
    const uint64_t ttl_ms = TtlMsLeft(record.expiry_us(), source_us);
    record.set_deleted(record.deleted() ||
                       (from_quorum && HasExpired(record.expiry_us(), wall_us)));
    record.set_ttl_ms(to_quorum ? 0 : ttl_ms);
    record.set_expiry_us(to_quorum ? ExpiryAfter(ttl_ms, wall_us) : 0);
  }
  const bool is_alone = std::ranges::count_if(sides.view->state().nodes(), [](const auto& record) {
                          return !record.node().removed();
                        }) == 1;
  if (uses_wall_clock && !is_alone && !parts_.liveness->AnyClockAgrees(kClockSkewMax)) {
    return absl::UnavailableError(
        "ttls are converted by the meta leader's clock, which no other node "
        "confirms: set the nodes' clocks");
  }
  return absl::OkStatus();
}

}  // namespace quorate
