#include "tools/kvctl/backup/restore.h"

#include <algorithm>
#include <deque>
#include <optional>
#include <set>
#include <utility>

#include "fmt/format.h"
#include "tools/kvctl/admin/node_statuses.h"
#include "tools/kvctl/backup/cluster_reader.h"
#include "tools/kvctl/backup/file_names.h"
#include "tools/kvctl/backup/record_loader.h"
#include "tools/kvctl/output/text_format.h"

namespace quorate::kvctl {
namespace {

using kv::v1::BeginRestoreRequest;

kv::v1::KeyspacePolicy Reshaped(kv::v1::KeyspacePolicy policy, const NewShape& shape) {
  policy.set_partitions(shape.partitions != 0 ? shape.partitions : policy.partitions());
  policy.set_replicas(shape.replicas != 0 ? shape.replicas : policy.replicas());
  const auto fitted = [&policy](kv::v1::QuorumSize size) {
    const bool too_large =
        size <= kv::v1::QUORUM_SIZE_SEVEN && static_cast<uint32_t>(size) > policy.replicas();
    return too_large ? kv::v1::QUORUM_SIZE_ALL : size;
  };
  policy.set_read_quorum(fitted(policy.read_quorum()));
  policy.set_write_quorum(fitted(policy.write_quorum()));
  return policy;
}

// Older nodes refuse a request that names a size on disk.
bool AllCheckDisks(const kv::v1::GetClusterStateResponse& cluster) {
  constexpr uint32_t kDisksCheckedFrom = 22;
  return std::ranges::all_of(cluster.nodes(), [](const kv::v1::Node& node) {
    return node.removed() || node.feature_level() >= kDisksCheckedFrom;
  });
}

// Names the records, and the command that chose them.
std::string SourceOf(const std::string& backup, const std::string& manifest,
                     const RestoreOptions& options) {
  const std::string command =
      fmt::format("{}/{}/{}", options.keyspace, options.as, options.at_text);
  return fmt::format("{}/{} {}", backup, manifest, Sha256Of(command).substr(0, 16));
}

// Returns the time of the snapshot that the same command has left unfinished. It might choose
// another one by now.
std::optional<absl::Time> UnfinishedSnapshot(const kv::v1::GetClusterStateResponse& cluster,
                                             const std::vector<Backup>& backups,
                                             const RestoreOptions& options) {
  std::set<std::string> sources;
  for (const kv::v1::Keyspace& keyspace : cluster.keyspaces()) {
    sources.insert(IsRestoring(keyspace) ? keyspace.restored_from() : "");
  }
  for (const Backup& backup : backups) {
    for (const std::string& manifest : backup.manifests) {
      if (sources.contains(SourceOf(backup.name, manifest, options))) {
        return TimeInName(manifest);
      }
    }
  }
  return std::nullopt;
}

// Returns the snapshot with the wanted keyspaces only, and with all their files.
absl::StatusOr<Snapshot> ChooseSnapshot(ClusterLink* link, FileStore* store,
                                        const kv::v1::GetClusterStateResponse& cluster,
                                        const RestoreOptions& options) {
  const auto backups = ListBackups(*store);
  if (!backups.ok()) {
    return backups.status();
  }
  const std::optional<absl::Time> unfinished = UnfinishedSnapshot(cluster, *backups, options);
  if (unfinished) {
    link->options().notify("resumed", "continuing the restore of " + TimeText(*unfinished));
  }
  auto snapshot = FindSnapshot(*store, *backups, unfinished.value_or(options.at), options.keyspace);
  if (!snapshot.ok()) {
    return snapshot;
  }
  if (!options.keyspace.empty()) {
    SavedKeyspace only = *FindSaved(snapshot->manifest, options.keyspace);
    snapshot->manifest.clear_keyspaces();
    *snapshot->manifest.add_keyspaces() = std::move(only);
  }
  if (!options.as.empty() && snapshot->manifest.keyspaces_size() != 1) {
    return absl::InvalidArgumentError(
        fmt::format("--as renames one keyspace, and the snapshot has {}: name one after the URL",
                    snapshot->manifest.keyspaces_size()));
  }
  const absl::Status whole = AddEarlierFiles(*store, *backups, &*snapshot);
  return whole.ok() ? std::move(snapshot) : whole;
}

absl::StatusOr<BeginRestoreRequest> RequestFor(const Snapshot& snapshot, const SavedKeyspace& saved,
                                               const kv::v1::GetClusterStateResponse& cluster,
                                               const RestoreOptions& options) {
  BeginRestoreRequest request;
  request.set_name(options.as.empty() ? saved.name() : options.as);
  *request.mutable_policy() = Reshaped(saved.policy(), options.shape);
  request.set_source(SourceOf(snapshot.backup, snapshot.name, options));
  request.set_bytes(saved.copied_bytes());
  if (const auto files = snapshot.full_copy_bytes.find(saved.name());
      files != snapshot.full_copy_bytes.end() && !options.shape.skips_disk_check &&
      AllCheckDisks(cluster)) {
    request.set_disk_bytes(std::min(files->second, saved.copied_bytes()));
  }
  const bool is_foreign = cluster.cluster_id() != snapshot.manifest.cluster_id();
  request.set_source_era(std::max(options.era_above, is_foreign ? snapshot.manifest.era() : 0));
  const auto nodes = std::ranges::count(cluster.nodes(), false, &kv::v1::Node::drained);
  if (options.shape.replicas == 0 && saved.policy().replicas() > nodes) {
    return absl::FailedPreconditionError(fmt::format(
        "keyspace {} has {} replicas, and this cluster has {}: start more nodes, or "
        "restore fewer copies with --replicas",
        saved.name(), saved.policy().replicas(), Counted(static_cast<uint64_t>(nodes), "node")));
  }
  return request;
}

// Counts the files of a restore for its progress.
struct RestoreProgress {
  uint64_t records = 0;
  uint64_t bytes = 0;
  uint64_t total = 0;
};

absl::Status LoadFiles(ClusterLink* link, FileStore* store, const std::string& backup,
                       const SavedKeyspace& saved, RecordLoader* loader,
                       RestoreProgress* progress) {
  constexpr uint64_t kRecordsBetweenReports = 64;
  absl::Status status = loader->Begin();
  for (auto file = saved.files().begin(); file != saved.files().end() && status.ok(); ++file) {
    uint64_t read = 0;
    const auto add = [&](kv::v1::StoredRecord record) {
      if (++read % kRecordsBetweenReports == 0 && read <= file->records()) {
        link->options().on_progress(progress->records + read,
                                    progress->bytes + file->bytes() * read / file->records(),
                                    progress->total);
      }
      return loader->Add(saved, std::move(record));
    };
    status = loader->Skip(file->records()) ? status : ReadSavedFile(*store, backup, *file, add);
    progress->records += file->records();
    progress->bytes += file->bytes();
    link->options().on_progress(progress->records, progress->bytes, progress->total);
  }
  return status.ok() ? loader->Flush() : status;
}

void PurgeHidden(ClusterLink* link, const std::string& name, uint64_t keyspace_id) {
  kv::v1::PurgeKeyspaceRequest purge;
  purge.set_name(fmt::format("{}~{}", name, keyspace_id));
  link->Call(std::move(purge)).IgnoreError();
}

// Discards the keyspaces that this run has begun, but not those that it would have continued.
void PurgeNew(ClusterLink* link, const kv::v1::GetClusterStateResponse& before,
              const kv::v1::FinishRestoreRequest& begun) {
  for (int i = 0; i < begun.names_size(); ++i) {
    if (std::ranges::count(before.keyspaces(), begun.keyspace_ids(i),
                           &kv::v1::Keyspace::keyspace_id) == 0) {
      PurgeHidden(link, begun.names(i), begun.keyspace_ids(i));
    }
  }
}

absl::Status LoadAndShow(ClusterLink* link, FileStore* store,
                         const kv::v1::GetClusterStateResponse& before, const Snapshot& snapshot,
                         const std::vector<BeginRestoreRequest>& requests) {
  kv::v1::FinishRestoreRequest finish;
  RestoreProgress progress;
  for (const BeginRestoreRequest& request : requests) {
    const auto begun = link->Call(request);
    if (absl::IsInvalidArgument(begun.status())) {  // each fits the disks, but not all do
      PurgeNew(link, before, finish);
    }
    if (!begun.ok()) {
      return begun.status();
    }
    for (const SavedFile& file : snapshot.manifest.keyspaces(finish.names_size()).files()) {
      progress.total += file.bytes();
    }
    finish.add_names(request.name());
    finish.add_keyspace_ids(begun->keyspace_id());
  }
  std::deque<RecordLoader> loaders;
  absl::Status status;
  for (int i = 0; i < finish.names_size() && status.ok(); ++i) {
    const RecordLoader::Target target{.name = finish.names(i),
                                      .keyspace_id = finish.keyspace_ids(i),
                                      .partitions = requests[loaders.size()].policy().partitions()};
    status = LoadFiles(link, store, snapshot.backup, snapshot.manifest.keyspaces(i),
                       &loaders.emplace_back(link, target, /*paced=*/true), &progress);
  }
  for (RecordLoader& loader : loaders) {  // only now, since their keys then begin to expire
    status = status.ok() ? loader.Finish() : status;
  }
  if (!status.ok()) {
    link->options().notify(
        "unfinished",
        "this run has made nothing visible. The same command continues the restore; "
        "`kvctl keyspace list --hidden` shows what `keyspace purge` can discard");
    return status;
  }
  return link->Call(std::move(finish)).status();
}

void AddMissingOfUser(const kv::v1::User& saved, kv::v1::User now,
                      std::vector<kv::v1::AccessChange>* changes) {
  if (now.name().empty()) {
    kv::v1::UserToken& first = *changes->emplace_back().mutable_create_user();
    first.set_user(saved.name());
    if (!saved.tokens().empty()) {
      first.set_hash(saved.tokens(0));
      now.add_tokens(saved.tokens(0));
    }
  }
  for (const std::string& hash : saved.tokens()) {
    if (std::ranges::count(now.tokens(), hash) == 0) {
      kv::v1::UserToken& token = *changes->emplace_back().mutable_add_token();
      token.set_user(saved.name());
      token.set_hash(hash);
    }
  }
  for (const kv::v1::Grant& grant : saved.grants()) {
    if (std::ranges::count(now.grants(), grant.keyspaces(), &kv::v1::Grant::keyspaces) == 0) {
      kv::v1::UserGrant& given = *changes->emplace_back().mutable_set_grant();
      given.set_user(saved.name());
      *given.mutable_grant() = grant;
    }
  }
}

}  // namespace

absl::StatusOr<Snapshot> Restore(ClusterLink* link, FileStore* store,
                                 const RestoreOptions& options) {
  kv::v1::GetClusterStateRequest whole_state;
  whole_state.set_with_hidden(true);
  const auto cluster = link->Call(std::move(whole_state));
  auto snapshot = cluster.ok() ? ChooseSnapshot(link, store, *cluster, options) : cluster.status();
  if (!snapshot.ok()) {
    return snapshot;
  }
  // Dry runs first, so that a refusal of one keyspace leaves none of the others behind.
  std::vector<BeginRestoreRequest> requests;
  for (const SavedKeyspace& saved : snapshot->manifest.keyspaces()) {
    auto request = RequestFor(*snapshot, saved, *cluster, options);
    const auto tried = request.ok() ? link->Call(*request, /*dry_run=*/true) : request.status();
    if (!tried.ok()) {
      return tried.status();
    }
    requests.push_back(*std::move(request));
  }
  if (!options.dry_run) {
    if (absl::Status status = LoadAndShow(link, store, *cluster, *snapshot, requests);
        !status.ok()) {
      return status;
    }
  }
  for (size_t i = 0; i < requests.size(); ++i) {
    SavedKeyspace& restored = *snapshot->manifest.mutable_keyspaces(static_cast<int>(i));
    restored.set_name(requests[i].name());
    *restored.mutable_policy() = requests[i].policy();
  }
  return snapshot;
}

absl::StatusOr<SavedKeyspace> Clone(ClusterLink* link, const std::string& from,
                                    const std::string& to, const NewShape& shape, uint64_t job_id) {
  Manifest state;
  state.add_names(from);
  std::optional<RecordLoader> loader;
  ClusterReader reader(link, &state, job_id, [&loader](const auto& source, auto page) {
    absl::Status status;
    for (kv::v1::StoredRecord& record : *page.mutable_records()) {
      status = status.ok() ? loader->Add(source, std::move(record)) : status;
    }
    return status;
  });
  absl::Status status = reader.Begin();
  if (status = status.ok() ? reader.CheckAllFound() : status; !status.ok()) {
    return status;
  }
  SavedKeyspace copy;
  copy.set_name(to);
  *copy.mutable_policy() = Reshaped(state.keyspaces(0).policy(), shape);
  BeginRestoreRequest request;
  request.set_name(to);
  *request.mutable_policy() = copy.policy();
  request.set_source(fmt::format("clone-{:016x} {}", job_id, from));
  if (const auto cluster = link->Call(kv::v1::GetClusterStateRequest());
      cluster.ok() && !shape.skips_disk_check && AllCheckDisks(*cluster)) {
    request.set_clone_of(from);
  }
  const auto begun = link->Call(std::move(request));
  status = begun.status();
  if (begun.ok()) {
    loader.emplace(link, RecordLoader::Target{to, begun->keyspace_id(), copy.policy().partitions()},
                   /*paced=*/false);
    status = reader.ReadSnapshot();
    status = status.ok() ? reader.CheckAllFound() : status;
    status = status.ok() ? loader->Finish() : status;
    kv::v1::FinishRestoreRequest finish;
    finish.add_names(to);
    finish.add_keyspace_ids(begun->keyspace_id());
    status = status.ok() ? link->Call(std::move(finish)).status() : status;
  }
  // A cluster that has just failed to answer would make these wait as long again.
  if (const client::Result* failed = link->ResultOf(status);
      failed == nullptr || !IsTransient(failed->reason)) {
    reader.Register({}, /*end=*/true).IgnoreError();
    if (begun.ok() && !status.ok()) {
      PurgeHidden(link, to, begun->keyspace_id());
    }
  }
  return status.ok() ? absl::StatusOr<SavedKeyspace>(std::move(copy)) : status;
}

std::vector<kv::v1::AccessChange> MissingAccess(const kv::v1::Access& saved,
                                                const kv::v1::Access& now) {
  std::vector<kv::v1::AccessChange> changes;
  for (const kv::v1::User& user : saved.users()) {
    const auto known = std::ranges::find(now.users(), user.name(), &kv::v1::User::name);
    AddMissingOfUser(user, known == now.users().end() ? kv::v1::User() : *known, &changes);
  }
  for (const kv::v1::KeyspaceRule& rule : saved.rules()) {
    if (std::ranges::count(now.rules(), rule.keyspaces(), &kv::v1::KeyspaceRule::keyspaces) == 0) {
      *changes.emplace_back().mutable_set_rule() = rule;
    }
  }
  return changes;
}

}  // namespace quorate::kvctl
