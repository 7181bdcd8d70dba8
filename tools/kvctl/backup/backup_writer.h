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
    std::vector<std::string> excluded{};
    std::vector<std::string> recipients{};  // empty: nothing is encrypted
    // If set, later snapshots add only changes, until the full copy is this old.
    std::optional<absl::Duration> follow_for{};
    // A file ends once its lines have this size. One more page keeps it below kFileBytesMax.
    size_t file_bytes = size_t{24} << 20;
    // More files begin a new full backup, since a restore holds the listing of one in memory.
    size_t followed_files_max = 250'000;
    uint64_t seed = 0;
    bool skips_hints = false;  // as in ClusterReader::Options
  };

  struct Saved {
    Snapshot snapshot;    // its keyspaces list only the new files
    bool changed = true;  // if not, no manifest was written, and `snapshot` is the last one
  };

  // The pointers must outlive it.
  BackupWriter(ClusterLink* link, FileStore* store, Options options);

  // Saves one snapshot, which lacks the keyspaces that cannot be read (MissingIn). After an error
  // it may be called again. ABORTED means that the cluster could not take the snapshot.
  absl::StatusOr<Saved> Save();
  // Returns the cluster, once it has answered, and the selection of keyspaces.
  [[nodiscard]] const Manifest& source() const { return source_; }
  // Returns the job that a failed Save has left because the backup can be resumed, or 0.
  [[nodiscard]] uint64_t kept_job() const;

 private:
  static constexpr int kFullCopiesMax = 3;

  // Continues the newest backup of the same source if it can, and else begins one.
  absl::Status Resume();
  // Opens the backup if it can be continued. Returns whether older ones need not be tried.
  absl::StatusOr<bool> TryResume(const std::string& backup,
                                 const kv::v1::GetClusterStateResponse& cluster, bool is_newest);
  [[nodiscard]] bool IsFullBackupDue() const;
  void Open(std::string backup, Manifest state);
  void OpenNew();
  absl::StatusOr<Saved> SaveNext(ClusterReader::Tolerance tolerance);
  // Refuses a mistyped name. A keyspace that was dropped must not stop the backup of the others.
  absl::Status CheckNames();
  absl::Status Add(const SavedKeyspace& keyspace, const kv::v1::RecordPage& page);
  absl::Status FlushFile();
  absl::Status SaveProgress();
  absl::Status ReadAccess();
  absl::Status ReadSettings();
  // Fails with CHANGES_GONE if the backup was pruned meanwhile.
  absl::Status CheckFilesExist();
  // Returns its name.
  absl::StatusOr<std::string> WriteManifest();
  // Makes the state that of a snapshot after the manifest `name`.
  void ContinueAfter(const std::string& name);
  void ReportSaved(const Manifest& manifest);

  ClusterLink* const link_;
  FileStore* const store_;
  const Options options_;
  Manifest source_;  // the state of a new backup
  SeededRandom random_;
  std::string backup_;
  Manifest state_;
  std::optional<ClusterReader> reader_;  // unset: Resume comes first
  std::string settings_;                 // the last manifest's keyspaces, policies and users
  std::string first_manifest_;
  bool can_resume_ = false;  // the store has a manifest or the progress of this backup
  std::optional<MonotonicTime> progress_at_;  // set while the store has a progress file
  size_t files_ = 0;                          // in this backup
  Missing missing_;                           // from the last manifest
  RecordFileWriter file_;
  uint64_t file_keyspace_ = 0;
  size_t bytes_since_progress_ = 0;
  bool names_existed_ = false;  // this or an earlier run has found all named keyspaces
  bool has_reported_drop_ = false;
  std::optional<MonotonicTime> reported_at_;
};

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_BACKUP_BACKUP_WRITER_H_
