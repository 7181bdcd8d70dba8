#include "server/quorum/repair_sweep.h"

#include <algorithm>
#include <vector>

#include "server/quorum/owner_client.h"
#include "server/quorum/record_range.h"
#include "server/replication/applying/record_digest.h"

namespace quorate {
namespace {

using internal::v1::OwnerAnswer;
using internal::v1::OwnerRequest;

// Short, because other sweeps wait. The first digest after a restart may take longer, but it
// continues in the background and is ready for the retry.
constexpr Duration kAnswerTimeout = std::chrono::seconds(2);
constexpr size_t kRepairsMax = 32;

OwnerRequest CompareRequest(const RecordQuery& query, const RecordRange& range) {
  OwnerRequest request;
  internal::v1::OwnerCompare& compare = *request.mutable_compare();
  compare.set_begin(query.begin);
  // Stop where the local read stopped, or later keys would seem to be missing here.
  compare.set_end(range.next);
  compare.set_parts(query.parts);
  compare.set_purged(query.purged);
  for (const RecordRange::Record& record : range.records) {
    compare.add_fingerprints(record.fingerprint);
  }
  return request;
}

std::vector<std::string> DifferingKeys(const RecordRange& range, const OwnerAnswer& answer) {
  std::vector<std::string> keys(answer.keys().begin(), answer.keys().end());
  for (const uint32_t position : answer.unmatched()) {
    // The answer says nothing about keys beyond the point where the other owner stopped.
    if (position < range.records.size() &&
        (answer.next().empty() || range.records[position].key < answer.next())) {
      keys.push_back(range.records[position].key);
    }
  }
  // A key with two versions is in both lists.
  std::sort(keys.rbegin(), keys.rend());
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
  return keys;
}

}  // namespace

Coroutine<> RepairSweep::Run() {
  RecordQuery query;
  query.purged = pair_.siblings ? 0 : pair_.purged;  // the versions of siblings are not stamps
  CO_ASSIGN(query.parts, CompareDigests());
  result_.searched = !query.parts.empty();
  if (!result_.searched) {
    co_return absl::OkStatus();
  }
  while (true) {
    CO_ASSIGN(const RecordRange range, Await<RecordRange>([&](auto done) {
                ReadRecords(tools_.host, pair_.owners[0].replica, query, Deadline(),
                            std::move(done));
              }));
    scanned_ += range.scanned;
    CO_ASSIGN(const OwnerAnswer answer, AskOther(CompareRequest(query, range)));
    const std::vector<std::string> keys = DifferingKeys(range, answer);
    CO_TRY(ForEachIndex(keys.size(), kRepairsMax, [&](size_t i) { return RepairKey(keys[i]); }));
    query.begin = answer.next().empty() ? range.next : answer.next();
    if (query.begin.empty()) {
      co_return skipped_;
    }
    co_await SleepUntil(rate_.free_at());
  }
}

Coroutine<std::string> RepairSweep::CompareDigests() {
  const GroupId group = GroupOfOwner(pair_.owners[0].replica);
  CO_ASSIGN(const DigestAnswer own, Await<DigestAnswer>([&](auto done) {
              tools_.host->Digest(group, {.deadline = Deadline()}, std::move(done));
            }));
  records_ = own.records;
  OwnerRequest request;
  request.mutable_digest();
  CO_ASSIGN(const OwnerAnswer answer, AskOther(std::move(request)));
  const std::vector<uint64_t> other(answer.parts().begin(), answer.parts().end());
  if (other.size() != own.parts.size()) {
    co_return absl::InternalError("the other owner's digest has a different number of parts");
  }
  if (tracker_ == nullptr) {
    result_.equal = own.parts == other;
    co_return DifferingParts(own.parts, other);
  }
  tracker_->Look(tools_.context->clock->Now(), own.parts, other);
  result_.equal = tracker_->AllEqual();
  co_return tracker_->lasting();
}

Coroutine<> RepairSweep::RepairKey(std::string key) {
  const absl::StatusOr<QuorumRead> read = co_await Await<QuorumRead>([&](auto done) {
    tools_.coordinator->Read(pair_, std::move(key), Deadline(), std::move(done));
  });
  if (!read.ok()) {
    // A full owner refuses values, but needs the tombstones that follow them to free space.
    const OwnerClient& nodes = *tools_.context->owners;
    skipped_.Update(read.status());
    co_return nodes.IsFull(pair_.owners[0].node) || nodes.IsFull(pair_.owners[1].node)
        ? absl::OkStatus()
        : read.status();
  }
  ++result_.keys;
  Spend(read->value.size());
  co_return absl::OkStatus();
}

Coroutine<OwnerAnswer> RepairSweep::AskOther(OwnerRequest request) {
  const QuorumPartition::Owner& other = pair_.owners[1];
  request.set_owner(other.replica.value());
  request.set_group_id(pair_.group);
  request.set_placement_epoch(pair_.placement_epoch);
  Spend(request.ByteSizeLong());
  CO_ASSIGN(OwnerAnswer answer, Await<OwnerAnswer>([&](auto done) {
              tools_.context->owners->Ask(other.node, std::move(request), Deadline(),
                                          std::move(done));
            }));
  if (answer.code() != 0) {
    co_return absl::Status(static_cast<absl::StatusCode>(answer.code()), answer.message());
  }
  Spend(answer.ByteSizeLong());
  co_return answer;
}

MonotonicTime RepairSweep::Deadline() const {
  return tools_.context->clock->Now() + kAnswerTimeout;
}

void RepairSweep::Spend(uint64_t bytes) {
  result_.bytes += bytes;
  rate_.Spend(bytes * (tools_.pressure == nullptr ? 1 : tools_.pressure->bulk_slowdown()),
              tools_.context->clock->Now());
}

uint32_t RepairSweep::percent() const {
  const uint64_t of = std::max<uint64_t>(records_, 1);
  return static_cast<uint32_t>(std::min(scanned_, of) * 100 / of);
}

}  // namespace quorate
