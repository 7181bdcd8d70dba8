// Decides from which snapshots a restore takes its keyspaces (docs/operating/backup.md).
#ifndef TOOLS_KVCTL_BACKUP_SNAPSHOT_CHOICE_H_
#define TOOLS_KVCTL_BACKUP_SNAPSHOT_CHOICE_H_

#include <string>
#include <vector>

#include "tools/kvctl/backup/catalog.h"

namespace quorate::kvctl {

// What the user has asked for.
struct Wanted {
  std::string keyspace{};  // empty: all
  absl::Time at = absl::InfiniteFuture();
  bool at_names_snapshot =
      false;                   // `at` was typed as `list` shows it, so it may decide the cluster
  std::string backup{};        // if not empty, no other one is looked at
  std::string cluster{};       // the start of an id
  bool one_moment = false;     // all keyspaces must come from one snapshot
  bool accepts_older = false;  // some copies may be older than the newest snapshot that is taken
  bool users = false;          // only the snapshot for the users is wanted
};

struct Choice {
  // The newest first. Each manifest has only the keyspaces that are to come from it.
  std::vector<Snapshot> snapshots;
  Missing missing;  // of which there is no copy at all
  std::vector<std::string> warnings;
  bool has_other_clusters = false;  // and the user has named none
};

// Finds the newest copy of each keyspace, for a restore into `target_cluster`, which has `clock`.
// Fails with NOT_FOUND if there is none, and with INVALID_ARGUMENT if the user must decide.
absl::StatusOr<Choice> ChooseSnapshots(FileStore& store, const Wanted& wanted,
                                       const std::string& target_cluster,
                                       absl::FunctionRef<absl::Time()> clock);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_BACKUP_SNAPSHOT_CHOICE_H_
