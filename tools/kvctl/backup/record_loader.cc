#include "tools/kvctl/backup/record_loader.h"

#include <algorithm>
#include <utility>

#include "common/routing_key.h"
#include "common/status_macros.h"
#include "fmt/format.h"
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

void CountExpiryFromCursor(const SavedKeyspace& source, kv::v1::StoredRecord* record) {
  if (record->expiry_us() == 0) {
    return;
  }
  const uint64_t hash = HashOfKey(record->key(), RoutingRuleOf(source.policy()));
  const auto partition = static_cast<int>(PartitionOfHash(hash, source.policy().partitions()));
  const uint64_t now_us = source.partitions(partition).time_us();
  if (record->expiry_us() > now_us) {
    record->set_ttl_ms((record->expiry_us() - now_us + 999) / 1000);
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
  return has_all;
}

absl::Status RecordLoader::Add(const SavedKeyspace& source, kv::v1::StoredRecord record) {
  const RoutingRule rule = RoutingRuleOf(source.policy());
  const uint64_t hash = HashOfKey(record.key(), rule);
  const size_t index = PartitionOfHash(hash, target_.partitions);
  Partition& partition = partitions_[index];
  if (++number_ <= partition.loaded) {
    return absl::OkStatus();
  }
  CountExpiryFromCursor(source, &record);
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
