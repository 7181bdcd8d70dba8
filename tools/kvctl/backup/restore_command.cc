// kvctl restore, and kvctl keyspace clone.
#include <algorithm>
#include <cstdio>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/strip.h"
#include "absl/time/clock.h"
#include "client/src/convert.h"
#include "common/random.h"
#include "common/status_macros.h"
#include "common/text_parsing.h"
#include "common/tls/user_names.h"
#include "fmt/format.h"
#include "fmt/ranges.h"
#include "proto/cluster_settings.h"
#include "tools/kvctl/admin/policy_text.h"
#include "tools/kvctl/admin/region_flags.h"
#include "tools/kvctl/backup/backup_run.h"
#include "tools/kvctl/backup/file_names.h"
#include "tools/kvctl/backup/restore.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/cli/moment.h"
#include "tools/kvctl/output/encoding.h"
#include "tools/kvctl/output/text_format.h"

namespace quorate::kvctl {
namespace {

struct RestoreFlags {
  StoreFlags store;
  RestoreOptions options;
  std::optional<std::string> at;
  uint64_t bytes_per_second = 0;
  bool users = false;
  std::vector<std::string> revived;
};

struct CloneFlags {
  std::string from;
  std::string to;
  NewShape shape;
  uint64_t bytes_per_second = 0;
};

absl::Status SetMoment(const std::optional<std::string>& typed, absl::Time now,
                       RestoreOptions* options) {
  const std::string path(absl::StripSuffix(typed.value_or(""), "/"));
  options->at_text = path.substr(path.rfind('/') + 1);  // `backup create` prints a whole path
  const auto at =
      !typed || IsBackupName(options->at_text) ? absl::InfiniteFuture() : ParseMoment(*typed, now);
  options->at = at.value_or(now);
  return at.ok() ? absl::OkStatus()
                 : absl::InvalidArgumentError(fmt::format("--at: {}, or the name of a backup",
                                                          std::string(at.status().message())));
}

// Returns the kind, the user or pattern, and the rest of what the change adds.
std::vector<std::string> AddedBy(const kv::v1::AccessChange& change) {
  if (change.has_set_rule()) {
    return {"rule", change.set_rule().keyspaces(), "quotas and auditing"};
  }
  if (change.has_set_grant()) {
    const kv::v1::Grant& grant = change.set_grant().grant();
    const std::string& right = kv::v1::Right_Name(grant.right());
    return {"grant", change.set_grant().user(),
            fmt::format("{} on {}", absl::AsciiStrToLower(right.substr(right.find('_') + 1)),
                        grant.keyspaces())};
  }
  const kv::v1::UserToken& token =
      change.has_create_user() ? change.create_user() : change.add_token();
  return {
      change.has_create_user() ? "user" : "token", token.user(),
      token.hash().empty() ? "no token" : "token " + ToHex(token.hash().substr(0, kTokenIdBytes))};
}

// A cluster that has had the backup's users lacks only what was taken from them, and nothing tells
// a revocation from a mistake. So there the caller must name the users that get theirs back.
absl::StatusOr<std::vector<kv::v1::AccessChange>> AccessToAdd(
    kv::v1::Access saved, const kv::v1::Access& now, bool is_same_cluster,
    const std::vector<std::string>& revived) {
  const auto has = [](const kv::v1::Access& access, const std::string& name) {
    return std::ranges::contains(access.users(), name, &kv::v1::User::name);
  };
  for (const std::string& name : revived) {
    if (name != "*" && !has(saved, name)) {
      return absl::NotFoundError("--revive: the backup has no user " + Printable(name));
    }
  }
  auto& users = *saved.mutable_users();
  if (!revived.empty() && !std::ranges::contains(revived, "*")) {
    const auto is_left = [&](const auto& user) {
      return !std::ranges::contains(revived, user.name());
    };
    users.erase(std::ranges::remove_if(users, is_left).begin(), users.end());
  }
  std::vector<kv::v1::AccessChange> changes = MissingAccess(saved, now);
  std::vector<std::string> names;
  for (const kv::v1::AccessChange& change : changes) {
    if (const std::string name = Printable(AddedBy(change)[1]);
        !change.has_set_rule() && (names.empty() || names.back() != name)) {
      names.push_back(name);
    }
  }
  const bool has_had_them = is_same_cluster || std::ranges::any_of(users, [&](const auto& user) {
                              return has(now, user.name());
                            });
  if (has_had_them && revived.empty() && !names.empty()) {
    return UsageError(fmt::format(
        "the backup gives {} access that this cluster may have revoked. --revive USER brings back "
        "one user's tokens and grants, and --revive '*' those of all; add --dry-run to see them",
        FirstOf(names, 10, names.size())));
  }
  return changes;
}

// What was chosen here stays, and on the backup's own cluster all is as it was last chosen. Returns
// all settings as a text if any changes, and else "".
absl::StatusOr<std::string> RestoreSettings(ClusterLink* link, const Manifest& manifest,
                                            const kv::v1::GetClusterStateResponse& cluster,
                                            bool dry_run) {
  if (!manifest.has_settings() || manifest.cluster_id() == cluster.cluster_id()) {
    return "";
  }
  kv::v1::ChangeSettingsRequest request;
  *request.mutable_settings() = manifest.settings();
  request.mutable_settings()->MergeFrom(ChosenSettings(cluster.settings()));
  ASSIGN_OR_RETURN(const auto after, link->Call(std::move(request), dry_run));
  return after.settings().SerializeAsString() == cluster.settings().SerializeAsString()
             ? ""
             : SettingsText(client::SettingsOf(after.settings()));
}

absl::Status RestoreUsers(Context& context, ClusterLink* link, const Choice& choice,
                          const kv::v1::GetClusterStateResponse& cluster,
                          const RestoreFlags& flags) {
  const RestoreOptions& options = flags.options;
  const Manifest& manifest = choice.snapshots.front().manifest;
  ASSIGN_OR_RETURN(const kv::v1::Access saved, SavedAccess(manifest, options.identity));
  // After a disaster, the new cluster may have been backed up before it got its users.
  if (saved.users().empty() && saved.rules().empty() && choice.has_other_clusters) {
    return UsageError(
        "that backup has no users, and the URL also has backups of another cluster: choose with "
        "--cluster; `kvctl backup list` shows the ids");
  }
  // Rules alone need no credentials while authentication is off.
  ASSIGN_OR_RETURN(const auto shown, link->Call(kv::v1::GetAccessRequest()));
  ASSIGN_OR_RETURN(const auto now, saved.users().empty()
                                       ? absl::StatusOr<kv::v1::Access>(shown.access())
                                       : link->Call(kv::v1::ExportAccessRequest()));
  ASSIGN_OR_RETURN(
      const auto changes,
      AccessToAdd(saved, now, manifest.cluster_id() == cluster.cluster_id(), flags.revived));
  const std::string kind_column = options.dry_run ? "would add" : "added";
  RowList rows({kind_column, "of", "what"});
  absl::Status status;
  for (const kv::v1::AccessChange& change : changes) {
    kv::v1::ChangeAccessRequest request;
    *request.mutable_change() = change;
    if (!options.dry_run && !(status = link->Call(std::move(request)).status()).ok()) {
      break;
    }
    if (!options.dry_run) {
      context.NoteApplied(
          "what is listed was added, and the same command with --revive adds the rest");
    }
    const std::vector<std::string> row = AddedBy(change);
    rows.Add({{"kind", row[0], kind_column},
              {"of", row[1], "of", Printable(row[1])},
              {"what", row[2], "what", Printable(row[2])}});
  }
  const auto settings =
      status.ok() ? RestoreSettings(link, manifest, cluster, options.dry_run) : status;
  if (status = settings.status(); status.ok() && !settings->empty()) {
    rows.Add({{"kind", "settings", kind_column}, {"of", "cluster"}, {"what", *settings}});
  }
  context.Print(rows.table(),
                {{"time", manifest.time()}, {"dry_run", options.dry_run}, {"added", rows.json()}});
  if (saved.users().empty()) {
    context.Remark("The backup has no users.");
  }
  if (saved.names_required() && !now.names_required()) {
    context.Remark("Authentication was on in the backup, and is off here: `kvctl auth enable`.");
  }
  std::fflush(stdout);
  return status.ok() ? CheckComplete(MissingIn(manifest), "the backup") : status;
}

absl::Status RestoreKeyspaces(Context& context, BackupRun& run, ClusterLink* link, FileStore* store,
                              const RestoreOptions& options) {
  ASSIGN_OR_RETURN(const auto restored, Restore(link, store, options));
  run.EndProgress();
  PrintSnapshots(
      context, restored.snapshots,
      {{"restored", !options.dry_run}, {"seconds", run.seconds()}, {"missing", restored.missing}});
  std::set<std::string> backups;
  std::string_view more;
  for (const Snapshot& snapshot : restored.snapshots) {
    backups.insert(store->Locate(snapshot.backup));
    const auto access = options.keyspace.empty() ? SavedAccess(snapshot.manifest, options.identity)
                                                 : kv::v1::Access();
    if ((access.ok() && access->users_size() + access->rules_size() > 0) ||
        (options.keyspace.empty() && snapshot.manifest.has_settings())) {
      more = " It also has users, quotas or settings, which `kvctl restore --users` adds.";
    }
  }
  context.Remark(fmt::format("{} from {}.{}",
                             options.dry_run ? "This dry run would restore" : "Restored",
                             fmt::join(backups, " and "), more));
  return CheckComplete(restored.missing, "the restore");
}

absl::Status RunRestore(Context& context, BackupRun& run, const RestoreFlags& flags) {
  RestoreOptions options = flags.options;
  RETURN_IF_ERROR(SetMoment(flags.at, absl::Now(), &options));
  ASSIGN_OR_RETURN(FileStore* const store, run.OpenStore(flags.store));
  ASSIGN_OR_RETURN(ClusterLink* const link, run.Connect(flags.bytes_per_second));
  // "10m ago" counts by the cluster's clock.
  ASSIGN_OR_RETURN(const auto cluster, ReadBareState(link));
  RETURN_IF_ERROR(SetMoment(flags.at, link->WallNow(), &options));
  if (!flags.users) {
    return RestoreKeyspaces(context, run, link, store, options);
  }
  Wanted wanted = WantedBy(options);
  wanted.users = true;
  const auto now = [link] { return link->WallNow(); };
  ASSIGN_OR_RETURN(const Choice choice, ChooseSnapshots(*store, wanted, cluster.cluster_id(), now));
  AnnounceChoice(*link, choice, cluster.cluster_id());
  return RestoreUsers(context, link, choice, cluster, flags);
}

absl::Status RunClone(Context& context, BackupRun& run, const CloneFlags& flags) {
  ASSIGN_OR_RETURN(ClusterLink* const link, run.Connect(flags.bytes_per_second));
  ASSIGN_OR_RETURN(const auto copy,
                   Clone(link, flags.from, flags.to, flags.shape, KernelSeed() | 1));
  run.EndProgress();
  context.PrintRow({"keyspace", "cloned from"}, {{"name", flags.to, "keyspace"},
                                                 {"from", flags.from, "cloned from"},
                                                 {"snapshot", HasSnapshots(copy)},
                                                 {"seconds", run.seconds()}});
  return absl::OkStatus();
}

// They need the argument `source`, so that no restore makes caches of all keyspaces.
void AddCacheFlags(Command& command, NewShape& shape, const std::string& source) {
  command.Flag("--evict", &shape.evict, "make it a cache; default: as the source")
      .NoEnvironment()
      .OneOf({"lru", "lfu"})
      .Needs(source);
  const Option::Parse parse = [&shape](const std::string& text) -> std::string {
    shape.budget_bytes = ParseSize(text).value_or(0);
    return shape.budget_bytes == 0 ? "a size such as 10GiB" : "";
  };
  command.Flag("--budget SIZE", parse, "the total size of the cache's keys and values")
      .NoEnvironment()
      .Needs("--evict");
  command.Flag("--evict-only-ttl", &shape.evict_only_ttl, "spare keys without a ttl")
      .NoEnvironment()
      .Needs("--evict");
}

void AddShapeFlags(Command& command, NewShape& shape) {
  command.Flag("--partitions", &shape.partitions, "a power of two; default: as the source")
      .NoEnvironment()
      .Range(1, 4096);
  command.Flag("--replicas", &shape.replicas, "copies of each key; default: as the source")
      .NoEnvironment()
      .Range(1, 7);
  AddRegionFlags(command, &shape.regions);
  command.Flag("--scripts", &shape.scripts, "for Redis keyspaces; default: as the source")
      .NoEnvironment()
      .OneOf({"on", "off"});
  command.Flag("--no-disk-check", &shape.skips_disk_check, "begin even if it seems not to fit")
      .NoEnvironment();
  command
      .Flag("--freeze-ttls", &shape.freezes_ttls,
            "give keys the time that they had left, even if it has passed since")
      .NoEnvironment();
}

}  // namespace

void AddRestoreCommand(Command& root) {
  auto& flags = root.NewFlags<RestoreFlags>();
  RestoreOptions& options = flags.options;
  Command& restore = root.Add("restore", "Create keyspaces from a backup",
                              WithBackupRun<RunRestore, RestoreFlags>, flags);
  AddStoreFlags(restore, flags.store);
  restore.Argument("[KEYSPACE]", &options.keyspace, "default: all").NotEmpty();
  restore.Flag("--as NAME", &options.as, "give it another name").NoEnvironment().NotEmpty();
  restore
      .Flag("--at TIME", &flags.at,
            "use the last snapshot before this time, or of the backup with this name")
      .NoEnvironment();
  restore
      .Flag("--cluster ID", &options.cluster, "use this cluster's backups, if the URL has several")
      .NoEnvironment()
      .NotEmpty();
  restore.Flag("--one-moment", &options.one_moment,
               "take all keyspaces from one snapshot, even if some have newer copies");
  restore
      .Flag("--accept-older", &options.accepts_older,
            "take the newest copy of each keyspace, even if it is older than the others")
      .NoEnvironment();
  AddIdentityFlag(restore, &options.identity);
  AddShapeFlags(restore, options.shape);
  AddCacheFlags(restore, options.shape, "KEYSPACE");
  restore
      .Flag("--era-above ERA", &options.era_above,
            "the source's highest era, if its cluster state was recovered after the backup")
      .NoEnvironment();
  AddRateFlag(restore, &flags.bytes_per_second);
  restore
      .Flag("--users", &flags.users, "add missing users, grants, quotas and settings; no keyspace")
      .NoEnvironment()
      .Excludes({"KEYSPACE", "--as", "--partitions", "--replicas", "--scripts", "--era-above"});
  restore
      .Flag("--revive USER", &flags.revived,
            "give this user, or '*', back what was dropped or revoked; may be repeated")
      .NoEnvironment()
      .NotEmpty()
      .Needs("--users");
  restore.Flag("--dry-run", &options.dry_run, "only show what would be restored");
  restore.examples = {
      {"kvctl restore /srv/backups", "bring back all keyspaces"},
      {"kvctl restore /srv/backups orders --as before --at '10m ago'", "look at an earlier state"},
      {"kvctl restore /srv/backups --users", "bring back the users"}};
}

void AddKeyspaceCloneCommand(Command& keyspace) {
  auto& flags = keyspace.NewFlags<CloneFlags>();
  Command& clone = keyspace.Add("clone", "Copy one moment of a keyspace to a new one",
                                WithBackupRun<RunClone, CloneFlags>, flags);
  clone.Argument("FROM", &flags.from, "a keyspace, or the NAME~ID of a dropped one")
      .CompleteAs("KEYSPACE");
  clone.Argument("TO", &flags.to, "the new keyspace");
  AddShapeFlags(clone, flags.shape);
  AddCacheFlags(clone, flags.shape, "FROM");
  AddHintsFlag(clone, &flags.shape.skips_hints);
  AddRateFlag(clone, &flags.bytes_per_second);
  clone.examples = {{"kvctl keyspace clone orders staging", "copy it while it serves"}};
}

}  // namespace quorate::kvctl
