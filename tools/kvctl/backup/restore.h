// Creates keyspaces from a backup or from another keyspace (docs/internals/backups.md).
#ifndef TOOLS_KVCTL_BACKUP_RESTORE_H_
#define TOOLS_KVCTL_BACKUP_RESTORE_H_

#include <string>
#include <vector>

#include "tools/kvctl/admin/cluster_link.h"
#include "tools/kvctl/backup/snapshot_choice.h"

namespace quorate::kvctl {

// What may differ from the source. 0 keeps the source's number.
struct NewShape {
  uint32_t partitions = 0;
  uint32_t replicas = 0;
  bool skips_disk_check = false;
  std::string scripts{};  // "on" or "off", for Redis keyspaces
  std::string evict{};    // "lru" or "lfu" makes it a cache, with the next two settings
  uint64_t budget_bytes = 0;
  bool evict_only_ttl = false;
  kv::v1::RegionChange regions{};
  bool skips_hints = false;   // for a clone; as in ClusterReader::Options
  bool freezes_ttls = false;  // the time between the source's moment and the load does not count
};

struct RestoreOptions {
  std::string keyspace{};  // empty: all
  std::string as{};        // a new name for the only keyspace
  absl::Time at = absl::InfiniteFuture();
  std::string at_text{};  // as typed, so that "10m ago" continues the restore that it began
  std::string cluster{};  // these three are as in Wanted
  bool one_moment = false;
  bool accepts_older = false;
  std::string identity{};  // the secret keys
  NewShape shape{};
  uint32_t era_above = 0;  // the source cluster's highest era, if it exceeds the manifest's
  bool dry_run = false;
};

[[nodiscard]] Wanted WantedBy(const RestoreOptions& options);
// Reports the warnings, and the cluster, the backup and the moment of each snapshot.
void AnnounceChoice(const ClusterLink& link, const Choice& choice,
                    const std::string& target_cluster);

// Restores the newest copies up to `options.at`, or continues an unfinished restore from this
// store. Returns them under their new names and policies. After an error no keyspace has become
// visible, unless the last call's outcome is unknown.
absl::StatusOr<Choice> Restore(ClusterLink* link, FileStore* store, const RestoreOptions& options);

// Copies one moment of `from`, which may be a dropped NAME~ID, to a new keyspace. `job_id` must be
// random and not 0. Returns the new keyspace's name and policy.
absl::StatusOr<SavedKeyspace> Clone(ClusterLink* link, const std::string& from,
                                    const std::string& to, const NewShape& shape, uint64_t job_id);

// Returns the changes that add the users, tokens, grants and rules of `saved` that `now` lacks.
[[nodiscard]] std::vector<kv::v1::AccessChange> MissingAccess(const kv::v1::Access& saved,
                                                              const kv::v1::Access& now);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_BACKUP_RESTORE_H_
