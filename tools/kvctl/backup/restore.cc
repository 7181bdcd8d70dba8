#include "tools/kvctl/backup/restore.h"

#include <algorithm>
#include <chrono>
#include <deque>
#include <functional>
#include <optional>
#include <set>
#include <utility>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "proto/feature_level.h"
#include "proto/keyspace_settings.h"
#include "proto/regions.h"
#include "tools/kvctl/admin/node_statuses.h"
#include "tools/kvctl/admin/region_flags.h"
#include "tools/kvctl/backup/cluster_reader.h"
#include "tools/kvctl/backup/file_names.h"
#include "tools/kvctl/backup/record_loader.h"
#include "tools/kvctl/cli/moment.h"
#include "tools/kvctl/output/text_format.h"

namespace quorate::kvctl {
namespace {

using kv::v1::BeginRestoreRequest;

absl::StatusOr<kv::v1::KeyspacePolicy> Reshaped(kv::v1::KeyspacePolicy policy,
                                                const NewShape& shape) {
  policy.set_partitions(shape.partitions != 0 ? shape.partitions : policy.partitions());
  RETURN_IF_ERROR(ApplyRegionFlags(shape.regions, shape.replicas, &policy));
  if (policy.regions().empty()) {  // what needs regions goes with them
    policy.clear_read_replicas();
    if (HasRegionalQuorums(policy)) {
      policy.set_read_quorum(kv::v1::QUORUM_SIZE_QUORUM);
      policy.set_write_quorum(kv::v1::QUORUM_SIZE_QUORUM);
    }
  }
  if (IsRedis(policy) && !shape.scripts.empty()) {
    policy.set_scripts(shape.scripts == "on" ? kv::v1::SCRIPT_USE_ON : kv::v1::SCRIPT_USE_OFF);
  }
  if (!shape.evict.empty()) {
    policy.set_evict(shape.evict == "lru" ? kv::v1::EVICTION_LRU : kv::v1::EVICTION_LFU);
    policy.set_budget_bytes(shape.budget_bytes != 0 ? shape.budget_bytes : policy.budget_bytes());
    policy.set_evict_only_ttl(shape.evict_only_ttl || policy.evict_only_ttl());
  }
  const auto fitted = [&policy](kv::v1::QuorumSize size) {
    const bool too_large =
        size <= kv::v1::QUORUM_SIZE_SEVEN && static_cast<uint32_t>(size) > policy.replicas();
    return too_large ? kv::v1::QUORUM_SIZE_ALL : size;
  };
  policy.set_read_quorum(fitted(policy.read_quorum()));
  policy.set_write_quorum(fitted(policy.write_quorum()));
  return policy;
}

// A keyspace's `restored_from` is BACKUP/MANIFEST, and then this, which stands for the command.
std::string SourceSuffixOf(const RestoreOptions& options) {
  const std::string command =
      fmt::format("{}/{}/{}{}{}{}", options.keyspace, options.as, options.at_text, options.cluster,
                  options.one_moment ? "/" : "", options.shape.freezes_ttls ? "" : " counted");
  return " " + Sha256Of(command).substr(0, 16);
}

// The same command might choose other snapshots by now. So this limits it to the newest one that it
// has begun with, if that is in this store.
absl::Status ContinueUnfinished(ClusterLink* link, FileStore* store,
                                const kv::v1::GetClusterStateResponse& cluster,
                                const std::string& suffix, Wanted* wanted) {
  std::pair<std::string, std::string> newest;  // manifest and backup
  for (const kv::v1::Keyspace& keyspace : cluster.keyspaces()) {
    const std::string& source = keyspace.restored_from();
    if (IsRestoring(keyspace) && source.ends_with(suffix)) {
      const std::string path = source.substr(0, source.size() - suffix.size());
      newest = std::max(newest, {path.substr(path.find('/') + 1), path.substr(0, path.find('/'))});
    }
  }
  if (!IsManifestName(newest.first) || !IsBackupName(newest.second)) {
    return absl::OkStatus();
  }
  const auto listed = store->List(newest.second, {.prefix = newest.first});
  if (listed.ok() && !listed->empty()) {
    wanted->at = TimeInName(newest.first);
    wanted->at_names_snapshot = true;
    link->options().notify("resumed", "continuing the restore of " + TimeText(wanted->at));
  }
  return listed.status();
}

// Decrypts the smallest file, so that a wrong key begins no restore.
absl::Status CheckIdentity(FileStore* store, const Snapshot& snapshot,
                           const std::string& identity) {
  const SavedFile* smallest = nullptr;
  for (const SavedKeyspace& keyspace : snapshot.manifest.keyspaces()) {
    for (const SavedFile& file : keyspace.files()) {
      smallest = smallest == nullptr || file.bytes() < smallest->bytes() ? &file : smallest;
    }
  }
  return smallest == nullptr || snapshot.manifest.recipients().empty()
             ? absl::OkStatus()
             : ReadSavedFile(*store, snapshot.backup, *smallest, identity,
                             [](const auto& /*record*/) { return absl::OkStatus(); });
}

absl::Status WithAdviceOnDamage(const absl::Status& status) {
  return absl::IsDataLoss(status)
             ? absl::DataLossError(
                   std::string(status.message()) +
                   ". `kvctl backup verify` shows which backups are sound, and --at chooses one")
             : status;
}

// Returns the snapshots with all their files.
absl::StatusOr<Choice> ChooseFiles(ClusterLink* link, FileStore* store,
                                   const kv::v1::GetClusterStateResponse& cluster,
                                   const RestoreOptions& options) {
  Wanted wanted = WantedBy(options);
  absl::Status status = ContinueUnfinished(link, store, cluster, SourceSuffixOf(options), &wanted);
  auto choice = status.ok() ? ChooseSnapshots(*store, wanted, cluster.cluster_id(),
                                              [link] { return link->WallNow(); })
                            : status;
  if (!choice.ok()) {
    return choice;
  }
  size_t count = choice->missing.size();
  for (const Snapshot& snapshot : choice->snapshots) {
    count += snapshot.manifest.keyspaces().size();
  }
  if (!options.as.empty() && count != 1) {
    return absl::InvalidArgumentError(fmt::format(
        "--as renames one keyspace, and the backups have {}: name one after the URL", count));
  }
  for (Snapshot& snapshot : choice->snapshots) {
    status = status.ok() ? AddEarlierFiles(*store, &snapshot) : status;
    if (status.ok() && !(options.dry_run && options.identity.empty())) {
      status = CheckIdentity(store, snapshot, options.identity);
    }
  }
  return status.ok() ? std::move(choice) : WithAdviceOnDamage(status);
}

absl::Status CheckRegionsFit(const std::string& name, const kv::v1::KeyspacePolicy& policy,
                             const kv::v1::GetClusterStateResponse& cluster) {
  for (const RegionCounts* const regions : {&policy.regions(), &policy.read_replicas()}) {
    for (const kv::v1::RegionCount& region : *regions) {
      const auto nodes = std::ranges::count_if(cluster.nodes(), [&](const kv::v1::Node& node) {
        return !node.drained() && RegionOfZone(node.zone()) == region.name();
      });
      if (region.replicas() > nodes) {
        return absl::FailedPreconditionError(fmt::format(
            "keyspace {} needs {} in region {}, and this cluster has {} there: start nodes with "
            "--zone {}/NAME, name other regions, or restore it anywhere with --regions any",
            name, Counted(region.replicas(), "node"), region.name(), nodes, region.name()));
      }
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<BeginRestoreRequest> RequestFor(const Snapshot& snapshot, const SavedKeyspace& saved,
                                               const kv::v1::GetClusterStateResponse& cluster,
                                               const RestoreOptions& options) {
  BeginRestoreRequest request;
  request.set_name(options.as.empty() ? saved.name() : options.as);
  ASSIGN_OR_RETURN(*request.mutable_policy(), Reshaped(saved.policy(), options.shape));
  request.set_source(PathIn(snapshot.backup, snapshot.name) + SourceSuffixOf(options));
  request.set_bytes(saved.copied_bytes());
  if (!options.shape.skips_disk_check) {
    uint64_t file_bytes = 0;
    for (int i = 0;
         i < std::min(saved.files_size(), snapshot.full_copy_files.at(saved.keyspace_id())); ++i) {
      file_bytes += saved.files(i).bytes();
    }
    request.set_disk_bytes(std::min(file_bytes, saved.copied_bytes()));
  }
  const bool is_foreign = cluster.cluster_id() != snapshot.manifest.cluster_id();
  request.set_source_era(std::max(options.era_above, is_foreign ? snapshot.manifest.era() : 0));
  RETURN_IF_ERROR(CheckRegionsFit(saved.name(), request.policy(), cluster));
  const auto nodes = std::ranges::count(cluster.nodes(), false, &kv::v1::Node::drained);
  if (options.shape.replicas == 0 && request.policy().regions().empty() &&
      saved.policy().replicas() > nodes) {
    return absl::FailedPreconditionError(fmt::format(
        "keyspace {} has {} replicas, and this cluster has {}: start more nodes, or "
        "restore fewer copies with --replicas",
        saved.name(), saved.policy().replicas(), Counted(static_cast<uint64_t>(nodes), "node")));
  }
  return request;
}

// An older node would ignore the time in a load.
RecordLoader::Ttls TtlsIn(const kv::v1::GetClusterStateResponse& cluster, const NewShape& shape) {
  using enum RecordLoader::Ttls;
  return shape.freezes_ttls                       ? kFrozen
         : HasNodeBelow(kStopsCountFrom, cluster) ? kRefused
                                                  : kCounted;
}

// One keyspace to restore.
struct RestorePart {
  std::string backup;
  SavedKeyspace* saved;
  std::string identity;
  BeginRestoreRequest request;
  absl::Time ttls_from;
  RecordLoader::Ttls ttls;
};

// Counts the files of a restore for its progress.
struct RestoreProgress {
  uint64_t records = 0;
  uint64_t bytes = 0;
  uint64_t total = 0;
};

absl::Status LoadFiles(ClusterLink* link, FileStore* store, const RestorePart& part,
                       RecordLoader* loader, RestoreProgress* progress) {
  constexpr uint64_t kRecordsBetweenReports = 64;
  const SavedKeyspace& saved = *part.saved;
  loader->CountTtlsFrom(part.ttls_from);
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
    status = loader->Skip(file->records())
                 ? status
                 : ReadSavedFile(*store, part.backup, *file, part.identity, add);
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
                         const kv::v1::GetClusterStateResponse& before,
                         const std::vector<RestorePart>& parts) {
  kv::v1::FinishRestoreRequest finish;
  RestoreProgress progress;
  for (const RestorePart& part : parts) {
    const auto begun = link->Call(part.request);
    if (absl::IsInvalidArgument(begun.status())) {  // each fits the disks, but not all do
      PurgeNew(link, before, finish);
    }
    if (!begun.ok()) {
      return begun.status();
    }
    for (const SavedFile& file : part.saved->files()) {
      progress.total += file.bytes();
    }
    finish.add_names(part.request.name());
    finish.add_keyspace_ids(begun->keyspace_id());
  }
  std::deque<RecordLoader> loaders;
  absl::Status status;
  for (int i = 0; i < finish.names_size() && status.ok(); ++i) {
    const RestorePart& part = parts[loaders.size()];
    const RecordLoader::Target target{.name = finish.names(i),
                                      .keyspace_id = finish.keyspace_ids(i),
                                      .partitions = part.request.policy().partitions(),
                                      .ttls = part.ttls};
    status = LoadFiles(link, store, part, &loaders.emplace_back(link, target, /*paced=*/true),
                       &progress);
  }
  for (RecordLoader& loader : loaders) {  // only now, since frozen ttls then begin to count
    status = status.ok() ? loader.Finish() : status;
  }
  if ((absl::IsDataLoss(status) || ReasonOf(status) == kv::v1::REASON_NOT_AVAILABLE_YET) &&
      link->ResultOf(status) == nullptr) {
    PurgeNew(link, before, finish);  // another command needs their names
    return WithAdviceOnDamage(status);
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

// Gives a clone's records to its loader. The group times at its snapshot are not known yet, so the
// ttls of a raft keyspace count from the clone's beginning.
class CloneFeed {
 public:
  explicit CloneFeed(ClusterLink* link) : link_(link) {}

  absl::Status Begin(const SavedKeyspace& source, RecordLoader::Target target,
                     const NewShape& shape) {
    ASSIGN_OR_RETURN(const auto cluster, ReadBareState(link_));
    target.ttls = TtlsIn(cluster, shape);
    loader_.emplace(link_, std::move(target), /*paced=*/false);
    loader_->CountTtlsFrom(link_->WallNow());
    began_ = link_->Now();
    at_beginning_ = source;
    return absl::OkStatus();
  }
  void NoteGroupTime(int partition, uint64_t time_us) {
    const auto since_us =
        static_cast<uint64_t>((link_->Now() - began_) / std::chrono::microseconds(1));
    at_beginning_.mutable_partitions(partition)->set_time_us(time_us - since_us);
  }
  absl::Status Add(const SavedKeyspace& source, kv::v1::RecordPage page) {
    for (kv::v1::StoredRecord& record : *page.mutable_records()) {
      if (record.ttl_ms() != 0) {  // of a quorum keyspace
        loader_->CountTtlsFrom(TimeOfText(source.scanned_from()));
      }
      RETURN_IF_ERROR(loader_->Add(at_beginning_, std::move(record)));
    }
    return absl::OkStatus();
  }
  absl::Status Finish() { return loader_->Finish(); }

 private:
  ClusterLink* const link_;
  std::optional<RecordLoader> loader_;
  MonotonicTime began_{};
  SavedKeyspace at_beginning_;  // its cursors have the group times at `began_`
};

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

Wanted WantedBy(const RestoreOptions& options) {
  return {.keyspace = options.keyspace,
          .at = options.at,
          .at_names_snapshot = options.at_text == TimeText(options.at),
          .backup = IsBackupName(options.at_text) ? options.at_text : "",
          .cluster = options.cluster,
          .one_moment = options.one_moment,
          .accepts_older = options.accepts_older};
}

void AnnounceChoice(const ClusterLink& link, const Choice& choice,
                    const std::string& target_cluster) {
  for (const Snapshot& snapshot : choice.snapshots) {
    std::vector<std::string> names;
    for (const SavedKeyspace& keyspace : snapshot.manifest.keyspaces()) {
      names.push_back(keyspace.name());
    }
    const std::string& id = snapshot.manifest.cluster_id();
    link.options().notify(
        "source", fmt::format("taking {} from backup {} of {} cluster ({}), snapshot of {}",
                              names.empty() ? "the users" : FirstOf(names, 5, names.size()),
                              snapshot.backup, id == target_cluster ? "this" : "another",
                              ShortClusterId(id), LocalTimeText(TimeInName(snapshot.name))));
  }
  if (choice.has_other_clusters) {
    link.options().notify(
        "warning", "the URL also has backups of another cluster; --cluster chooses between them");
  }
  for (const std::string& warning : choice.warnings) {
    link.options().notify("warning", warning);
  }
}

absl::StatusOr<Choice> Restore(ClusterLink* link, FileStore* store, const RestoreOptions& options) {
  kv::v1::GetClusterStateRequest whole_state;
  whole_state.set_with_hidden(true);
  const auto cluster = link->Call(std::move(whole_state));
  auto choice = cluster.ok() ? ChooseFiles(link, store, *cluster, options) : cluster.status();
  if (!choice.ok()) {
    return choice;
  }
  // Dry runs first, so that a refusal of one keyspace leaves none of the others behind.
  std::vector<RestorePart> parts;
  for (Snapshot& snapshot : choice->snapshots) {
    for (SavedKeyspace& saved : *snapshot.manifest.mutable_keyspaces()) {
      auto request = RequestFor(snapshot, saved, *cluster, options);
      const auto tried = request.ok() ? link->Call(*request, /*dry_run=*/true) : request.status();
      if (!tried.ok()) {
        return tried.status();
      }
      parts.push_back({snapshot.backup, &saved, options.identity, *std::move(request),
                       TimeOfCopy(snapshot.manifest, saved), TtlsIn(*cluster, options.shape)});
    }
  }
  AnnounceChoice(*link, *choice, cluster->cluster_id());
  RETURN_IF_ERROR(options.dry_run ? absl::OkStatus() : LoadAndShow(link, store, *cluster, parts));
  for (const RestorePart& part : parts) {
    part.saved->set_name(part.request.name());
    *part.saved->mutable_policy() = part.request.policy();
  }
  return choice;
}

absl::StatusOr<SavedKeyspace> Clone(ClusterLink* link, const std::string& from,
                                    const std::string& to, const NewShape& shape, uint64_t job_id) {
  Manifest state;
  state.add_names(from);
  CloneFeed feed(link);
  ClusterReader reader(link, &state, job_id, std::bind_front(&CloneFeed::Add, &feed),
                       {.skips_hints = shape.skips_hints,
                        .on_first_page = std::bind_front(&CloneFeed::NoteGroupTime, &feed)});
  absl::Status status = reader.Begin();
  if (status = status.ok() ? reader.CheckAllFound() : status; !status.ok()) {
    return status;
  }
  SavedKeyspace copy;
  copy.set_name(to);
  ASSIGN_OR_RETURN(*copy.mutable_policy(), Reshaped(state.keyspaces(0).policy(), shape));
  BeginRestoreRequest request;
  request.set_name(to);
  *request.mutable_policy() = copy.policy();
  request.set_source(fmt::format("clone-{:016x} {}", job_id, from));
  if (!shape.skips_disk_check) {
    request.set_clone_of(from);
  }
  const auto begun = link->Call(std::move(request));
  status = begun.status();
  if (begun.ok()) {
    status = feed.Begin(state.keyspaces(0), {to, begun->keyspace_id(), copy.policy().partitions()},
                        shape);
    status = status.ok() ? reader.ReadSnapshot() : status;
    status = status.ok() ? reader.CheckAllFound() : status;
    status = status.ok() ? feed.Finish() : status;
    kv::v1::FinishRestoreRequest finish;
    finish.add_names(to);
    finish.add_keyspace_ids(begun->keyspace_id());
    status = status.ok() ? link->Call(std::move(finish)).status() : status;
  }
  reader.Abandon();
  // A cluster that has just failed to answer would make this wait as long again.
  if (const client::Result* failed = link->ResultOf(status);
      begun.ok() && !status.ok() && (failed == nullptr || !IsTransient(failed->reason))) {
    PurgeHidden(link, to, begun->keyspace_id());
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
