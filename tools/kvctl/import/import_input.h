#ifndef TOOLS_KVCTL_IMPORT_IMPORT_INPUT_H_
#define TOOLS_KVCTL_IMPORT_IMPORT_INPUT_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/status/statusor.h"
#include "tools/kvctl/import/record_reader.h"
#include "tools/kvctl/output/record.h"

namespace quorate::kvctl {

// Remembers each key's line by a 128-bit hash, so that an import never overwrites its own records.
// It takes about 40 bytes per key.
class DuplicateKeys {
 public:
  // Returns the line on which the key appeared before. For a new key, records `line` and returns 0.
  uint64_t Note(const std::string& key, uint64_t line);

 private:
  using Hash = std::pair<uint64_t, uint64_t>;
  absl::flat_hash_map<Hash, uint64_t> lines_;
};

// Reads and validates the records of an import. Not thread-safe.
class ImportInput {
 public:
  // `file` must outlive this and is first read by Next. `value_bytes_max` is the keyspace's limit.
  ImportInput(ByteSource* file, InputFormat form, size_t value_bytes_max)
      : file_(file), form_(std::move(form)), value_bytes_max_(value_bytes_max) {}

  // Returns nullopt at the end. Fails on unreadable or malformed input, an oversized key or value,
  // or a duplicate key. Errors name the line, and the key if known.
  absl::StatusOr<std::optional<Record>> Next();

  // Returns the line of the last record.
  [[nodiscard]] uint64_t line() const { return reader_ == nullptr ? 1 : reader_->line(); }
  // Returns the size of the largest value so far.
  [[nodiscard]] size_t value_bytes_most() const { return value_bytes_most_; }
  // See RecordReader::left_out.
  [[nodiscard]] std::vector<std::string> left_out() const;

 private:
  absl::Status Open();
  absl::Status Complete(Record* record);
  absl::Status Validate(const Record& record);

  ByteSource* const file_;
  const InputFormat form_;
  const size_t value_bytes_max_;
  std::unique_ptr<ByteSource> decoded_;
  std::optional<TextStream> text_;
  std::unique_ptr<RecordReader> reader_;
  bool is_table_ = false;
  DuplicateKeys keys_;
  size_t value_bytes_most_ = 0;
};

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_IMPORT_IMPORT_INPUT_H_
