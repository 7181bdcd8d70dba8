// Decides which backups are no longer needed, and deletes them.
#ifndef TOOLS_KVCTL_BACKUP_RETENTION_H_
#define TOOLS_KVCTL_BACKUP_RETENTION_H_

#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "tools/kvctl/backup/catalog.h"

namespace quorate::kvctl {

// It applies to each cluster and each selection of keyspaces separately.
struct Retention {
  size_t keep = 1;                           // the newest copies of each keyspace; at least 1
  std::optional<absl::Duration> keep_for{};  // and all that a restore to that long ago needs
  std::string cluster{};                     // the start of an id; empty: all clusters
  const Manifest* like = nullptr;            // if set, only the backups that HaveSameSource
  std::function<void()> meanwhile = [] {};   // runs after each file of records that is read
};

struct PrunePlan {
  std::vector<std::string> unwanted;  // the oldest first
  std::vector<std::string> warnings;
};

// Finds the backups that others replace, and those that were abandoned unfinished.
absl::StatusOr<PrunePlan> PlanPruning(FileStore& store, const Retention& retention,
                                      absl::FunctionRef<absl::Time()> clock);
// Deletes the manifests first, newest first, so that whatever is still listed can be restored.
absl::Status DeleteBackup(FileStore& store, Backup backup);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_BACKUP_RETENTION_H_
