#include "server/storage/apply_batch.h"

#include <google/protobuf/io/coded_stream.h>
#include <rocksdb/write_batch.h>

#include <array>
#include <utility>

#include "server/storage/byte_codec.h"
#include "server/storage/key_format.h"
#include "server/storage/state_row.h"
#include "server/storage/value_record.h"

namespace quorate {
namespace {

constexpr size_t kRequestRecordBytes = size_t{16} << 10;
constexpr size_t kRecordOverheadBytesMax = 256;

// Appends an encoded RequestRows with one row. Concatenated, these parse as a single RequestRows.
void AppendRow(const internal::v1::RequestRow& row, std::string* to) {
  constexpr int kTag =
      (internal::v1::RequestRows::kRowsFieldNumber << 3) | 2;  // 2: a length comes first
  using Coded = google::protobuf::io::CodedOutputStream;
  // A StringOutputStream would zero all the string's spare capacity for each row.
  const auto size = static_cast<uint32_t>(row.ByteSizeLong());
  const size_t begin = to->size();
  to->resize(begin + Coded::VarintSize32(kTag) + Coded::VarintSize32(size) + size);
  auto* const out = reinterpret_cast<uint8_t*>(to->data() + begin);
  row.SerializeWithCachedSizesToArray(
      Coded::WriteVarint32ToArray(size, Coded::WriteTagToArray(kTag, out)));
}

// Records of ours end in a checksum that binds them to their replica.
std::string SealRecord(ReplicaId replica, std::string bytes) {
  AppendChecksum(&bytes, replica.value());
  return bytes;
}

// Returns the size of the encoded record.
size_t PutValueRecord(rocksdb::WriteBatch* batch, const rocksdb::Slice& key,
                      const ValueRecord& record) {
  constexpr size_t kCopiedValueBytesMax = size_t{16} << 10;
  if (record.value.size() <= kCopiedValueBytesMax) {
    const std::string encoded = EncodeValueRecord(record);
    batch->Put(key, encoded);
    return encoded.size();
  }
  const auto [head, tail] = EncodeAroundValue(record);
  const std::array<rocksdb::Slice, 3> parts = {head, record.value, tail};
  batch->Put({&key, 1}, {parts.data(), parts.size()});
  return head.size() + record.value.size() + tail.size();
}

}  // namespace

ApplyBatch::ApplyBatch() : batch_(std::make_unique<rocksdb::WriteBatch>()) {}
ApplyBatch::ApplyBatch(std::string buffer)
    : memtable_buffer_(buffer.size() + kRecordOverheadBytesMax, '\0'),
      batch_(std::make_unique<rocksdb::WriteBatch>(std::move(buffer))) {
  batch_->Clear();
}
ApplyBatch::~ApplyBatch() = default;
ApplyBatch::ApplyBatch(ApplyBatch&&) noexcept = default;
ApplyBatch& ApplyBatch::operator=(ApplyBatch&&) noexcept = default;

void ApplyBatch::PutValue(ReplicaId replica, std::string_view key, const NewValue& value) {
  std::string record_key = DataKey(replica, key);
  const size_t size = PutValueRecord(batch_.get(), record_key,
                                     {.version = value.version,
                                      .expiry_us = value.expiry_us,
                                      .key_hash = value.key_hash,
                                      .follows = value.follows,
                                      .transaction = {},
                                      .value = value.value,
                                      .deleted = value.deleted});
  if (value.deleted) {
    ++removed_[replica];
  }
  // RocksDB ends each record with its value: that is the format of its logs.
  unindexed_.emplace_back(std::move(record_key),
                          Place{.offset = batch_->GetDataSize() - size, .size = size});
}

void ApplyBatch::DeleteValue(ReplicaId replica, std::string_view key) {
  std::string record_key = DataKey(replica, key);
  batch_->Delete(record_key);
  ++removed_[replica];
  unindexed_.emplace_back(std::move(record_key), Place{});
}

std::optional<std::string_view> ApplyBatch::FindValueRecord(const std::string& record_key) const {
  for (auto& [key, place] : unindexed_) {
    values_[std::move(key)] = place;
  }
  unindexed_.clear();
  const auto found = values_.find(record_key);
  if (found == values_.end()) {
    return record_key == stored_key_ ? std::optional<std::string_view>(stored_record_)
                                     : std::nullopt;
  }
  return std::string_view(batch_->Data()).substr(found->second.offset, found->second.size);
}

void ApplyBatch::NoteStored(std::string record_key, std::string_view record) {
  stored_key_ = std::move(record_key);
  stored_record_.assign(record);
}

void ApplyBatch::PutExpiryRow(ReplicaId replica, uint64_t due_us, std::string_view key) {
  batch_->Put(ExpiryKey(replica, due_us, key), "");
}

void ApplyBatch::DeleteExpiryRow(ReplicaId replica, uint64_t due_us, std::string_view key) {
  batch_->Delete(ExpiryKey(replica, due_us, key));
}

void ApplyBatch::PutChanges(ReplicaId replica, const internal::v1::ChangeRow& row) {
  batch_->Put(ChangesKey(replica, row.stamp()), SealRecord(replica, row.SerializeAsString()));
}

void ApplyBatch::DeleteChanges(ReplicaId replica, uint64_t through_stamp) {
  batch_->DeleteRange(RecordKey(replica, RecordKind::kChanges, ""),
                      ChangesKey(replica, through_stamp) + '\0');
}

void ApplyBatch::PutMeta(ReplicaId replica, const internal::v1::ReplicaMeta& meta) {
  batch_->Put(RecordKey(replica, RecordKind::kMeta, kReplicaMetaName),
              SealRecord(replica, meta.SerializeAsString()));
  applied_[replica] = meta.applied_index();
}

uint64_t ApplyBatch::PutRequestRow(ReplicaId replica, const internal::v1::RequestRow& row) {
  OpenRecord& record = open_records_[replica];
  // Rows of one entry are evicted together, so they must share a record.
  if (std::exchange(record.last, row.index()) != row.index() &&
      record.rows.size() >= kRequestRecordBytes) {
    CloseRecord(replica, record);
    record.rows.clear();
  }
  if (record.rows.empty()) {
    record.number = row.index();
  }
  AppendRow(row, &record.rows);
  return record.number;
}

void ApplyBatch::DeleteRequestRecord(ReplicaId replica, uint64_t record) {
  deleted_records_.push_back(DedupKey(replica, record));
  // Later rows must begin a new record, or they would be deleted with this one.
  if (const auto open = open_records_.find(replica);
      open != open_records_.end() && open->second.number == record) {
    open_records_.erase(open);
  }
}

void ApplyBatch::CloseRecord(ReplicaId replica, const OpenRecord& record) {
  batch_->Put(DedupKey(replica, record.number), SealRecord(replica, record.rows));
}

void ApplyBatch::CloseRecords() {
  for (const auto& [replica, record] : open_records_) {
    CloseRecord(replica, record);
  }
  open_records_.clear();
}

void ApplyBatch::PutTransaction(ReplicaId replica, uint64_t index,
                                const internal::v1::TransactionRecord& record) {
  batch_->Put(TransactionKey(replica, index), SealRecord(replica, record.SerializeAsString()));
}

void ApplyBatch::DeleteTransaction(ReplicaId replica, uint64_t index) {
  batch_->Delete(TransactionKey(replica, index));
}

void ApplyBatch::PutClusterState(ReplicaId replica, std::string_view state) {
  for (const auto& [name, content] : StateRecordsOf(state)) {
    const std::string key = RecordKey(replica, RecordKind::kMeta, name);
    if (content) {
      batch_->Put(key, SealRecord(replica, std::string(*content)));
    } else {
      batch_->Delete(key);
    }
  }
}

void ApplyBatch::Clear() {
  batch_->Clear();
  values_.clear();
  unindexed_.clear();
  stored_key_.clear();
  applied_.clear();
  removed_.clear();
  deleted_records_.clear();
  open_records_.clear();
}

bool ApplyBatch::IsEmpty() const {
  return batch_->Count() == 0 && deleted_records_.empty() && open_records_.empty();
}

size_t ApplyBatch::ByteSize() const {
  size_t bytes = batch_->GetDataSize();
  for (const auto& [replica, record] : open_records_) {
    bytes += record.rows.size();
  }
  return bytes;
}

}  // namespace quorate
