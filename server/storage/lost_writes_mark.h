// A marker file next to the log store. It tells the next process that a write failed while earlier
// writes were unsynced, which the failed store cannot record itself.
//
// After a failed fsync, the kernel may mark the unwritten pages clean. They usually stay readable
// for a while, so a new process would see nothing wrong and lose them later, without a power loss.
#ifndef SERVER_STORAGE_LOST_WRITES_MARK_H_
#define SERVER_STORAGE_LOST_WRITES_MARK_H_

#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace rocksdb {
class Env;
}  // namespace rocksdb

namespace quorate {

// Any thread may call it, one at a time. Calls block on the disk. `env` must outlive it.
class LostWritesMark {
 public:
  LostWritesMark(rocksdb::Env* env, std::string store_path)
      : env_(env), path_(std::move(store_path) + ".lost-writes") {}

  // Returns true if an earlier process set the mark and it has not been cleared.
  [[nodiscard]] absl::StatusOr<bool> IsSet() const;
  // Writes the file, with `why` for operators. This may fail, as the disk just did. It needs no
  // fsync: the next process sees the file unless the machine stops, which counts as a loss anyway.
  absl::Status Set(const std::string& why);
  // Durable on return.
  absl::Status Clear();

 private:
  absl::Status SyncDirectory();

  rocksdb::Env* const env_;
  const std::string path_;
};

}  // namespace quorate

#endif  // SERVER_STORAGE_LOST_WRITES_MARK_H_
