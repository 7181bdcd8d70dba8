// The stored form of one value and its metadata. docs/internals/formats.md shows the layout.
#ifndef SERVER_STORAGE_VALUE_RECORD_H_
#define SERVER_STORAGE_VALUE_RECORD_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "server/storage/version.h"

namespace quorate {

// Views point into the caller's bytes (encoding) or the decoded record (decoding).
struct ValueRecord {
  Version version{};
  // In microseconds of group time, or of Unix time in quorum keyspaces. 0 means never.
  uint64_t expiry_us = 0;
  // The routing key's hash (common/routing_key.h), so that a split need not know the
  // keyspace's routing rule.
  uint64_t key_hash = 0;
  // The version that the writer had read, if it passed one.
  Version follows{};
  // Reserved for transactions over partitions; empty.
  std::string_view transaction{};
  // Empty when deleted.
  std::string_view value{};
  // Marks a tombstone. Quorum keyspaces keep a deleted key's version, so that an older value cannot
  // resurrect the key.
  bool deleted = false;
};

// The encoding ends in a 32-bit checksum (about 0.1 ns per byte). RocksDB's block checksums cover
// only the disk; this one protects a value all the way from apply to response.
[[nodiscard]] std::string EncodeValueRecord(const ValueRecord& record);
// Returns the bytes before and after the value, for a caller that need not copy it.
[[nodiscard]] std::pair<std::string, std::string> EncodeAroundValue(const ValueRecord& record);

// Is safe on any input. Returns kDataLoss, with the reason, for damaged bytes, and kUnimplemented
// for a format newer than this build.
[[nodiscard]] absl::StatusOr<ValueRecord> DecodeValueRecord(std::string_view bytes);

}  // namespace quorate

#endif  // SERVER_STORAGE_VALUE_RECORD_H_
