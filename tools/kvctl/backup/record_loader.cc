#include "tools/kvctl/backup/record_loader.h"

#include <algorithm>
#include <utility>

#include "common/api_limits.h"
#include "common/routing_key.h"
#include "common/status_macros.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "proto/keyspace_settings.h"

namespace quorate::kvctl {
namespace {

// The memory of a record beside its key and values.
constexpr size_t kLoadOverheadBytes = 192;
// A small disk has no room for a large write long before it is low. So calls grow with what the
// disks have shown that they hold.
constexpr uint64_t kFirstLoadBytes = uint64_t{256} << 10;
constexpr uint64_t kLoadedBytesPerLoad = 128;

}  // namespace

void CountExpiryFromCursor(const SavedKeyspace& source, uint64_t hash,
                           kv::v1::StoredRecord* record) {
  if (record->expiry_us() == 0) {
    return;
  }
  const auto partition = static_cast<int>(PartitionOfHash(hash, source.policy().partitions()));
  // The difference is signed, since a clone may count from before the group time 0.
  const uint64_t left_us = record->expiry_us() - source.partitions(partition).time_us();
  if (static_cast<int64_t>(left_us) > 0) {
    record->set_ttl_ms(std::min((left_us + 999) / 1000, kTtlMsMax));
  } else {
    record->set_deleted(true);
    record->clear_value();
  }
  record->clear_expiry_us();
}

RecordLoader::RecordLoader(ClusterLink* link, Target target, bool paced)
    : link_(link),
      target_(std::move(target)),
      paced_(paced),
      partitions_(target_.partitions),
      loads_(link) {}

absl::Status RecordLoader::Begin() { return SendAll(0); }

bool RecordLoader::Skip(uint64_t records) {
  const bool has_all = std::ranges::all_of(
      partitions_, [&](const Partition& each) { return each.loaded >= number_ + records; });
  number_ += has_all ? records : 0;
  may_have_ttls_ = may_have_ttls_ || (has_all && records != 0);
  return has_all;
}

absl::Status RecordLoader::Add(const SavedKeyspace& source, kv::v1::StoredRecord record) {
  const RoutingRule rule = RoutingRuleOf(source.policy());
  const uint64_t hash = HashOfKey(record.key(), rule);
  const size_t index = PartitionOfHash(hash, target_.partitions);
  Partition& partition = partitions_[index];
  CountExpiryFromCursor(source, hash, &record);
  if (record.ttl_ms() != 0 && target_.ttls != Ttls::kFrozen) {
    if (target_.ttls == Ttls::kRefused || ttls_from_ <= absl::UnixEpoch()) {
      return MakeError(
          kv::v1::REASON_NOT_AVAILABLE_YET, kv::v1::OUTCOME_NOT_DONE,
          fmt::format("{} has keys with ttls, which cannot end on time {}; --freeze-ttls gives "
                      "them the time that they had left, even if it has passed since",
                      source.name(),
                      target_.ttls == Ttls::kRefused ? "until all nodes are upgraded"
                                                     : "because the backup has no date"));
    }
    may_have_ttls_ = true;
  }
  if (++number_ <= partition.loaded) {
    return absl::OkStatus();
  }
  record.set_number(number_);
  const size_t bytes = BytesOf(record) + kLoadOverheadBytes;
  *partition.next.add_records() = std::move(record);
  partition.bytes += bytes;
  gathered_bytes_ += bytes;
  unflushed_bytes_ += bytes;
  added_bytes_ += bytes;
  const uint64_t fitting = std::max(kFirstLoadBytes, added_bytes_ / kLoadedBytesPerLoad);
  if (partition.bytes >= std::min<uint64_t>(fitting, link_->bytes_per_call())) {
    return Send(index, number_);
  }
  if (unflushed_bytes_ >= kFlushEveryBytes) {
    return SendAll(number_);
  }
  if (gathered_bytes_ < kGatheredBytesMax) {
    return absl::OkStatus();
  }
  const auto largest = std::ranges::max_element(partitions_, {}, &Partition::bytes);
  return Send(static_cast<size_t>(largest - partitions_.begin()), number_);
}

absl::Status RecordLoader::Finish() { return SendAll(UINT64_MAX); }

absl::Status RecordLoader::Send(size_t index, uint64_t through) {
  Partition& partition = partitions_[index];
  while (partition.sending || loads_.running() >= kLoadsAtOnce ||
         (loads_.running() > 0 && sending_bytes_ + partition.bytes > kSendingBytesMax)) {
    RETURN_IF_ERROR(loads_.FinishOne());
  }
  kv::v1::LoadRecordsRequest request = std::exchange(partition.next, {});
  const size_t bytes = std::exchange(partition.bytes, 0);
  link_->Pace(paced_ ? bytes - kLoadOverheadBytes * request.records().size() : 0);
  request.set_keyspace(target_.name);
  request.set_keyspace_id(target_.keyspace_id);
  request.set_partition(static_cast<uint32_t>(index));
  request.set_after(partition.loaded);
  request.set_through(through);
  if (may_have_ttls_ && target_.ttls == Ttls::kCounted && ttls_from_ > absl::UnixEpoch()) {
    request.set_ttls_from_us(static_cast<uint64_t>(absl::ToUnixMicros(ttls_from_)));
  }
  partition.sending = true;
  gathered_bytes_ -= bytes;
  sending_bytes_ += bytes;
  loads_.Start(std::move(request), [this, index, through, bytes](const auto& response) {
    partitions_[index].sending = false;
    partitions_[index].loaded = through == 0 ? response.loaded() : through;
    sending_bytes_ -= bytes;
    return response.loaded() >= through ? absl::OkStatus()
                                        : absl::InternalError(fmt::format(
                                              "partition {} has lost records that it had stored; "
                                              "the same command loads them again",
                                              index));
  });
  return absl::OkStatus();
}

absl::Status RecordLoader::SendAll(uint64_t through) {
  unflushed_bytes_ = 0;
  for (size_t i = 0; i < partitions_.size(); ++i) {
    if (through == 0 || partitions_[i].loaded < through) {
      RETURN_IF_ERROR(Send(i, through));
    }
  }
  return loads_.FinishUntil(0);
}

}  // namespace quorate::kvctl
