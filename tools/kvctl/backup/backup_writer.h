#ifndef TOOLS_KVCTL_BACKUP_BACKUP_WRITER_H_
#define TOOLS_KVCTL_BACKUP_BACKUP_WRITER_H_

#include <optional>
#include <string>
#include <vector>

#include "common/random.h"
#include "tools/kvctl/backup/catalog.h"
#include "tools/kvctl/backup/cluster_reader.h"

namespace quorate::kvctl {

// Saves snapshots of a cluster in a FileStore (docs/internals/backups.md). It can be killed at any
// moment: a snapshot exists once its manifest does, and another writer resumes behind the last
// file.
class BackupWriter {
 public:
  struct Options {
    std::vector<std::string> names{};  // empty: the whole cluster
    // If set, later snapshots add only changes, until the full copy is this old.
    std::optional<absl::Duration> follow_for{};
    // A file ends once its lines have this size. One more page keeps it below kFileBytesMax.
    size_t file_bytes = size_t{24} << 20;
    uint64_t seed = 0;
  };

  struct Saved {
    Snapshot snapshot;    // its keyspaces list only the new files
    bool changed = true;  // if not, no manifest was written, and `snapshot` is the last one
  };

  // The pointers must outlive it.
  BackupWriter(ClusterLink* link, FileStore* store, Options options);

  // Saves one snapshot. After an error it may be called again. ABORTED means that the cluster could
  // not take the snapshot.
  absl::StatusOr<Saved> Save();

 private:
  static constexpr int kFullCopiesMax = 3;

  // Continues the newest backup if it can, and else begins one.
  absl::Status Resume();
  void Open(std::string backup, Manifest state);
  void OpenNew();
  absl::StatusOr<Saved> SaveNext();
  absl::Status Add(const SavedKeyspace& keyspace, const kv::v1::RecordPage& page);
  absl::Status FlushFile();
  absl::Status SaveProgress();
  absl::Status ReadAccess();
  // Fails with CHANGES_GONE if the backup was pruned meanwhile. Returns whether it has progress.
  absl::StatusOr<bool> CheckFilesExist();
  // Returns its name.
  absl::StatusOr<std::string> WriteManifest();
  // Makes the state that of a snapshot after the manifest `name`.
  void ContinueAfter(const std::string& name);
  void ReportSaved(const Manifest& manifest);

  ClusterLink* const link_;
  FileStore* const store_;
  Options options_;
  SeededRandom random_;
  std::string backup_;
  Manifest state_;
  std::optional<ClusterReader> reader_;  // unset: Resume comes first
  std::string settings_;                 // the last manifest's keyspaces, policies and users
  std::string first_manifest_;
  bool can_resume_ = false;  // the store has a manifest or the progress of this backup
  RecordFileWriter file_;
  uint64_t file_keyspace_ = 0;
  size_t bytes_since_progress_ = 0;
  bool has_saved_ = false;
  std::optional<MonotonicTime> reported_at_;
};

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_BACKUP_BACKUP_WRITER_H_
