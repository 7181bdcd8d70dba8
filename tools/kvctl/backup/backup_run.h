// What the commands for backups share.
#ifndef TOOLS_KVCTL_BACKUP_BACKUP_RUN_H_
#define TOOLS_KVCTL_BACKUP_BACKUP_RUN_H_

#include <memory>
#include <string>
#include <string_view>

#include "common/clock.h"
#include "tools/kvctl/admin/cluster_link.h"
#include "tools/kvctl/backup/catalog.h"
#include "tools/kvctl/backup/s3_settings.h"
#include "tools/kvctl/cli/command.h"
#include "tools/kvctl/import/progress.h"

namespace quorate::kvctl {

struct StoreFlags {
  std::string url{};
  S3Flags s3{};
};

// Adds the argument URL and the flags for S3.
void AddStoreFlags(Command& command, StoreFlags& flags);
void AddRateFlag(Command& command, uint64_t* bytes_per_second);

// Connects one run of a backup, restore or clone command to the terminal. It shows notices and
// progress, and turns errors into exit codes.
class BackupRun {
 public:
  explicit BackupRun(Context& context) : context_(context) {}
  ~BackupRun() { progress_.Clear(); }

  // These report a usage error and return null if the flags are unusable. The run owns the result.
  [[nodiscard]] FileStore* OpenStore(const StoreFlags& flags);
  [[nodiscard]] ClusterLink* Connect(uint64_t bytes_per_second);

  void Notify(std::string_view state, std::string_view text);
  void ShowProgress(uint64_t records, uint64_t bytes, uint64_t total);
  void EndProgress() { progress_.Clear(); }
  // Reports the error, and returns its exit code.
  int Fail(const absl::Status& error);
  [[nodiscard]] double seconds() const;

 private:
  Context& context_;
  KernelClock clock_;
  const MonotonicTime began_ = clock_.Now();
  Progress progress_;
  std::unique_ptr<FileStore> store_;
  std::unique_ptr<ClusterLink> link_;
};

// Prints what a snapshot has of each keyspace. `json` gets the common fields after its own.
void PrintSnapshot(Context& context, const Snapshot& snapshot, Json json);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_BACKUP_BACKUP_RUN_H_
