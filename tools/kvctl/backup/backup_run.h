// What the commands for backups share.
#ifndef TOOLS_KVCTL_BACKUP_BACKUP_RUN_H_
#define TOOLS_KVCTL_BACKUP_BACKUP_RUN_H_

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "common/clock.h"
#include "tools/kvctl/admin/cluster_link.h"
#include "tools/kvctl/backup/retention.h"
#include "tools/kvctl/backup/s3/s3_settings.h"
#include "tools/kvctl/cli/command.h"
#include "tools/kvctl/import/progress.h"

namespace quorate::kvctl {

struct StoreFlags {
  std::string url{};
  S3Flags s3{};
};

struct RetentionFlags {
  std::optional<uint32_t> keep;
  std::optional<std::string> keep_for;
};

// Returns nullopt unless the text is a time above zero, with its unit.
[[nodiscard]] std::optional<absl::Duration> LongDuration(const std::string& text);
// Fails with INVALID_ARGUMENT, also if neither flag is given.
absl::StatusOr<Retention> RetentionOf(const RetentionFlags& flags);

// Adds the argument URL and the flags for S3.
void AddStoreFlags(Command& command, StoreFlags& flags);
void AddRateFlag(Command& command, uint64_t* bytes_per_second);
void AddHintsFlag(Command& command, bool* skips_hints);
void AddIdentityFlag(Command& command, std::string* identity);
// Returns --keep-for.
Option& AddRetentionFlags(Command& command, RetentionFlags& flags);
// Adds list, verify and prune.
void AddCatalogCommands(Command& backup);

// Connects one run of a backup, restore or clone command to the terminal. It shows notices and
// progress, and gives errors their exit codes.
class BackupRun {
 public:
  explicit BackupRun(Context& context) : context_(context) {}
  ~BackupRun() { progress_.Clear(); }

  // Unusable flags are a usage error. The run owns the result.
  absl::StatusOr<FileStore*> OpenStore(const StoreFlags& flags);
  absl::StatusOr<ClusterLink*> Connect(uint64_t bytes_per_second,
                                       Duration default_timeout = ClusterLink::Options().timeout);

  // Deletes the backups that the store need not keep, and passes each to `on_backup`.
  absl::Status Prune(const Retention& retention, bool dry_run,
                     absl::FunctionRef<void(const Backup&)> on_backup);

  void Notify(std::string_view state, std::string_view text);
  void ShowProgress(uint64_t records, uint64_t bytes, uint64_t total);
  void EndProgress() { progress_.Clear(); }
  // Turns an error of the store or the link into the command's. Other statuses pass unchanged.
  absl::Status Classify(const absl::Status& error);
  [[nodiscard]] double seconds() const;

 private:
  Context& context_;
  KernelClock clock_;
  const MonotonicTime began_ = clock_.Now();
  Progress progress_;
  uint64_t records_shown_ = 0;
  std::unique_ptr<FileStore> store_;
  bool is_directory_ = false;
  std::unique_ptr<ClusterLink> link_;
};

// The handler of a command that takes a run after its context.
template <auto kCommand, class Flags>
absl::Status WithBackupRun(Context& context, const Flags& flags) {
  BackupRun run(context);
  return run.Classify(kCommand(context, run, flags));
}

// Fails if something is missing, and says what `subject` lacks.
absl::Status CheckComplete(const Missing& missing, std::string_view subject);
// Names what is missing, and why.
[[nodiscard]] std::string MissingText(const Missing& missing);
// Prints what the snapshots have of each keyspace. `json` gets the common fields after its own.
void PrintSnapshots(Context& context, const std::vector<Snapshot>& snapshots, Json json);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_BACKUP_BACKUP_RUN_H_
