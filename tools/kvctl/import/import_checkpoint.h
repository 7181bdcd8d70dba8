// How far an import has come, kept in a file so that one that was broken off can go on.
#ifndef TOOLS_KVCTL_IMPORT_IMPORT_CHECKPOINT_H_
#define TOOLS_KVCTL_IMPORT_IMPORT_CHECKPOINT_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "tools/kvctl/output/record.h"

namespace quorate::kvctl {

// The first records of an input. The sum is of what they hold, not of where they stand: it knows
// them again in a pipe, or in a file whose later lines were mended.
struct ImportMark {
  uint64_t records = 0;
  uint64_t sum = 0;
  bool if_absent = false;  // the run used --if-absent

  void Add(const Record& record);
  friend bool operator==(const ImportMark&, const ImportMark&) = default;
};

// Where the mark is kept of importing `file` ("-": a pipe) into this life of a keyspace. Empty:
// there is no home folder.
[[nodiscard]] std::string ImportMarkPath(const std::string& cluster_id, uint64_t keyspace_id,
                                         const std::string& file);
// Nothing: there is none, or it is damaged.
[[nodiscard]] std::optional<ImportMark> LoadImportMark(const std::string& path);
absl::Status SaveImportMark(const std::string& path, const ImportMark& mark);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_IMPORT_IMPORT_CHECKPOINT_H_
