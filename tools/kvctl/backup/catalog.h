// Lists and verifies the backups in a FileStore. It never lists the files of more than one at once.
#ifndef TOOLS_KVCTL_BACKUP_CATALOG_H_
#define TOOLS_KVCTL_BACKUP_CATALOG_H_

#include <map>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/time/time.h"
#include "tools/kvctl/backup/manifest.h"

namespace quorate::kvctl {

// A snapshot that is dated further ahead was dated by a wrong clock.
inline constexpr absl::Duration kClockTolerance = absl::Minutes(1);

// One folder: a full copy, and the snapshots that follow it.
struct Backup {
  std::string name;
  std::vector<std::string> manifests{};  // oldest first; empty: it is unfinished
  FileSizes files{};
  uint64_t bytes = 0;
};

// One restorable moment.
struct Snapshot {
  std::string backup;
  std::string name{};  // of its manifest
  Manifest manifest{};
  // AddEarlierFiles sets this: by keyspace id, how many of its files are its full copy.
  std::map<uint64_t, int> full_copy_files{};
};

// The last snapshot of a backup, small enough to be held for all backups at once. The manifest
// lacks the users and files, and has one partition for all. The name is empty if there is none.
struct Summary : Snapshot {
  absl::Status status{};  // why the backup cannot be read
  bool has_records = false;

  // Returns the time of the snapshot, or else that at which the backup began.
  [[nodiscard]] absl::Time time() const;
};

void SortNewestFirst(std::vector<Summary>* backups);

// Lists the backup's files, or only its manifests.
absl::StatusOr<Backup> ListBackup(FileStore& store, const std::string& name,
                                  const NameFilter& filter = {});
absl::StatusOr<Backup> ListManifests(FileStore& store, const std::string& name);

// Summarizes every backup, the newest snapshot first. Each costs about two small requests. It fails
// if the store does, but not if some backups are damaged or forbidden.
absl::StatusOr<std::vector<Summary>> SummarizeBackups(FileStore& store);
// Returns the summary of the backup's last snapshot up to `at`.
[[nodiscard]] Summary SummaryAt(FileStore& store, const std::string& backup, absl::Time at);
// Returns the only cluster whose id begins with `prefix`.
absl::StatusOr<std::string> FindCluster(const std::vector<Summary>& backups,
                                        const std::string& prefix);
[[nodiscard]] inline std::string ShortClusterId(const std::string& id) { return id.substr(0, 8); }

// Adds the files of the earlier manifests to the snapshot's keyspaces. Fails with DATA_LOSS if one
// is missing or has the wrong size.
absl::Status AddEarlierFiles(FileStore& store, Snapshot* snapshot);

struct Verdict {
  std::vector<std::string> faults;  // one for each damaged file
  absl::Status unchecked;           // why it could not read on
  Missing missing;                  // from the last snapshot
  bool checksums_only = false;      // it is encrypted, and there was no key
};
// Reads every manifest and record of the backup. `on_file` gets each file that was read.
[[nodiscard]] Verdict VerifyBackup(FileStore& store, const Backup& backup,
                                   const std::string& identity,
                                   absl::FunctionRef<void(const SavedFile&)> on_file);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_BACKUP_CATALOG_H_
