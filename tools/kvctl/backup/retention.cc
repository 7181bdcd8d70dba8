#include "tools/kvctl/backup/retention.h"

#include <algorithm>
#include <map>
#include <utility>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "tools/kvctl/backup/file_names.h"

namespace quorate::kvctl {
namespace {

// A running backup writes a file much more often, and a stopped one cannot resume after this.
constexpr absl::Duration kAbandonedAfter = absl::Hours(24);
// A clock that is further ahead of the newest snapshot may be wrong.
constexpr absl::Duration kTrustedLeadMax = absl::Hours(25);

// Returns whether `newer` makes this copy needless. Null stands for the users. A keyspace that is
// not in `newer` at all has been dropped.
bool Supersedes(const Manifest& newer, const Manifest& older, const SavedKeyspace* copy) {
  if (copy == nullptr) {
    return newer.users_failure().empty() || !older.users_failure().empty();
  }
  const SavedKeyspace* const other = FindSaved(newer, copy->name());
  return other == nullptr ||
         (IsRestorable(*other) && TimeOfCopy(newer, *other) >= TimeOfCopy(older, *copy));
}

// Takes the backups from the newest to the oldest. It reads only those that justify a deletion.
class Pruner {
 public:
  Pruner(FileStore* store, const Retention* retention, absl::Time keep_from, PrunePlan* plan)
      : store_(*store), retention_(*retention), keep_from_(keep_from), plan_(*plan) {}

  // `backup` must outlive this. The result is valid only while status() is OK.
  bool IsReplaced(const Summary& backup) {
    bool is_replaced = backup.time() < keep_from_ && IsCopyReplaced(backup, nullptr);
    for (const SavedKeyspace& copy : backup.manifest.keyspaces()) {
      // An earlier snapshot of this backup may have what the last one lacks.
      const bool is_of_use = IsRestorable(copy) || (!copy.full() && !HasKeysLeft(copy));
      is_replaced = is_replaced && (!is_of_use || IsCopyReplaced(backup, &copy));
    }
    if (!is_replaced) {
      kept_.push_back(&backup);
    }
    return is_replaced;
  }

  // `is_meant` gets null if nothing tells whose backup it is.
  bool IsAbandoned(const std::string& backup, absl::Time now, const auto& is_meant) {
    if (now - TimeInName(backup) <= kAbandonedAfter) {
      return false;
    }
    const auto progress = ReadManifest(store_, backup, kProgressName);
    if (absl::IsPermissionDenied(progress.status())) {
      return false;
    }
    return Check(progress.status())
               ? is_meant(&*progress) && now - TimeOfText(progress->time()) > kAbandonedAfter
               : is_meant(nullptr);
  }

  [[nodiscard]] const absl::Status& status() const { return status_; }

 private:
  bool IsCopyReplaced(const Summary& backup, const SavedKeyspace* copy) {
    std::vector<const Summary*> newer = kept_;
    std::erase_if(newer, [&](const Summary* other) {
      return !HaveSameSource(other->manifest, backup.manifest);
    });
    // A backup may lack a keyspace that exists: it was undropped since, or 0.3.0 left it out.
    const auto has_keyspace = [copy](const Summary* other) {
      return copy != nullptr && FindSaved(other->manifest, copy->name()) != nullptr;
    };
    const bool exists = !newer.empty() && has_keyspace(newer.front());
    std::erase_if(newer, [&](const Summary* other) {
      return (exists && !has_keyspace(other)) || (backup.has_records && !other->has_records) ||
             !Supersedes(other->manifest, backup.manifest, copy);
    });
    const auto reaches_back = [&](const Summary* other) {
      const Summary& then = AtKeepFrom(*other);
      return Check(then.status) && !then.name.empty() && then.time() >= backup.time() &&
             Supersedes(then.manifest, backup.manifest, copy) && IsWhole(then.backup, then.name);
    };
    if (newer.size() < retention_.keep || std::ranges::none_of(newer, reaches_back)) {
      return false;
    }
    // One must be whole up to its last snapshot. The others count if their full copies are.
    size_t count = 0;
    for (auto other = newer.begin(); other != newer.end() && count < retention_.keep; ++other) {
      count += IsWhole((*other)->backup, count == 0 ? (*other)->name : "") ? 1 : 0;
    }
    return count == retention_.keep;
  }

  const Summary& AtKeepFrom(const Summary& backup) {
    if (backup.time() <= keep_from_ || !status_.ok()) {
      return backup;
    }
    const auto [known, is_new] = at_keep_from_.try_emplace(backup.backup);
    return is_new ? known->second = SummaryAt(store_, backup.backup, keep_from_) : known->second;
  }

  // Returns whether the snapshot's manifests can be read, and its files have their checksums. An
  // empty name stands for the first snapshot, of whose files only the sizes are compared.
  bool IsWhole(const std::string& backup, std::string name) {
    const auto [known, is_new] = is_whole_.try_emplace(PathIn(backup, name), false);
    if (!is_new || !status_.ok()) {
      return known->second;
    }
    const bool reads_files = !name.empty();
    if (name.empty()) {
      const auto listed = ListManifests(store_, backup);
      if (!Check(listed.status()) || listed->manifests.empty()) {
        return false;
      }
      name = listed->manifests.front();
    }
    const auto manifest = ReadManifest(store_, backup, name);
    Snapshot snapshot{.backup = backup, .name = name, .manifest = manifest.value_or(Manifest())};
    absl::Status status = manifest.ok() ? AddEarlierFiles(store_, &snapshot) : manifest.status();
    status = status.ok() && reads_files ? CheckFiles(snapshot) : status;
    if (absl::IsDataLoss(status)) {
      plan_.warnings.push_back("older backups stay in place of a damaged one: " +
                               std::string(status.message()));
    }
    return known->second = Check(status);
  }

  absl::Status CheckFiles(const Snapshot& snapshot) {
    for (const SavedKeyspace& keyspace : snapshot.manifest.keyspaces()) {
      for (const SavedFile& file : keyspace.files()) {
        RETURN_IF_ERROR(GetSavedFile(store_, snapshot.backup, file).status());
        retention_.meanwhile();
      }
    }
    return absl::OkStatus();
  }

  // Damage is an answer, and any other error ends the pruning.
  bool Check(const absl::Status& status) {
    status_.Update(absl::IsDataLoss(status) ? absl::OkStatus() : status);
    return status.ok();
  }

  FileStore& store_;
  const Retention& retention_;
  const absl::Time keep_from_;
  PrunePlan& plan_;
  std::vector<const Summary*> kept_;
  std::map<std::string, Summary> at_keep_from_;
  std::map<std::string, bool> is_whole_;
  absl::Status status_;
};

// Removes the backups that cannot be judged.
void SpareDoubtful(const FileStore& store, absl::Time now, std::vector<Summary>* backups,
                   PrunePlan* plan) {
  std::erase_if(*backups, [&](const Summary& backup) {
    const bool is_doubtful = !backup.status.ok() || backup.time() > now + kClockTolerance;
    if (is_doubtful) {
      plan->warnings.push_back(fmt::format(
          "{} stays, and replaces no other backup: {}", store.Locate(backup.backup),
          backup.status.ok() ? "it is dated in the future" : std::string(backup.status.message())));
    }
    return is_doubtful;
  });
}

absl::Time KeepFrom(const std::vector<Summary>& backups, absl::Duration keep_for, absl::Time now,
                    PrunePlan* plan) {
  const auto newest =
      std::ranges::find_if(backups, [](const auto& each) { return !each.name.empty(); });
  if (newest != backups.end() && now > newest->time() + kTrustedLeadMax) {
    now = newest->time() + kTrustedLeadMax;
    plan->warnings.push_back(
        fmt::format("--keep-for counts from {}, a day after the newest snapshot, in case this "
                    "machine's clock is ahead; --keep needs no clock",
                    TimeText(now)));
  }
  return now - keep_for;
}

}  // namespace

absl::StatusOr<PrunePlan> PlanPruning(FileStore& store, const Retention& retention,
                                      absl::FunctionRef<absl::Time()> clock) {
  auto backups = SummarizeBackups(store);
  const absl::Time now = clock();  // a `follow` may have gone on during the listing
  if (!backups.ok()) {
    return backups.status();
  }
  if (!backups->empty() &&
      std::ranges::all_of(*backups, absl::IsPermissionDenied, &Summary::status)) {
    return backups->front().status;
  }
  ASSIGN_OR_RETURN(const auto cluster,
                   retention.cluster.empty() ? "" : FindCluster(*backups, retention.cluster));
  PrunePlan plan;
  SpareDoubtful(store, now, &*backups, &plan);
  Pruner pruner(&store, &retention,
                retention.keep_for ? KeepFrom(*backups, *retention.keep_for, now, &plan)
                                   : absl::InfiniteFuture(),
                &plan);
  const auto is_meant = [&](const Manifest* manifest) {
    return manifest == nullptr
               ? cluster.empty()
               : manifest->cluster_id().starts_with(cluster) &&
                     (retention.like == nullptr || HaveSameSource(*manifest, *retention.like));
  };
  for (const Summary& backup : *backups) {
    if (backup.name.empty() ? pruner.IsAbandoned(backup.backup, now, is_meant)
                            : is_meant(&backup.manifest) && pruner.IsReplaced(backup)) {
      plan.unwanted.push_back(backup.backup);
    }
    if (!pruner.status().ok()) {
      return pruner.status();
    }
  }
  std::ranges::sort(plan.unwanted);
  return plan;
}

absl::Status DeleteBackup(FileStore& store, Backup backup) {
  // A `backup follow` may add one more manifest before it notices.
  for (int pass = 0; pass < 2 && !backup.files.empty(); ++pass) {
    std::vector<std::string> others;
    for (const auto& [name, size] : backup.files) {
      if (!std::ranges::binary_search(backup.manifests, name)) {
        others.push_back(name);
      }
    }
    absl::Status status =
        store.Delete(backup.name, {backup.manifests.rbegin(), backup.manifests.rend()});
    status = status.ok() ? store.Delete(backup.name, others) : status;
    ASSIGN_OR_RETURN(backup, status.ok() ? ListBackup(store, backup.name) : status);
  }
  return absl::OkStatus();
}

}  // namespace quorate::kvctl
