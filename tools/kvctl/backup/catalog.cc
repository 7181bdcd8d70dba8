#include "tools/kvctl/backup/catalog.h"

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <utility>

#include "fmt/format.h"
#include "fmt/ranges.h"
#include "tools/kvctl/backup/file_names.h"
#include "tools/kvctl/output/encoding.h"

namespace quorate::kvctl {
namespace {

// A running backup writes a file much more often, and a stopped one cannot resume after this.
constexpr absl::Duration kAbandonedAfter = absl::Hours(24);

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

// Only a backup of the same cluster and selection replaces another, and an empty one only an empty
// one.
std::string SeriesOf(const Backup& backup, const Manifest& manifest) {
  const bool has_records =
      std::ranges::any_of(backup.files, [](const auto& file) { return IsRecordsName(file.first); });
  return fmt::format("{} {} {}", manifest.cluster_id(), has_records,
                     fmt::join(manifest.names(), " "));
}

// Returns whether the snapshot's manifests can be read, and its files have their sizes.
absl::StatusOr<bool> LooksWhole(FileStore& store, const Backup& backup, Manifest last) {
  Snapshot snapshot{
      .backup = backup.name, .name = backup.manifests.back(), .manifest = std::move(last)};
  const absl::Status status = AddEarlierFiles(store, {backup}, &snapshot);
  return status.ok() || absl::IsDataLoss(status) ? absl::StatusOr<bool>(status.ok()) : status;
}

absl::StatusOr<bool> IsAbandoned(FileStore& store, const Backup& backup, absl::Time now) {
  absl::Time written = TimeInName(backup.name);
  if (backup.files.contains(kProgressName)) {
    const auto progress = ReadManifest(store, backup.name, kProgressName);
    if (!progress.ok() && !absl::IsDataLoss(progress.status())) {
      return progress.status();
    }
    written = progress.ok() ? TimeOfText(progress->time()) : written;
  }
  return now - written > kAbandonedAfter;
}

}  // namespace

absl::StatusOr<std::vector<Backup>> ListBackups(FileStore& store, const std::string& only) {
  const auto files = store.List(only);
  if (!files.ok()) {
    return files.status();
  }
  std::vector<Backup> backups;
  for (const auto& [path, size] : *files) {
    const std::string folder = path.substr(0, path.find('/'));
    const std::string name = path.substr(std::min(path.size(), folder.size() + 1));
    if (!IsBackupName(folder) || name.empty() || name.find('/') != std::string::npos) {
      continue;
    }
    if (backups.empty() || backups.back().name != folder) {
      backups.push_back({.name = folder});
    }
    backups.back().files[name] = size;
    if (IsManifestName(name)) {
      backups.back().manifests.push_back(name);
    }
  }
  return backups;
}

absl::StatusOr<Snapshot> FindSnapshot(FileStore& store, const std::vector<Backup>& backups,
                                      absl::Time at, const std::string& keyspace) {
  std::map<std::string, std::string, std::greater<>> newest_first;  // manifest to backup
  for (const Backup& backup : backups) {
    for (const std::string& name : backup.manifests) {
      newest_first[name] = backup.name;
    }
  }
  std::optional<Snapshot> partial;
  for (const auto& [name, backup] : newest_first) {
    if (TimeInName(name) > at || (partial && partial->backup == backup)) {
      continue;
    }
    auto manifest = ReadManifest(store, backup, name);
    if (!manifest.ok()) {
      return manifest.status();
    }
    const bool is_whole = manifest->names().empty() && !manifest->keyspaces().empty();
    Snapshot found{.backup = backup, .name = name, .manifest = *std::move(manifest)};
    if (keyspace.empty() ? is_whole : FindSaved(found.manifest, keyspace) != nullptr) {
      return found;
    }
    if (keyspace.empty() && !partial && !found.manifest.keyspaces().empty()) {
      partial = std::move(found);
    }
  }
  if (partial) {
    return *std::move(partial);
  }
  if (newest_first.empty()) {
    return absl::NotFoundError(fmt::format("{} has no finished backup", store.Locate("")));
  }
  return absl::NotFoundError(
      fmt::format("{} has no snapshot{}{}; `kvctl backup list` shows what it has", store.Locate(""),
                  " of " + (keyspace.empty() ? "any keyspace" : Printable(keyspace)),
                  at == absl::InfiniteFuture() ? "" : " from before " + TimeText(at)));
}

absl::Status AddEarlierFiles(FileStore& store, const std::vector<Backup>& backups,
                             Snapshot* snapshot) {
  auto& keyspaces = *snapshot->manifest.mutable_keyspaces();
  const auto note_size = [snapshot](const SavedKeyspace& saved) {
    for (const SavedFile& file : saved.files()) {
      snapshot->full_copy_bytes[saved.name()] += saved.full() ? file.bytes() : 0;
    }
  };
  std::ranges::for_each(keyspaces, note_size);
  std::string name = snapshot->name;
  for (std::string previous = snapshot->manifest.previous();
       !std::ranges::all_of(keyspaces, &SavedKeyspace::full);) {
    auto earlier = previous.empty() ? Manifest() : ReadManifest(store, snapshot->backup, previous);
    if (!earlier.ok()) {
      return earlier.status();
    }
    for (SavedKeyspace& keyspace : keyspaces) {
      const SavedKeyspace* const before = FindSaved(*earlier, keyspace.name());
      if (keyspace.full()) {
        continue;
      }
      if (before == nullptr || before->keyspace_id() != keyspace.keyspace_id()) {
        return DamagedFile(store, PathIn(snapshot->backup, name),
                           "it continues no copy of " + keyspace.name());
      }
      auto& files = *keyspace.mutable_files();
      files.MergeFrom(before->files());
      std::rotate(files.pointer_begin(), files.pointer_end() - before->files_size(),
                  files.pointer_end());
      keyspace.set_full(before->full());
      note_size(*before);
    }
    name = std::exchange(previous, earlier->previous());
  }
  const Backup& backup = *std::ranges::find(backups, snapshot->backup, &Backup::name);
  absl::Status status;
  for (const SavedKeyspace& keyspace : keyspaces) {
    for (const SavedFile& file : keyspace.files()) {
      status.Update(CheckListed(store, backup, file));
    }
  }
  return status;
}

std::vector<absl::Status> VerifyBackup(FileStore& store, const Backup& backup,
                                       absl::FunctionRef<void(const SavedFile&)> on_file) {
  std::vector<absl::Status> faults;
  for (const std::string& name : backup.manifests) {
    const auto read = ReadManifest(store, backup.name, name);
    faults.push_back(read.status());
    const Manifest manifest = read.value_or(Manifest());
    if (!manifest.previous().empty() && !backup.files.contains(manifest.previous())) {
      faults.push_back(
          DamagedFile(store, PathIn(backup.name, manifest.previous()), "it is missing"));
    }
    for (const SavedKeyspace& keyspace : manifest.keyspaces()) {
      for (const SavedFile& file : keyspace.files()) {
        faults.push_back(ReadSavedFile(store, backup.name, file,
                                       [](const auto& /*record*/) { return absl::OkStatus(); }));
        on_file(file);
      }
    }
  }
  std::erase(faults, absl::OkStatus());
  return faults;
}

absl::StatusOr<std::vector<Backup>> BackupsToPrune(FileStore& store, std::vector<Backup> backups,
                                                   const Retention& retention, absl::Time now) {
  std::ranges::sort(backups, std::greater(), &Backup::last_manifest);
  struct Kept {
    size_t count = 0;
    bool reaches_back = false;
  };
  std::map<std::string, Kept> by_series;
  std::vector<Backup> unwanted;
  for (Backup& backup : backups) {
    if (backup.manifests.empty()) {
      const absl::StatusOr<bool> abandoned = IsAbandoned(store, backup, now);
      if (!abandoned.ok()) {
        return abandoned.status();
      }
      if (*abandoned) {
        unwanted.push_back(std::move(backup));
      }
      continue;
    }
    const auto last = ReadManifest(store, backup.name, backup.manifests.back());
    if (absl::IsDataLoss(last.status())) {
      continue;  // nothing tells what would replace it
    }
    if (!last.ok()) {
      return last.status();
    }
    Kept& kept = by_series[SeriesOf(backup, *last)];
    const bool reaches_back = TimeInName(backup.manifests.front()) <= retention.keep_from;
    if (kept.count < retention.keep || (reaches_back && !kept.reaches_back)) {
      // A damaged one stays, and replaces none.
      const absl::StatusOr<bool> is_whole = LooksWhole(store, backup, *last);
      if (!is_whole.ok()) {
        return is_whole.status();
      }
      kept.count += *is_whole ? 1 : 0;
      kept.reaches_back |= *is_whole && reaches_back;
    } else if (kept.reaches_back && TimeInName(backup.manifests.back()) < retention.keep_from) {
      unwanted.push_back(std::move(backup));
    }
  }
  std::ranges::sort(unwanted, {}, &Backup::name);
  return unwanted;
}

absl::Status DeleteBackup(FileStore& store, const std::string& backup) {
  // A `backup follow` may add one more manifest before it notices.
  for (int pass = 0; pass < 2; ++pass) {
    const auto listed = ListBackups(store, backup);
    if (!listed.ok() || listed->empty()) {
      return listed.status();
    }
    const Backup& left = listed->front();
    std::vector<std::string> names(left.manifests.rbegin(), left.manifests.rend());
    for (const auto& [name, size] : left.files) {
      if (!IsManifestName(name)) {
        names.push_back(name);
      }
    }
    for (const std::string& name : names) {
      if (absl::Status status = store.Delete(PathIn(backup, name)); !status.ok()) {
        return status;
      }
    }
  }
  return absl::OkStatus();
}

}  // namespace quorate::kvctl
