#include "tools/kvctl/backup/backup_run.h"

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <functional>
#include <utility>

#include "absl/strings/strip.h"
#include "absl/time/clock.h"
#include "common/status_macros.h"
#include "common/text_parsing.h"
#include "fmt/format.h"
#include "tools/kvctl/backup/encryption.h"
#include "tools/kvctl/backup/file_names.h"
#include "tools/kvctl/backup/s3/s3_store.h"
#include "tools/kvctl/cli/byte_argument.h"
#include "tools/kvctl/output/encoding.h"
#include "tools/kvctl/output/text_format.h"

namespace quorate::kvctl {

std::optional<absl::Duration> LongDuration(const std::string& text) {
  const double milliseconds = ParseMilliseconds(text).value_or(0);
  return milliseconds > 0 ? std::optional(absl::Milliseconds(milliseconds)) : std::nullopt;
}

absl::StatusOr<Retention> RetentionOf(const RetentionFlags& flags) {
  const auto keep_for = LongDuration(flags.keep_for.value_or(""));
  if (flags.keep_for ? !keep_for : !flags.keep) {
    return absl::InvalidArgumentError(flags.keep_for
                                          ? "--keep-for: a time with its unit, such as 30d"
                                          : "say what to keep: --keep 7, or --keep-for 30d");
  }
  return Retention{.keep = flags.keep.value_or(1), .keep_for = keep_for};
}

Option& AddRetentionFlags(Command& command, RetentionFlags& flags) {
  command.Flag("--keep COUNT", &flags.keep, "keep so many backups").NoEnvironment().Range(1);
  return command.Flag("--keep-for TIME", &flags.keep_for,
                      "keep what a restore to that long ago needs");
}

void AddHintsFlag(Command& command, bool* skips_hints) {
  command
      .Flag("--without-hints", skips_hints,
            "accept that sloppy keyspaces lack the writes that only stand-ins hold")
      .NoEnvironment();
}

void AddIdentityFlag(Command& command, std::string* identity) {
  // The file is read only once, since it may be a pipe.
  const Option::Parse read = [identity](const std::string& path) -> std::string {
    if (HasSecretKey(path)) {
      return "name the key's file, not the key";
    }
    const auto text = ReadByteArgument(path == "-" ? path : "@" + path, Encoding::kText);
    *identity = text.value_or("");
    return identity->empty() ? path + " cannot be read, or is empty" : "";
  };
  command.Flag("--identity FILE", read,
               "the secret key of an encrypted backup; - for standard input");
}

void AddStoreFlags(Command& command, StoreFlags& flags) {
  command.Argument("URL", &flags.url, "a directory, or s3://BUCKET/PREFIX")
      .NotEmpty()
      .CompleteAs("FILE");
  command.Flag("--s3-endpoint URL", &flags.s3.endpoint, "default: $AWS_ENDPOINT_URL, or Amazon S3");
  command.Flag("--s3-region NAME", &flags.s3.region, "default: $AWS_REGION, or the profile's");
  command.Flag("--s3-credentials FILE", &flags.s3.credentials_file,
               "default: $AWS_ACCESS_KEY_ID and $AWS_SECRET_ACCESS_KEY, or ~/.aws/credentials");
  command.Flag("--s3-profile NAME", &flags.s3.profile, "of the AWS files; default: $AWS_PROFILE");
  command.Flag("--s3-addressing STYLE", &flags.s3.addressing,
               "path, or virtual for the bucket in the host name");
}

void AddRateFlag(Command& command, uint64_t* bytes_per_second) {
  const Option::Parse parse = [bytes_per_second](const std::string& text) -> std::string {
    const auto size = ParseSize(text);
    *bytes_per_second = size.value_or(0);
    return std::string(size.status().message());
  };
  command
      .Flag("--bytes-per-second SIZE", parse,
            "copy at most so many bytes of keys and values, such as 20MiB; default: no limit")
      .NoEnvironment();
}

absl::StatusOr<FileStore*> BackupRun::OpenStore(const StoreFlags& flags) {
  const std::string url(absl::StripSuffix(flags.url, "/"));
  if (IsBackupName(url.substr(url.rfind('/') + 1))) {
    return UsageError("URL is the directory above this backup; `restore --at` chooses a backup");
  }
  if (flags.url.starts_with("s3://")) {
    auto settings = S3SettingsOf(flags.url, flags.s3, [](const char* name) {
      const char* const value = std::getenv(name);
      return std::string(value == nullptr ? "" : value);
    });
    if (settings.ok() && context_.options().typed_flags.contains("--timeout")) {
      settings->timeout = std::max<Duration>(context_.options().timeout, std::chrono::seconds(10));
    }
    auto opened = settings.ok() ? OpenS3(*std::move(settings),
                                         [this](const auto& why) { Notify("waiting", why); })
                                : settings.status();
    ASSIGN_OR_RETURN(store_, AsUsage(std::move(opened)));
  } else if (flags.url.contains("://") || flags.url.starts_with("s3:")) {
    return UsageError("URL is a directory, or s3://BUCKET/PREFIX; --s3-endpoint names the server");
  } else {
    store_ = OpenDirectory(flags.url);
    is_directory_ = true;
  }
  return store_.get();
}

absl::StatusOr<ClusterLink*> BackupRun::Connect(uint64_t bytes_per_second,
                                                Duration default_timeout) {
  ASSIGN_OR_RETURN(client::Client* const client, context_.Connect());
  ClusterLink::Options options{.first_timeout = context_.options().timeout,
                               .timeout = default_timeout,
                               .bytes_per_second = bytes_per_second,
                               .notify = std::bind_front(&BackupRun::Notify, this),
                               .on_progress = std::bind_front(&BackupRun::ShowProgress, this)};
  if (context_.options().typed_flags.contains("--timeout")) {
    options.timeout = options.brief_timeout = options.first_timeout;
  }
  link_ = std::make_unique<ClusterLink>(&client::ClientCore::Of(*client), &clock_, options);
  return link_.get();
}

absl::Status BackupRun::Prune(const Retention& retention, bool dry_run,
                              absl::FunctionRef<void(const Backup&)> on_backup) {
  const auto plan = PlanPruning(
      *store_, retention, [this] { return link_ == nullptr ? absl::Now() : link_->WallNow(); });
  if (!plan.ok()) {
    return plan.status();
  }
  for (const std::string& warning : plan->warnings) {
    Notify("warning", warning);
  }
  // One that is locked or another user's must not keep the others from being deleted.
  absl::Status first_error;
  for (const std::string& name : plan->unwanted) {
    const auto backup = ListBackup(*store_, name);
    const absl::Status status =
        backup.ok() && !dry_run ? DeleteBackup(*store_, *backup) : backup.status();
    first_error.Update(status);
    if (absl::IsUnavailable(status)) {
      break;
    }
    if (status.ok() && !backup->files.empty()) {
      on_backup(*backup);
    }
  }
  return first_error;
}

absl::Status CheckComplete(const Missing& missing, std::string_view subject) {
  if (missing.empty()) {
    return absl::OkStatus();
  }
  std::fflush(stdout);
  return CommandError({.code = kExitIncomplete,
                       .reason = "incomplete",
                       .outcome = "done",
                       .message = fmt::format("{} lacks {}", subject, MissingText(missing))});
}

void BackupRun::Notify(std::string_view state, std::string_view text) {
  progress_.Clear();
  context_.Notify(state, text);
}

void BackupRun::ShowProgress(uint64_t records, uint64_t bytes, uint64_t total) {
  if (!context_.json() && std::exchange(records_shown_, records) != records) {
    progress_.Update(
        {.records = records, .bytes = bytes, .bytes_total = total, .seconds = seconds()});
  }
}

double BackupRun::seconds() const {
  return std::chrono::duration<double>(clock_.Now() - began_).count();
}

absl::Status BackupRun::Classify(const absl::Status& error) {
  if (error.ok() || IsCommandError(error)) {
    return error;
  }
  if (const client::Result* result = link_ == nullptr ? nullptr : link_->ResultOf(error)) {
    return context_.Check(*result);
  }
  const std::string message(error.message());
  // All errors of a directory have one exit code.
  switch (is_directory_ && absl::IsPermissionDenied(error) ? absl::StatusCode::kUnavailable
                                                           : error.code()) {
    case absl::StatusCode::kInvalidArgument:
      return UsageError(message);
    case absl::StatusCode::kNotFound:
      return CommandError(kExitNotFound, "not-found", message);
    case absl::StatusCode::kUnauthenticated:
    case absl::StatusCode::kPermissionDenied:
      return CommandError(kExitNotAuthorised, ReasonName(client::Reason::kNotAuthorised), message);
    case absl::StatusCode::kAborted:
    case absl::StatusCode::kUnavailable:
      return CommandError({.code = kExitCannotServe,
                           .reason = std::string(ReasonName(client::Reason::kCannotServe)),
                           .message = message,
                           .is_of_cluster = absl::IsAborted(error)});
    case absl::StatusCode::kDataLoss:
      return CommandError(kExitRefused, ReasonName(client::Reason::kCorrupt), message);
    default:
      return CommandError(kExitRefused, ReasonName(client::Reason::kRefused), message);
  }
}

std::string MissingText(const Missing& missing) {
  std::vector<std::string> parts;
  for (const auto& [name, why] : missing) {
    parts.push_back(parts.size() < 3 ? fmt::format("{} ({})", name, why) : name);
  }
  return FirstOf(parts, 20, parts.size());
}

void PrintSnapshots(Context& context, const std::vector<Snapshot>& snapshots, Json json) {
  RowList rows({"keyspace", "state of", "records", "size", "changes"});
  json["backup"] = snapshots.front().backup;
  json["time"] = snapshots.front().manifest.time();
  json["cluster_id"] = snapshots.front().manifest.cluster_id();
  bool has_changes = false;
  for (const Snapshot& snapshot : snapshots) {
    for (const SavedKeyspace& keyspace : snapshot.manifest.keyspaces()) {
      if (!IsRestorable(keyspace)) {
        continue;
      }
      const auto copy = snapshot.full_copy_files.find(keyspace.keyspace_id());
      uint64_t records = 0;
      uint64_t changes = 0;
      uint64_t bytes = 0;
      for (int i = 0; i < keyspace.files_size(); ++i) {
        (copy == snapshot.full_copy_files.end() || i < copy->second ? records : changes) +=
            keyspace.files(i).records();
        bytes += keyspace.files(i).bytes();
      }
      has_changes |= changes != 0;
      const std::string time = TimeText(TimeOfCopy(snapshot.manifest, keyspace));
      rows.Add({{"name", keyspace.name(), "keyspace"},
                {"time", time, "state of", time + (HasSnapshots(keyspace) ? "" : " or later")},
                {"snapshot", HasSnapshots(keyspace)},
                {"records", records},
                {"bytes", bytes, "size", context.SizeCell(bytes)},
                {"changes", changes},
                {"backup", snapshot.backup}});
    }
  }
  json["keyspaces"] = rows.json();
  context.Print(has_changes ? rows.table() : rows.table().Without("changes"), json);
}

}  // namespace quorate::kvctl
