#include "tools/kvctl/backup/catalog.h"

#include <algorithm>
#include <functional>
#include <set>
#include <utility>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "tools/kvctl/backup/file_names.h"

namespace quorate::kvctl {
namespace {

absl::Status CheckListed(const FileStore& store, const Backup& backup, const SavedFile& file) {
  const auto listed = backup.files.find(file.name());
  if (listed != backup.files.end() && listed->second == file.bytes()) {
    return absl::OkStatus();
  }
  return DamagedFile(store, PathIn(backup.name, file.name()),
                     listed == backup.files.end()
                         ? "it is missing"
                         : fmt::format("it has {} bytes, not {}", listed->second, file.bytes()));
}

Summary Summarize(FileStore& store, const std::string& backup,
                  const absl::StatusOr<Backup>& listed) {
  Summary summary{{.backup = backup}, listed.status()};
  if (!listed.ok() || listed->manifests.empty()) {
    return summary;
  }
  summary.name = listed->manifests.back();
  auto manifest = ReadManifest(store, backup, summary.name);
  if (!manifest.ok()) {
    summary.status = manifest.status();
    return summary;
  }
  for (SavedKeyspace& keyspace : *manifest->mutable_keyspaces()) {
    summary.has_records |= keyspace.copied_bytes() != 0 || !keyspace.files().empty();
    const bool is_copied = !HasKeysLeft(keyspace);
    keyspace.clear_files();
    keyspace.clear_partitions();
    keyspace.add_partitions()->set_keys_done(is_copied);
  }
  manifest->clear_access();
  manifest->clear_encrypted_access();
  summary.manifest = *manifest;  // a move would keep the memory of what was cleared
  if (!summary.has_records && !manifest->previous().empty()) {
    const auto files = store.List(backup, {.prefix = std::string(kRecordsPrefix)});
    summary.status = files.status();
    summary.has_records = files.ok() && !files->empty();
  }
  return summary;
}

}  // namespace

absl::Time Summary::time() const { return TimeInName(name.empty() ? backup : name); }

void SortNewestFirst(std::vector<Summary>* backups) {
  std::ranges::sort(*backups, std::greater(),
                    [](const Summary& each) { return std::pair(each.time(), each.backup); });
}

absl::StatusOr<Backup> ListBackup(FileStore& store, const std::string& name,
                                  const NameFilter& filter) {
  ASSIGN_OR_RETURN(auto files, store.List(name, filter));
  Backup backup{.name = name, .files = std::move(files)};
  for (const auto& [file, size] : backup.files) {
    backup.bytes += size;
    if (IsManifestName(file)) {
      backup.manifests.push_back(file);
    }
  }
  return backup;
}

absl::StatusOr<Backup> ListManifests(FileStore& store, const std::string& name) {
  return ListBackup(store, name, {.prefix = std::string(kManifestPrefix)});
}

absl::StatusOr<std::vector<Summary>> SummarizeBackups(FileStore& store) {
  ASSIGN_OR_RETURN(const auto folders, store.ListFolders());
  std::vector<Summary> summaries;
  for (auto folder = folders.begin(); folder != folders.end(); ++folder) {
    // A backup that was followed has its last snapshot shortly before the next one begins.
    absl::StatusOr<Backup> listed = Backup();
    if (const auto next = std::next(folder); next != folders.end()) {
      listed = ListBackup(store, *folder,
                          {.prefix = std::string(kManifestPrefix),
                           .after = ManifestName(TimeInName(*next) - absl::Minutes(35), "")});
    }
    if (listed.ok() && listed->manifests.empty()) {
      listed = ListManifests(store, *folder);
    }
    const absl::Status& status = summaries.emplace_back(Summarize(store, *folder, listed)).status;
    if (!status.ok() && !absl::IsDataLoss(status) && !absl::IsPermissionDenied(status)) {
      return status;
    }
  }
  SortNewestFirst(&summaries);
  return summaries;
}

Summary SummaryAt(FileStore& store, const std::string& backup, absl::Time at) {
  auto listed = TimeInName(backup) > at ? Backup() : ListManifests(store, backup);
  if (listed.ok()) {
    std::erase_if(listed->manifests, [at](const auto& name) { return TimeInName(name) > at; });
  }
  return Summarize(store, backup, listed);
}

absl::StatusOr<std::string> FindCluster(const std::vector<Summary>& backups,
                                        const std::string& prefix) {
  std::set<std::string> ids;
  for (const Summary& backup : backups) {
    if (backup.manifest.cluster_id().starts_with(prefix)) {
      ids.insert(backup.manifest.cluster_id());
    }
  }
  if (ids.size() == 1) {
    return *ids.begin();
  }
  return ids.empty()
             ? absl::NotFoundError(fmt::format(
                   "no readable backup is of cluster {}; `kvctl backup list` shows the clusters",
                   prefix))
             : absl::InvalidArgumentError(
                   fmt::format("--cluster: {} ids begin with {}", ids.size(), prefix));
}

absl::Status AddEarlierFiles(FileStore& store, Snapshot* snapshot) {
  auto& keyspaces = *snapshot->manifest.mutable_keyspaces();
  std::map<std::string, int> change_files;
  std::string name = snapshot->name;
  for (std::string previous = snapshot->manifest.previous();
       !std::ranges::all_of(keyspaces, &SavedKeyspace::full);) {
    ASSIGN_OR_RETURN(auto earlier, previous.empty()
                                       ? Manifest()
                                       : ReadManifest(store, snapshot->backup, previous));
    for (SavedKeyspace& keyspace : keyspaces) {
      const SavedKeyspace* const before = FindSaved(earlier, keyspace.name());
      if (keyspace.full()) {
        continue;
      }
      if (before == nullptr || before->keyspace_id() != keyspace.keyspace_id()) {
        return DamagedFile(store, PathIn(snapshot->backup, name),
                           "it continues no copy of " + keyspace.name());
      }
      auto& files = *keyspace.mutable_files();
      if (!HasKeysLeft(*before)) {
        change_files[keyspace.name()] = files.size();
      }
      files.MergeFrom(before->files());
      std::rotate(files.pointer_begin(), files.pointer_end() - before->files_size(),
                  files.pointer_end());
      keyspace.set_full(before->full());
    }
    name = std::exchange(previous, earlier.previous());
  }
  const auto backup = ListBackup(store, snapshot->backup, {.prefix = std::string(kRecordsPrefix)});
  absl::Status status = backup.status();
  for (const SavedKeyspace& keyspace : keyspaces) {
    snapshot->full_copy_files[keyspace.keyspace_id()] =
        keyspace.files_size() - change_files[keyspace.name()];
    for (const SavedFile& file : keyspace.files()) {
      status = status.ok() ? CheckListed(store, *backup, file) : status;
    }
  }
  return status;
}

Verdict VerifyBackup(FileStore& store, const Backup& backup, const std::string& identity,
                     absl::FunctionRef<void(const SavedFile&)> on_file) {
  Verdict verdict;
  const auto note = [&verdict](const absl::Status& status) {
    if (absl::IsDataLoss(status)) {
      verdict.faults.emplace_back(status.message());
    } else {
      verdict.unchecked.Update(status);
    }
  };
  const auto ignore = [](const auto& /*record*/) { return absl::OkStatus(); };
  for (auto name = backup.manifests.begin();
       name != backup.manifests.end() && verdict.unchecked.ok(); ++name) {
    const auto read = ReadManifest(store, backup.name, *name);
    note(read.status());
    const Manifest manifest = read.value_or(Manifest());
    verdict.missing = MissingIn(manifest);
    verdict.checksums_only = identity.empty() && !manifest.recipients().empty();
    if (!manifest.previous().empty() && !backup.files.contains(manifest.previous())) {
      note(DamagedFile(store, PathIn(backup.name, manifest.previous()), "it is missing"));
    }
    for (const SavedKeyspace& keyspace : manifest.keyspaces()) {
      for (auto file = keyspace.files().begin();
           file != keyspace.files().end() && verdict.unchecked.ok(); ++file) {
        note(verdict.checksums_only ? GetSavedFile(store, backup.name, *file).status()
                                    : ReadSavedFile(store, backup.name, *file, identity, ignore));
        on_file(*file);
      }
    }
  }
  return verdict;
}

}  // namespace quorate::kvctl
