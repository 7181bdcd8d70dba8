#ifndef TOOLS_KVCTL_IMPORT_RECORD_READER_H_
#define TOOLS_KVCTL_IMPORT_RECORD_READER_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "tools/kvctl/import/text_stream.h"
#include "tools/kvctl/output/encoding.h"
#include "tools/kvctl/output/record.h"

namespace quorate::kvctl {

// The input format as the user gave it. An empty field is detected, or the input is refused.
struct InputFormat {
  std::string format{};  // json, map, etcd, consul, csv, tsv, cqlsh, env or redis
  std::string encoding{};
  // Columns are names, numbers from 1 in tables, or paths such as "Item.id.S" in JSON.
  std::string key_column{};
  std::string value_column{};
  std::string delimiter{};
  std::optional<bool> has_head{};
  bool no_quotes = false;
  bool skips_headers = false;                // rows that repeat the header are not records
  Encoding cell_encoding = Encoding::kText;  // of a table's keys and values: --hex, --base64
  bool is_named_env = false;                 // the file is called .env, or the like
  std::string prefix{};                      // goes before every key
};

inline absl::Status NotUtf8Error() {
  return absl::InvalidArgumentError(
      "it is not UTF-8: name its encoding, as in --encoding windows-1252, or keep its bytes by "
      "--encoding binary");
}

// Parses the records of one import format. The stream must outlive it. Not thread-safe.
class RecordReader {
 public:
  explicit RecordReader(TextStream* text) : text_(text) {}
  virtual ~RecordReader() = default;

  // Returns nullopt at the end, or INVALID_ARGUMENT for an error at line().
  virtual absl::StatusOr<std::optional<Record>> Next() = 0;

  // Returns the line on which the last record or error begins.
  [[nodiscard]] uint64_t line() const { return line_; }
  // Returns warnings about input that was skipped or may have been misread.
  [[nodiscard]] const std::vector<std::string>& left_out() const { return left_out_; }

 protected:
  // Adds to left_out(), unless it was said before. The second form names the current line.
  void NoteOnce(std::string_view note) {
    if (noted_.emplace(note).second) {
      left_out_.emplace_back(note);
    }
  }
  void NoteFirstLine(std::string_view note) {
    if (noted_.emplace(note).second) {
      left_out_.push_back("first on line " + std::to_string(line_) + ": " + std::string(note));
    }
  }

  TextStream* const text_;
  uint64_t line_ = 1;
  std::vector<std::string> left_out_;

 private:
  std::set<std::string, std::less<>> noted_;
};

// Reads sequences or arrays of objects, maps, `etcdctl get -w json` and `consul kv export`.
[[nodiscard]] std::unique_ptr<RecordReader> JsonRecordReader(TextStream* text,
                                                             const InputFormat& form);
// CSV and TSV.
[[nodiscard]] std::unique_ptr<RecordReader> TableRecordReader(TextStream* text,
                                                              const InputFormat& form);
// Lines of NAME=VALUE, as in a .env file.
[[nodiscard]] std::unique_ptr<RecordReader> EnvRecordReader(TextStream* text,
                                                            const InputFormat& form);
// Reads the output of `redis-cli --csv`, with alternating keys and values.
[[nodiscard]] std::unique_ptr<RecordReader> RedisRecordReader(TextStream* text);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_IMPORT_RECORD_READER_H_
