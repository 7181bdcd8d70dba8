#include "tools/kvctl/backup/catalog.h"

#include <algorithm>
#include <functional>
#include <map>
#include <utility>

#include "fmt/format.h"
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
  return DamagedFile(store, backup.name + "/" + file.name(),
                     listed == backup.files.end()
                         ? "it is missing"
                         : fmt::format("it has {} bytes, not {}", listed->second, file.bytes()));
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
  for (const auto& [name, backup] : newest_first) {
    if (TimeInName(name) > at) {
      continue;
    }
    auto manifest = ReadManifest(store, backup, name);
    if (!manifest.ok()) {
      return manifest.status();
    }
    if (keyspace.empty() || FindSaved(*manifest, keyspace) != nullptr) {
      return Snapshot{.backup = backup, .name = name, .manifest = *std::move(manifest)};
    }
  }
  if (newest_first.empty()) {
    return absl::NotFoundError(fmt::format("{} has no finished backup", store.Locate("")));
  }
  return absl::NotFoundError(
      fmt::format("{} has no snapshot{}{}; `kvctl backup list` shows what it has", store.Locate(""),
                  keyspace.empty() ? "" : " of " + Printable(keyspace),
                  at == absl::InfiniteFuture() ? "" : " from before " + TimeText(at)));
}

absl::Status AddEarlierFiles(FileStore& store, const std::vector<Backup>& backups,
                             Snapshot* snapshot) {
  auto& keyspaces = *snapshot->manifest.mutable_keyspaces();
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
        return DamagedFile(store, snapshot->backup + "/" + name,
                           "it continues no copy of " + keyspace.name());
      }
      auto& files = *keyspace.mutable_files();
      files.MergeFrom(before->files());
      std::rotate(files.pointer_begin(), files.pointer_end() - before->files_size(),
                  files.pointer_end());
      keyspace.set_full(before->full());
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
          DamagedFile(store, backup.name + "/" + manifest.previous(), "it is missing"));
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
  const auto last_snapshot = [](const Backup& backup) {
    return backup.manifests.empty() ? std::string() : backup.manifests.back();
  };
  std::ranges::sort(backups, std::greater(), last_snapshot);
  std::vector<Backup> unwanted;
  size_t kept = 0;
  bool reaches_back = retention.keep_from == absl::InfiniteFuture();
  for (Backup& backup : backups) {
    if (backup.manifests.empty()) {
      const absl::StatusOr<bool> abandoned = IsAbandoned(store, backup, now);
      if (!abandoned.ok()) {
        return abandoned.status();
      }
      if (!*abandoned) {
        continue;
      }
    } else if (kept < retention.keep || !reaches_back ||
               TimeInName(backup.manifests.back()) >= retention.keep_from) {
      ++kept;
      reaches_back = reaches_back || TimeInName(backup.manifests.front()) <= retention.keep_from;
      continue;
    }
    unwanted.push_back(std::move(backup));
  }
  std::ranges::sort(unwanted, {}, &Backup::name);
  return unwanted;
}

absl::Status DeleteBackup(FileStore& store, const Backup& backup) {
  std::vector<std::string> names(backup.manifests.rbegin(), backup.manifests.rend());
  for (const auto& [name, size] : backup.files) {
    if (!IsManifestName(name)) {
      names.push_back(name);
    }
  }
  absl::Status status;
  for (auto name = names.begin(); name != names.end() && status.ok(); ++name) {
    status = store.Delete(backup.name + "/" + *name);
  }
  return status;
}

}  // namespace quorate::kvctl
