// A backup's files of records: lines of JSON, compressed with zstd (docs/internals/backups.md).
#ifndef TOOLS_KVCTL_BACKUP_RECORD_FILE_H_
#define TOOLS_KVCTL_BACKUP_RECORD_FILE_H_

#include <zstd.h>

#include <memory>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "kv/v1/placement.pb.h"

namespace quorate::kvctl {

// Builds one file in memory, compressing as it goes. Not thread-safe.
class RecordFileWriter {
 public:
  RecordFileWriter();

  void Add(const kv::v1::StoredRecord& record);
  [[nodiscard]] uint64_t records() const { return records_; }
  // The size of the lines before compression.
  [[nodiscard]] size_t line_bytes() const { return line_bytes_; }
  // Returns the file, and begins the next.
  [[nodiscard]] std::string Take();

 private:
  void Compress(ZSTD_EndDirective how);

  std::unique_ptr<ZSTD_CCtx, decltype(&ZSTD_freeCCtx)> zstd_;
  std::string lines_;  // not compressed yet
  std::string file_;
  uint64_t records_ = 0;
  size_t line_bytes_ = 0;
};

using TakeRecord = absl::FunctionRef<absl::Status(kv::v1::StoredRecord)>;

// Passes the file's records to `take`, and returns its first error. A malformed file is DATA_LOSS.
absl::Status ReadRecordFile(std::string_view file, TakeRecord take);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_BACKUP_RECORD_FILE_H_
