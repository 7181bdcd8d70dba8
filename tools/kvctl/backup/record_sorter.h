#ifndef TOOLS_KVCTL_BACKUP_RECORD_SORTER_H_
#define TOOLS_KVCTL_BACKUP_RECORD_SORTER_H_

#include <sys/types.h>

#include <cstddef>
#include <cstdio>
#include <deque>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "kv/v1/placement.pb.h"
#include "tools/kvctl/backup/record_file.h"

namespace quorate::kvctl {

// Finds the last record of each key, in the order of the keys. What exceeds its memory goes in
// sorted runs to a file without a name, which ends with it. One thread uses it.
class RecordSorter {
 public:
  // The file is made in `directory`, once the records exceed `memory_bytes`.
  RecordSorter(std::string directory, size_t memory_bytes)
      : directory_(std::move(directory)), memory_bytes_(memory_bytes) {}

  absl::Status Add(kv::v1::StoredRecord record);
  // Passes the records to `take`, also the deleted ones. Nothing may be added afterwards.
  absl::Status Drain(TakeRecord take);

 private:
  struct Block {
    off_t offset = 0;
    size_t bytes = 0;
  };
  // Sorted records: those of `page` from `next` on, and then those of the blocks in the file.
  struct Run {
    kv::v1::RecordPage page{};
    int next = 0;
    std::deque<Block> blocks{};
  };
  struct Closer {
    void operator()(std::FILE* file) const { std::fclose(file); }
  };

  absl::Status Spill();
  // Reads the run's next block if its page is used up.
  absl::Status Refill(Run* run);
  [[nodiscard]] absl::Status FileError() const;

  const std::string directory_;
  const size_t memory_bytes_;
  kv::v1::RecordPage held_;
  size_t held_bytes_ = 0;
  std::vector<Run> runs_;  // the oldest first
  std::unique_ptr<std::FILE, Closer> file_;
};

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_BACKUP_RECORD_SORTER_H_
