// The records of a text, in each of the forms that `kvctl import` takes.
#ifndef TOOLS_KVCTL_RECORD_READER_H_
#define TOOLS_KVCTL_RECORD_READER_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "tools/kvctl/record.h"
#include "tools/kvctl/text_stream.h"

namespace quorate::kvctl {

// How a file is to be read, as far as the user has said. Empty: it is found out, or refused.
struct ImportForm {
  std::string format{};  // json, map, etcd, csv, tsv or redis
  std::string encoding{};
  // Names; in tables also numbers from 1.
  std::string key_column{};
  std::string value_column{};
  std::string delimiter{};
  std::optional<bool> has_head{};
  bool no_quotes = false;
};

// One thread. The text outlives it.
class RecordReader {
 public:
  explicit RecordReader(TextStream* text) : text_(text) {}
  virtual ~RecordReader() = default;

  // Nothing at the end. INVALID_ARGUMENT says what is wrong at line().
  virtual absl::StatusOr<std::optional<Record>> Next() = 0;

  // Where the last record, or the mistake, begins.
  [[nodiscard]] uint64_t line() const { return line_; }
  // For people: what the text has that was not imported.
  [[nodiscard]] const std::vector<std::string>& left_out() const { return left_out_; }

 protected:
  TextStream* const text_;
  uint64_t line_ = 1;
  std::vector<std::string> left_out_;
};

// Objects one after the other or in arrays, maps, and what `etcdctl get -w json` prints.
[[nodiscard]] std::unique_ptr<RecordReader> JsonRecordReader(TextStream* text,
                                                             const ImportForm& form);
// CSV and TSV.
[[nodiscard]] std::unique_ptr<RecordReader> TableRecordReader(TextStream* text,
                                                              const ImportForm& form);
// What `redis-cli --csv` prints, with keys and values in turn.
[[nodiscard]] std::unique_ptr<RecordReader> RedisRecordReader(TextStream* text);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_RECORD_READER_H_
