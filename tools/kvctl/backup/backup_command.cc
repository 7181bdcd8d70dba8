// kvctl backup create, follow, jobs and end.
#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "tools/kvctl/backup/backup_run.h"
#include "tools/kvctl/backup/backup_writer.h"
#include "tools/kvctl/backup/encryption.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/cli/duration.h"
#include "tools/kvctl/output/text_format.h"

namespace quorate::kvctl {
namespace {

struct BackupFlags {
  StoreFlags store;
  BackupWriter::Options writer;
  uint64_t bytes_per_second = 0;
  std::string interval = "1m";
  std::string full_every = "24h";
  uint32_t failures_max = 5;
  RetentionFlags retention;
  std::string job;
  bool all_jobs = false;
};

// Replicas keep changes for an hour.
constexpr std::chrono::minutes kFollowIntervalMax(30);

std::string JobText(uint64_t job_id) { return fmt::format("{:016x}", job_id); }

absl::StatusOr<BackupWriter::Options> WriterOptionsOf(const BackupFlags& flags) {
  BackupWriter::Options options = flags.writer;
  if (std::ranges::any_of(options.names, [](const auto& name) { return name.contains('~'); })) {
    return absl::InvalidArgumentError("a dropped keyspace cannot be backed up: undrop or clone it");
  }
  if (!std::ranges::all_of(options.excluded, IsUtf8)) {
    return absl::InvalidArgumentError("--exclude takes names of keyspaces");
  }
  if (options.recipients.empty() && std::getenv("KVCTL_ENCRYPT_TO") != nullptr) {
    return absl::InvalidArgumentError(
        "KVCTL_ENCRYPT_TO is empty; unset it for a backup without encryption");
  }
  const auto recipients = RecipientsOf(options.recipients);
  if (!recipients.ok()) {
    return absl::InvalidArgumentError("--encrypt-to: " +
                                      std::string(recipients.status().message()));
  }
  options.recipients = *recipients;
  options.seed = KernelSeed();
  return options;
}

absl::Status FailSaving(BackupRun& run, const BackupWriter& writer, const absl::Status& error) {
  if (writer.kept_job() != 0) {
    run.Notify("unfinished", fmt::format("the same command continues this backup within an hour; "
                                         "`kvctl backup end {}` gives it up",
                                         JobText(writer.kept_job())));
  }
  return error;
}

absl::Status RunBackupCreate(Context& context, BackupRun& run, const BackupFlags& flags) {
  ASSIGN_OR_RETURN(const auto options, WriterOptionsOf(flags));
  ASSIGN_OR_RETURN(FileStore* const store, run.OpenStore(flags.store));
  ASSIGN_OR_RETURN(ClusterLink* const link, run.Connect(flags.bytes_per_second));
  BackupWriter writer(link, store, options);
  const auto saved = writer.Save();
  if (!saved.ok()) {
    return FailSaving(run, writer, saved.status());
  }
  run.EndProgress();
  const Manifest& manifest = saved->snapshot.manifest;
  PrintSnapshots(context, {saved->snapshot},
                 {{"seconds", run.seconds()}, {"missing", MissingIn(manifest)}});
  context.Remark(
      fmt::format("Saved in {}{}.{}", store->Locate(saved->snapshot.backup),
                  manifest.recipients().empty() ? "" : ", encrypted",
                  manifest.keyspaces().empty()
                      ? " It has no keyspace; dropped ones and unfinished restores are not saved."
                      : ""));
  return CheckComplete(MissingIn(manifest), "the backup");
}

void PrintChanges(Context& context, const Snapshot& snapshot) {
  uint64_t records = 0;
  for (const SavedKeyspace& keyspace : snapshot.manifest.keyspaces()) {
    for (const SavedFile& file : keyspace.files()) {
      records += IsRestorable(keyspace) ? file.records() : 0;
    }
  }
  const bool full = snapshot.manifest.previous().empty();
  if (context.json()) {
    context.WriteLine({{"time", snapshot.manifest.time()},
                       {"backup", snapshot.backup},
                       {"full", full},
                       {"records", records},
                       {"missing", MissingIn(snapshot.manifest)}});
  } else {
    context.Write(fmt::format("{}  {}, {}{}\n", snapshot.manifest.time(),
                              full ? "full backup" : "changes", Counted(records, "record"),
                              MissingIn(snapshot.manifest).empty() ? "" : ", incomplete"));
  }
  std::fflush(stdout);
}

void PrintFollowed(Context& context, BackupRun& run, const BackupWriter::Saved& saved) {
  if (saved.changed) {
    PrintChanges(context, saved.snapshot);
  }
  for (const SavedKeyspace& keyspace : saved.snapshot.manifest.keyspaces()) {
    if (keyspace.full() && !HasSnapshots(keyspace)) {
      run.Notify("warning",
                 fmt::format("later snapshots will lack the new writes to the quorum "
                             "keyspace {}, which is saved only as often as --full-every says",
                             keyspace.name()));
    }
  }
  if (const Missing missing = MissingIn(saved.snapshot.manifest); !missing.empty()) {
    run.Notify("incomplete", "the snapshot lacks " + MissingText(missing));
  }
}

void PruneBehind(BackupRun& run, Retention retention, const Manifest& source) {
  retention.like = &source;
  const absl::Status status = run.Prune(retention, /*dry_run=*/false, [&run](const Backup& backup) {
    run.Notify("pruned", "deleted " + backup.name);
  });
  if (!status.ok()) {
    run.Notify("not-pruned",
               "old backups stay until the next full backup: " + std::string(status.message()));
  }
}

absl::Status RunBackupFollow(Context& context, BackupRun& run, const BackupFlags& flags) {
  const auto interval = ParseDuration(flags.interval);
  const auto full_every = LongDuration(flags.full_every);
  if (!interval || *interval > kFollowIntervalMax || !full_every) {
    return UsageError(full_every ? "--interval: a time up to 30m, such as 10s"
                                 : "--full-every: a time such as 12h or 7d");
  }
  const auto retention = RetentionOf(flags.retention);
  ASSIGN_OR_RETURN(auto options, !retention.ok() && flags.retention.keep_for
                                     ? retention.status()
                                     : WriterOptionsOf(flags));
  options.follow_for = full_every;
  // One keyspace that is down must not hold up the snapshots of the others for many intervals.
  const ClusterLink::Options usual;
  const Duration timeout = std::clamp<Duration>(*interval, usual.brief_timeout, usual.timeout);
  ASSIGN_OR_RETURN(FileStore* const store, run.OpenStore(flags.store));
  ASSIGN_OR_RETURN(ClusterLink* const link, run.Connect(flags.bytes_per_second, timeout));
  BackupWriter writer(link, store, options);
  std::string backup;  // of the last snapshot
  uint32_t failures = 0;
  for (MonotonicTime next;; link->SleepUntil(next)) {
    next = link->Now() + *interval;
    const auto saved = writer.Save();
    run.EndProgress();
    if (!saved.ok()) {
      if (failures == 0 && retention.ok() && link->ResultOf(saved.status()) == nullptr) {
        PruneBehind(run, *retention, writer.source());  // the store may be full
      }
      if (backup.empty() || ++failures == flags.failures_max) {
        return FailSaving(run, writer, saved.status());
      }
      run.Notify("failed", "no snapshot this time: " + std::string(saved.status().message()));
      continue;
    }
    failures = 0;
    PrintFollowed(context, run, *saved);
    if (std::exchange(backup, saved->snapshot.backup) != saved->snapshot.backup && retention.ok()) {
      // Pruning reads whole backups, which may take longer than the replicas keep changes.
      Retention following = *retention;
      following.meanwhile = [&] {
        if (link->Now() >= next) {
          if (const auto later = writer.Save(); later.ok()) {
            PrintFollowed(context, run, *later);
          } else {
            run.Notify("failed", "no snapshot this time: " + std::string(later.status().message()));
          }
          next = link->Now() + *interval;
        }
      };
      PruneBehind(run, following, writer.source());
    }
  }
}

struct RunningJob {
  std::vector<std::string> keyspaces;
  uint64_t keep_ms = 0;
};

// Lists the jobs, or ends those that the flags choose and lists them.
absl::Status RunBackupJobs(Context& context, client::Client* /*client*/, const BackupFlags& flags) {
  ClusterLink link = LinkOf(context);
  kv::v1::GetClusterStateRequest request;
  request.set_with_hidden(true);
  const auto cluster = link.Call(std::move(request));
  if (!cluster.ok()) {
    return context.Check(*link.ResultOf(cluster.status()));
  }
  std::map<uint64_t, RunningJob> jobs;
  for (const kv::v1::Keyspace& keyspace : cluster->keyspaces()) {
    for (const kv::v1::BackupJob& job : keyspace.backups()) {
      if (flags.job.empty() || flags.job == JobText(job.job_id())) {
        RunningJob& running = jobs[job.job_id()];
        running.keyspaces.push_back(keyspace.name());
        running.keep_ms = std::max(running.keep_ms, job.keep_ms());
      }
    }
  }
  if (jobs.empty() && !flags.job.empty()) {
    return CommandError(kExitNotFound, "not-found",
                        "there is no such job; `kvctl backup jobs` lists them");
  }
  const bool ends = flags.all_jobs || !flags.job.empty();
  RowList rows({"job", "lapses within", "keyspaces"});
  for (const auto& [id, job] : jobs) {
    if (ends) {
      kv::v1::RegisterBackupRequest end;
      end.set_job_id(id);
      end.set_end(true);
      end.mutable_names()->Assign(job.keyspaces.begin(), job.keyspaces.end());
      if (const auto ended = link.Call(std::move(end)); !ended.ok()) {
        return context.Check(*link.ResultOf(ended.status()));
      }
      context.NoteApplied("some jobs were ended");
    }
    rows.Add(
        {{"job", JobText(id)},
         {"keep_ms", job.keep_ms, "lapses within", ends ? "ended" : DurationText(job.keep_ms)},
         {"keyspaces", job.keyspaces, "keyspaces", FirstOf(job.keyspaces, 3, job.keyspaces.size())},
         {"ended", ends}});
  }
  context.PrintRows(rows, "jobs");
  return absl::OkStatus();
}

void AddSavingCommands(Command& backup, BackupFlags& flags) {
  Command& create = backup.Add("create", "Save one moment of the cluster while it serves",
                               WithBackupRun<RunBackupCreate, BackupFlags>, flags);
  Command& follow = backup.Add("follow", "Save the cluster, and then its changes until stopped",
                               WithBackupRun<RunBackupFollow, BackupFlags>, flags);
  for (Command* const command : {&create, &follow}) {
    AddStoreFlags(*command, flags.store);
    command->Argument("[NAME]", &flags.writer.names, "keyspaces; default: all, and the users")
        .CompleteAs("KEYSPACE");
    command
        ->Flag("--exclude KEYSPACE", &flags.writer.excluded, "leave this one out; may be repeated")
        .NoEnvironment()
        .NotEmpty()
        .Excludes({"NAME"});
    command
        ->Flag("--encrypt-to KEY", &flags.writer.recipients,
               "a public key of age, or a file of them; may be repeated")
        .NotEmpty();
    AddHintsFlag(*command, &flags.writer.skips_hints);
    AddRateFlag(*command, &flags.bytes_per_second);
  }
  follow.Flag("--interval TIME", &flags.interval, "the time between snapshots")
      .NoEnvironment()
      .Default(flags.interval);
  follow.Flag("--full-every TIME", &flags.full_every, "the time between full backups")
      .Default(flags.full_every);
  follow
      .Flag("--failures-max COUNT", &flags.failures_max,
            "exit after so many failed snapshots in a row; 0: never")
      .Default(fmt::to_string(flags.failures_max));
  AddRetentionFlags(follow, flags.retention).NoEnvironment();  // the variable is meant for prune
  create.examples = {{"kvctl backup create /srv/backups", "save all keyspaces, and the users"},
                     {"kvctl backup create s3://backups/shop orders", "save one keyspace in S3"}};
  follow.examples = {{"kvctl backup follow /srv/backups --keep-for 30d",
                      "save changes every minute, and keep a month"}};
}

}  // namespace

void AddBackupCommand(Command& root) {
  auto& flags = root.NewFlags<BackupFlags>();
  Command& backup = root.Add("backup", "Create, list, verify and prune backups");
  AddSavingCommands(backup, flags);
  AddCatalogCommands(backup);
  Command& jobs = backup.Add("jobs", "List the backups and clones for which changes are kept",
                             RunBackupJobs, flags);
  Command& end = backup.Add("end", "End the job of a backup that was killed", RunBackupJobs, flags);
  end.Argument("JOB", &flags.job, "as `kvctl backup jobs` shows it").NotEmpty();
  end.Flag("--all", &flags.all_jobs, "end all jobs").NoEnvironment().Excludes({"JOB"});
  jobs.examples = {{"kvctl backup jobs", "show what is running, or was killed"}};
  end.examples = {{"kvctl backup end --all", "stop keeping changes for backups"}};
}

}  // namespace quorate::kvctl
