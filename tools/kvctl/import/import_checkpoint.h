// Saves an import's progress in a file, so that --resume can continue it.
#ifndef TOOLS_KVCTL_IMPORT_IMPORT_CHECKPOINT_H_
#define TOOLS_KVCTL_IMPORT_IMPORT_CHECKPOINT_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "tools/kvctl/output/record.h"

namespace quorate::kvctl {

// Identifies the first records of an input. `sum` hashes their contents, not their offsets, so it
// also matches in a pipe or in a file whose later lines were corrected.
struct Checkpoint {
  uint64_t records = 0;
  uint64_t sum = 0;
  bool if_absent = false;  // the run used --if-absent

  void Add(const Record& record);
  friend bool operator==(const Checkpoint&, const Checkpoint&) = default;
};

// Returns the checkpoint's path for `file` ("-" for a pipe), or "" without a home directory.
[[nodiscard]] std::string CheckpointPath(const std::string& cluster_id, uint64_t keyspace_id,
                                         const std::string& file);
// Returns nullopt if the checkpoint is missing or damaged.
[[nodiscard]] std::optional<Checkpoint> LoadCheckpoint(const std::string& path);
absl::Status SaveCheckpoint(const std::string& path, const Checkpoint& mark);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_IMPORT_IMPORT_CHECKPOINT_H_
