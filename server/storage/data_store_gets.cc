// The reads of single keys.
#include <fmt/format.h>

#include <chrono>
#include <utility>

#include "common/encoding.h"
#include "server/storage/data_store.h"
#include "server/storage/key_format.h"
#include "server/storage/rocks.h"
#include "server/storage/value_record.h"

namespace quorate {
namespace {

// Keys are user's bytes: shown in hex, and not whole.
std::string ShowKey(std::string_view key) {
  return ToHex(key.substr(0, 32)) + (key.size() > 32 ? "..." : "");
}

absl::StatusOr<std::optional<StoredValue>> StoredIn(std::string_view bytes, ReplicaId replica,
                                                    std::string_view key, size_t value_bytes_max) {
  const auto record = DecodeValueRecord(bytes);
  if (!record.ok()) {
    return LocateError(record.status(), replica, key);
  }
  const size_t size = record->value.size();
  return StoredValue{.version = record->version,
                     .value = std::string(size <= value_bytes_max ? record->value : ""),
                     .expiry_us = record->expiry_us,
                     .deleted = record->deleted,
                     .follows = record->follows,
                     .value_bytes = size};
}

rocksdb::ReadOptions FromMemory() {
  rocksdb::ReadOptions options;
  options.read_tier = rocksdb::kBlockCacheTier;
  // RocksDB 7.8 ignores the read tier for index partitions. It does honour a deadline, which it
  // checks only before reading a file.
  options.deadline = std::chrono::microseconds(1);
  return options;
}

bool NeedsDisk(const rocksdb::Status& status) {
  return status.IsIncomplete() || status.IsTimedOut();
}

}  // namespace

absl::Status LocateError(const absl::Status& status, ReplicaId replica, std::string_view key) {
  return {status.code(),
          fmt::format("replica {}, key 0x{}: {}", replica.value(), ShowKey(key),
                      std::string_view(status.message().data(), status.message().size()))};
}

absl::StatusOr<std::optional<StoredValue>> DataStore::Get(ReplicaId replica,
                                                          std::string_view key) const {
  return GetBy(rocksdb::ReadOptions(), replica, key);
}

absl::StatusOr<std::optional<StoredValue>> DataStore::Get(const DataSnapshot& snapshot,
                                                          ReplicaId replica,
                                                          std::string_view key) const {
  rocksdb::ReadOptions options;
  options.snapshot = snapshot.snapshot_;
  return GetBy(options, replica, key);
}

absl::StatusOr<std::optional<StoredValue>> DataStore::GetFromMemory(ReplicaId replica,
                                                                    std::string_view key) const {
  return GetBy(FromMemory(), replica, key);
}

absl::StatusOr<std::optional<StoredValue>> DataStore::GetFromMemory(const DataSnapshot& snapshot,
                                                                    ReplicaId replica,
                                                                    std::string_view key) const {
  rocksdb::ReadOptions options = FromMemory();
  options.snapshot = snapshot.snapshot_;
  return GetBy(options, replica, key);
}

size_t DataStore::Prefetch(ReplicaId replica, std::string_view key) const {
  const auto stored = GetBy(rocksdb::ReadOptions(), replica, key, /*value_bytes_max=*/0);
  return stored.value_or(std::nullopt).value_or(StoredValue()).value_bytes;
}

bool DataStore::IsInMemory(ReplicaId replica, std::string_view key, ApplyBatch* pending) const {
  std::string record_key = DataKey(replica, key);
  if (pending != nullptr && pending->FindValueRecord(record_key)) {
    return true;
  }
  StopPerfCounting();
  rocksdb::PinnableSlice bytes;
  const rocksdb::Status status =
      db_->Get(FromMemory(), db_->DefaultColumnFamily(), record_key, &bytes);
  if (pending != nullptr && (status.IsNotFound() || (status.ok() && !bytes.empty()))) {
    pending->NoteStored(std::move(record_key), FromSlice(bytes));
  }
  return !NeedsDisk(status);
}

absl::StatusOr<std::optional<StoredValue>> DataStore::GetBy(const rocksdb::ReadOptions& options,
                                                            ReplicaId replica, std::string_view key,
                                                            size_t value_bytes_max) const {
  StopPerfCounting();
  rocksdb::PinnableSlice bytes;
  const rocksdb::Status status =
      db_->Get(options, db_->DefaultColumnFamily(), DataKey(replica, key), &bytes);
  if (status.IsNotFound()) {
    return std::nullopt;
  }
  if (NeedsDisk(status)) {
    return absl::UnavailableError("not in memory");
  }
  if (!status.ok()) {
    return LocateError(StatusFromRocks(status, "read"), replica, key);
  }
  return StoredIn(FromSlice(bytes), replica, key, value_bytes_max);
}

absl::StatusOr<std::optional<StoredValue>> DataStore::GetWithPending(ReplicaId replica,
                                                                     std::string_view key,
                                                                     const ApplyBatch& pending,
                                                                     size_t value_bytes_max) const {
  const auto changed = pending.FindValueRecord(DataKey(replica, key));
  if (!changed) {
    return GetBy(rocksdb::ReadOptions(), replica, key, value_bytes_max);
  }
  if (changed->empty()) {
    return std::nullopt;
  }
  return StoredIn(*changed, replica, key, value_bytes_max);
}

}  // namespace quorate
