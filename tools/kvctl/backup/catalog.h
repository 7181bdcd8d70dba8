// Lists, searches, verifies and prunes the backups in a FileStore.
#ifndef TOOLS_KVCTL_BACKUP_CATALOG_H_
#define TOOLS_KVCTL_BACKUP_CATALOG_H_

#include <map>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/time/time.h"
#include "tools/kvctl/backup/manifest.h"

namespace quorate::kvctl {

// One folder: a full copy, and the snapshots that follow it.
struct Backup {
  std::string name;
  std::vector<std::string> manifests{};  // oldest first; empty: it is unfinished
  FileSizes files{};                     // all, by their names in the folder

  // A later snapshot has a greater name. Returns "" if the backup is unfinished.
  [[nodiscard]] std::string last_manifest() const {
    return manifests.empty() ? "" : manifests.back();
  }
};

// One restorable moment.
struct Snapshot {
  std::string backup;
  std::string name;  // of its manifest
  Manifest manifest;
  // AddEarlierFiles sets this: by keyspace, the size of the files of its full copy.
  std::map<std::string, uint64_t> full_copy_bytes{};
};

// Returns the backups in the order in which they began, or just the one named `only`.
absl::StatusOr<std::vector<Backup>> ListBackups(FileStore& store, const std::string& only = "");

// Returns the last snapshot up to `at`. If `keyspace` is not empty, it must have that keyspace.
// Otherwise it must have some, and one of a whole cluster is preferred. Fails with NOT_FOUND if
// there is none.
absl::StatusOr<Snapshot> FindSnapshot(FileStore& store, const std::vector<Backup>& backups,
                                      absl::Time at, const std::string& keyspace);
// Adds the files of the earlier manifests to the snapshot's keyspaces. Fails with DATA_LOSS if one
// is missing or has the wrong size.
absl::Status AddEarlierFiles(FileStore& store, const std::vector<Backup>& backups,
                             Snapshot* snapshot);

// Reads every manifest and record of the backup. Returns an error for each file that fails.
// `on_file` gets each file that was read.
[[nodiscard]] std::vector<absl::Status> VerifyBackup(
    FileStore& store, const Backup& backup, absl::FunctionRef<void(const SavedFile&)> on_file);

// It applies to each cluster and each selection of keyspaces separately.
struct Retention {
  size_t keep = 1;                                // the newest finished backups; at least 1
  absl::Time keep_from = absl::InfiniteFuture();  // and all that a restore from then on needs
};
// Returns the backups that are not to be kept, and those that were abandoned unfinished.
absl::StatusOr<std::vector<Backup>> BackupsToPrune(FileStore& store, std::vector<Backup> backups,
                                                   const Retention& retention, absl::Time now);
// Deletes the manifests first, newest first, so that whatever is still listed can be restored.
absl::Status DeleteBackup(FileStore& store, const std::string& backup);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_BACKUP_CATALOG_H_
