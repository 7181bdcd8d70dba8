// Reads the records of an import and judges them one by one.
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

// Remembers where each key stood, by a 128-bit hash: an import never overwrites what it has itself
// imported. Takes about 40 bytes a key.
class DuplicateKeys {
 public:
  // The line on which this key was given before; 0: it is new, and now stands on `line`.
  uint64_t Note(const std::string& key, uint64_t line);

 private:
  using Hash = std::pair<uint64_t, uint64_t>;
  absl::flat_hash_map<Hash, uint64_t> lines_;
};

// Not for several threads.
class ImportInput {
 public:
  // `file` outlives it, and is first read by Next. `value_bytes_max`: of the keyspace.
  ImportInput(ByteSource* file, ImportForm form, size_t value_bytes_max)
      : file_(file), form_(std::move(form)), value_bytes_max_(value_bytes_max) {}

  // Nothing at the end of the input. Errors name the line, and the key where it has one: malformed,
  // a key or value beyond the limits, a key given twice, an unreadable input.
  absl::StatusOr<std::optional<Record>> Next();

  // Of the record returned last.
  [[nodiscard]] uint64_t line() const { return reader_ == nullptr ? 1 : reader_->line(); }
  // Of all values returned, the largest.
  [[nodiscard]] size_t value_bytes_most() const { return value_bytes_most_; }
  // As RecordReader's.
  [[nodiscard]] std::vector<std::string> left_out() const;

 private:
  absl::Status Open();
  absl::Status Complete(Record* record);
  absl::Status Judge(const Record& record);

  ByteSource* const file_;
  const ImportForm form_;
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
