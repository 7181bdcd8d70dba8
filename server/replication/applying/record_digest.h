#ifndef SERVER_REPLICATION_APPLYING_RECORD_DIGEST_H_
#define SERVER_REPLICATION_APPLYING_RECORD_DIGEST_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "server/storage/data_store.h"
#include "server/storage/version.h"

namespace quorate {

// Summarises an owner's records so that two owners can compare them. It is a one-level Merkle tree
// (Merkle, CRYPTO 1987) whose leaves fit in one message. A key's hash selects one of kParts parts.
// A part is the XOR of the fingerprints (key and version) of its records, tombstones included. An
// update costs two hashes, and different records give equal parts with probability 2^-64. Repair
// searches only the parts that differ.
//
// The digest is built page by page while writes continue. It ignores changes to keys that it has
// not read yet. It is not stored, since it can be rebuilt at disk speed. Use it on the apply loop.
class RecordDigest {
 public:
  static constexpr size_t kParts = 2048;

  [[nodiscard]] static size_t PartOf(std::string_view key);
  [[nodiscard]] static uint64_t Fingerprint(std::string_view key, const Version& version);

  // `before` is unset if the key had no record.
  void Replace(std::string_view key, const std::optional<Version>& before, const Version& now);
  void Remove(std::string_view key, const Version& before);
  // Returns whether all records have been read, so that parts() is valid.
  [[nodiscard]] bool complete() const { return complete_; }
  // Returns the first key of the next page to read.
  [[nodiscard]] const std::string& next() const { return next_; }
  void Add(const DataPage& page);

  [[nodiscard]] const std::vector<uint64_t>& parts() const { return parts_; }
  [[nodiscard]] uint64_t records() const { return records_; }

 private:
  std::vector<uint64_t> parts_ = std::vector<uint64_t>(kParts);
  uint64_t records_ = 0;
  std::string next_;
  bool complete_ = false;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_RECORD_DIGEST_H_
