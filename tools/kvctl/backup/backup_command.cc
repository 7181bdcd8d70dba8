// kvctl backup create, follow, list, verify and prune.
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/clock.h"
#include "common/text_parsing.h"
#include "fmt/format.h"
#include "tools/kvctl/backup/backup_run.h"
#include "tools/kvctl/backup/backup_writer.h"
#include "tools/kvctl/backup/file_names.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/cli/duration.h"
#include "tools/kvctl/output/text_format.h"

namespace quorate::kvctl {
namespace {

struct BackupFlags {
  StoreFlags store;
  std::vector<std::string> names;
  uint64_t bytes_per_second = 0;
  std::string interval = "1m";
  std::string full_every = "24h";
  std::optional<uint32_t> keep;
  std::optional<std::string> keep_for;
  bool newest = false;
  bool dry_run = false;
};

// Replicas keep changes for an hour.
constexpr std::chrono::minutes kFollowIntervalMax(30);

// Returns nullopt unless the text is a time above zero, with its unit.
std::optional<absl::Duration> LongDuration(const std::string& text) {
  const double milliseconds = ParseMilliseconds(text).value_or(0);
  return milliseconds > 0 ? std::optional(absl::Milliseconds(milliseconds)) : std::nullopt;
}

int CheckNames(Context& context, const BackupFlags& flags) {
  return std::ranges::any_of(flags.names,
                             [](const auto& name) { return name.find('~') != std::string::npos; })
             ? context.FailUsage("a dropped keyspace cannot be backed up: undrop or clone it")
             : kExitDone;
}

int RunBackupCreate(Context& context, const BackupFlags& flags) {
  BackupRun run(context);
  FileStore* const store = run.OpenStore(flags.store);
  ClusterLink* const link = store == nullptr ? nullptr : run.Connect(flags.bytes_per_second);
  if (link == nullptr || CheckNames(context, flags) != kExitDone) {
    return kExitUsage;
  }
  const auto saved = BackupWriter(link, store, {.names = flags.names, .seed = KernelSeed()}).Save();
  if (!saved.ok()) {
    return run.Fail(saved.status());
  }
  run.EndProgress();
  PrintSnapshot(context, saved->snapshot, {{"seconds", run.seconds()}});
  context.Remark(fmt::format("Saved in {}.", store->Locate(saved->snapshot.backup)));
  return kExitDone;
}

void PrintFollowed(Context& context, const Snapshot& snapshot) {
  uint64_t records = 0;
  for (const SavedKeyspace& keyspace : snapshot.manifest.keyspaces()) {
    for (const SavedFile& file : keyspace.files()) {
      records += file.records();
    }
  }
  const bool full = snapshot.manifest.previous().empty();
  if (context.json()) {
    context.WriteLine({{"time", snapshot.manifest.time()},
                       {"backup", snapshot.backup},
                       {"full", full},
                       {"records", records}});
  } else {
    context.Write(fmt::format("{}  {}, {}\n", snapshot.manifest.time(),
                              full ? "full backup" : "changes", Counted(records, "record")));
  }
  std::fflush(stdout);
}

int RunBackupFollow(Context& context, const BackupFlags& flags) {
  const auto interval = ParseDuration(flags.interval);
  const auto full_every = LongDuration(flags.full_every);
  if (!interval || *interval > kFollowIntervalMax || !full_every) {
    return context.FailUsage(full_every ? "--interval: a time up to 30m, such as 10s"
                                        : "--full-every: a time such as 12h or 7d");
  }
  BackupRun run(context);
  FileStore* const store = run.OpenStore(flags.store);
  ClusterLink* const link = store == nullptr ? nullptr : run.Connect(flags.bytes_per_second);
  if (link == nullptr || CheckNames(context, flags) != kExitDone) {
    return kExitUsage;
  }
  BackupWriter writer(link, store,
                      {.names = flags.names, .follow_for = full_every, .seed = KernelSeed()});
  for (bool is_first = true;; is_first = false) {
    const MonotonicTime next = link->Now() + *interval;
    const auto saved = writer.Save();
    run.EndProgress();
    if (saved.ok() && saved->changed) {
      PrintFollowed(context, saved->snapshot);
    } else if (!saved.ok() && is_first) {
      return run.Fail(saved.status());
    } else if (!saved.ok()) {
      run.Notify("failed", "no snapshot this time: " + std::string(saved.status().message()));
    }
    link->SleepUntil(next);
  }
}

uint64_t SizeOf(const Backup& backup) {
  uint64_t bytes = 0;
  for (const auto& [name, size] : backup.files) {
    bytes += size;
  }
  return bytes;
}

// Runs a command that needs no cluster, and a store that has backups.
template <int (*kCommand)(Context&, const BackupFlags&, BackupRun&, FileStore&,
                          std::vector<Backup>)>
int WithBackups(Context& context, const BackupFlags& flags) {
  BackupRun run(context);
  FileStore* const store = run.OpenStore(flags.store);
  if (store == nullptr) {
    return kExitUsage;
  }
  auto backups = ListBackups(*store);
  if (backups.ok() && backups->empty()) {
    backups = absl::NotFoundError(fmt::format("{} has no backup", store->Locate("")));
  }
  return backups.ok() ? kCommand(context, flags, run, *store, *std::move(backups))
                      : run.Fail(backups.status());
}

int ListCommand(Context& context, const BackupFlags& /*flags*/, BackupRun& run, FileStore& store,
                std::vector<Backup> backups) {
  Table table({"backup", "last snapshot", "snapshots", "size", "keyspaces"});
  Json all = Json::array();
  absl::Status damage;
  for (const Backup& backup : backups) {
    std::vector<std::string> times;
    times.reserve(backup.manifests.size());
    for (const std::string& manifest : backup.manifests) {
      times.push_back(TimeText(TimeInName(manifest)));
    }
    const auto last =
        times.empty() ? Manifest() : ReadManifest(store, backup.name, backup.manifests.back());
    damage.Update(last.status());
    const Manifest manifest = last.value_or(Manifest());
    std::vector<std::string> names;
    for (const SavedKeyspace& keyspace : manifest.keyspaces()) {
      names.push_back(keyspace.name());
    }
    const uint64_t bytes = SizeOf(backup);
    table.Add({backup.name, times.empty() ? "unfinished" : times.back(),
               fmt::to_string(times.size()),
               context.format() == Format::kTable ? BytesText(bytes) : fmt::to_string(bytes),
               last.ok() ? FirstOf(names, 3, names.size()) : "unreadable"});
    all.push_back({{"backup", backup.name},
                   {"cluster_id", manifest.cluster_id()},
                   {"snapshots", times},
                   {"bytes", bytes},
                   {"keyspaces", names}});
  }
  context.Print(table, {{"backups", std::move(all)}}, "backups");
  std::fflush(stdout);
  return damage.ok() ? kExitDone : run.Fail(damage);
}

int VerifyCommand(Context& context, const BackupFlags& flags, BackupRun& run, FileStore& store,
                  std::vector<Backup> backups) {
  const Backup newest = std::ranges::max(backups, {}, &Backup::last_manifest);
  if (newest.manifests.empty()) {
    return run.Fail(absl::NotFoundError(store.Locate("") + " has no finished backup"));
  }
  std::erase_if(backups, [&](const Backup& backup) {
    if (backup.manifests.empty() && (!flags.newest || backup.name > newest.name)) {
      run.Notify("unfinished", store.Locate(backup.name) +
                                   " has no manifest: it is unfinished, and cannot be restored");
    }
    return backup.manifests.empty() || (flags.newest && backup.name != newest.name);
  });
  ProgressState read;
  for (const Backup& backup : backups) {
    read.bytes_total += SizeOf(backup);
  }
  Table table({"backup", "snapshots", "result"});
  Json all = Json::array();
  std::vector<absl::Status> faults;
  for (const Backup& backup : backups) {
    std::vector<std::string> messages;
    for (const absl::Status& fault : VerifyBackup(store, backup, [&](const SavedFile& file) {
           run.ShowProgress(read.records += file.records(), read.bytes += file.bytes(),
                            read.bytes_total);
         })) {
      faults.push_back(fault);
      messages.emplace_back(fault.message());
    }
    table.Add({backup.name, fmt::to_string(backup.manifests.size()),
               messages.empty() ? "ok" : Counted(messages.size(), "bad file")},
              messages.empty() ? Table::Mark::kNone : Table::Mark::kBad);
    all.push_back({{"backup", backup.name}, {"ok", messages.empty()}, {"faults", messages}});
  }
  run.EndProgress();
  context.Print(table, {{"backups", std::move(all)}}, "backups");
  std::fflush(stdout);
  for (size_t i = 0; i + 1 < faults.size() && !context.json(); ++i) {
    run.Notify("", std::string(faults[i].message()));
  }
  return faults.empty() ? kExitDone : run.Fail(faults.back());
}

int PruneCommand(Context& context, const BackupFlags& flags, BackupRun& run, FileStore& store,
                 std::vector<Backup> backups) {
  const auto keep_for = LongDuration(flags.keep_for.value_or(""));
  if (flags.keep_for ? !keep_for : !flags.keep) {
    return context.FailUsage(flags.keep_for ? "--keep-for: a time with its unit, such as 30d"
                                            : "say what to keep: --keep 7, or --keep-for 30d");
  }
  const absl::Time now = absl::Now();
  const auto unwanted =
      BackupsToPrune(store, std::move(backups),
                     {.keep = flags.keep.value_or(1),
                      .keep_from = keep_for ? now - *keep_for : absl::InfiniteFuture()},
                     now);
  if (!unwanted.ok()) {
    return run.Fail(unwanted.status());
  }
  Table table({"backup", "size", "deleted"});
  Json all = Json::array();
  for (const Backup& backup : *unwanted) {
    if (const absl::Status status =
            flags.dry_run ? absl::OkStatus() : DeleteBackup(store, backup.name);
        !status.ok()) {
      return run.Fail(status);
    }
    table.Add({backup.name, BytesText(SizeOf(backup)), flags.dry_run ? "no (dry run)" : "yes"});
    all.push_back(
        {{"backup", backup.name}, {"bytes", SizeOf(backup)}, {"deleted", !flags.dry_run}});
  }
  context.Print(table, {{"backups", std::move(all)}}, "backups");
  return kExitDone;
}

void AddSavingCommands(Command& backup, BackupFlags& flags) {
  Command& create = backup.Add("create", "Save one moment of the cluster while it serves",
                               RunBackupCreate, flags);
  Command& follow = backup.Add("follow", "Save the cluster, and then its changes until stopped",
                               RunBackupFollow, flags);
  for (Command* const command : {&create, &follow}) {
    AddStoreFlags(*command, flags.store);
    command->Argument("[NAME]", &flags.names, "keyspaces; default: all, and the users")
        .CompleteAs("KEYSPACE");
    AddRateFlag(*command, &flags.bytes_per_second);
  }
  follow.Flag("--interval TIME", &flags.interval, "the time between snapshots")
      .NoEnvironment()
      .Default(flags.interval);
  follow.Flag("--full-every TIME", &flags.full_every, "the time between full backups")
      .Default(flags.full_every);
  create.examples = {{"kvctl backup create /srv/backups", "save all keyspaces, and the users"},
                     {"kvctl backup create s3://backups/shop orders", "save one keyspace in S3"}};
  follow.examples = {{"kvctl backup follow /srv/backups", "make every minute restorable"}};
}

}  // namespace

void AddBackupCommand(Command& root) {
  auto& flags = root.NewFlags<BackupFlags>();
  Command& backup = root.Add("backup", "Create, list, verify and prune backups");
  AddSavingCommands(backup, flags);
  Command& list = backup.Add("list", "List the backups", WithBackups<ListCommand>, flags);
  Command& verify = backup.Add("verify", "Read all files of the backups and check them",
                               WithBackups<VerifyCommand>, flags);
  Command& prune = backup.Add("prune", "Delete old backups, but never the newest",
                              WithBackups<PruneCommand>, flags);
  for (Command* const command : {&list, &verify, &prune}) {
    AddStoreFlags(*command, flags.store);
  }
  verify.Flag("--newest", &flags.newest, "only the newest backup").NoEnvironment();
  prune.Flag("--keep COUNT", &flags.keep, "keep so many backups").NoEnvironment().Range(1);
  prune.Flag("--keep-for TIME", &flags.keep_for, "keep what a restore to that long ago needs");
  prune.Flag("--dry-run", &flags.dry_run, "only show what would be deleted");
  list.examples = {{"kvctl backup list /srv/backups", "needs no cluster"}};
  verify.examples = {{"kvctl backup verify /srv/backups", "name each file that is damaged"}};
  prune.examples = {{"kvctl backup prune /srv/backups --keep-for 30d", "keep a month"}};
}

}  // namespace quorate::kvctl
