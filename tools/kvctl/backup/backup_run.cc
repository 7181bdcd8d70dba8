#include "tools/kvctl/backup/backup_run.h"

#include <chrono>
#include <cstdlib>
#include <functional>
#include <utility>

#include "absl/strings/strip.h"
#include "common/text_parsing.h"
#include "fmt/format.h"
#include "tools/kvctl/backup/file_names.h"
#include "tools/kvctl/backup/s3_store.h"
#include "tools/kvctl/output/encoding.h"
#include "tools/kvctl/output/text_format.h"

namespace quorate::kvctl {

void AddStoreFlags(Command& command, StoreFlags& flags) {
  command.Argument("URL", &flags.url, "a directory, or s3://BUCKET/PREFIX")
      .NotEmpty()
      .CompleteAs("FILE");
  command.Flag("--s3-endpoint URL", &flags.s3.endpoint, "default: $AWS_ENDPOINT_URL, or Amazon S3");
  command.Flag("--s3-region NAME", &flags.s3.region, "default: $AWS_REGION, or us-east-1");
  command.Flag("--s3-credentials FILE", &flags.s3.credentials_file,
               "default: $AWS_ACCESS_KEY_ID and $AWS_SECRET_ACCESS_KEY, or ~/.aws/credentials");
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

FileStore* BackupRun::OpenStore(const StoreFlags& flags) {
  const std::string url(absl::StripSuffix(flags.url, "/"));
  if (IsBackupName(url.substr(url.rfind('/') + 1))) {
    context_.FailUsage("URL is the directory above this backup; `restore --at` chooses a backup");
  } else if (flags.url.starts_with("s3://")) {
    auto settings = S3SettingsOf(flags.url, flags.s3, [](const char* name) {
      const char* const value = std::getenv(name);
      return std::string(value == nullptr ? "" : value);
    });
    auto opened = settings.ok() ? OpenS3(*std::move(settings),
                                         [this](const auto& why) { Notify("waiting", why); })
                                : settings.status();
    if (!opened.ok()) {
      context_.FailUsage(opened.status());
      return nullptr;
    }
    store_ = *std::move(opened);
  } else if (flags.url.find("://") != std::string::npos || flags.url.starts_with("s3:")) {
    context_.FailUsage("URL is a directory, or s3://BUCKET/PREFIX; --s3-endpoint names the server");
  } else {
    store_ = OpenDirectory(flags.url);
  }
  return store_.get();
}

ClusterLink* BackupRun::Connect(uint64_t bytes_per_second) {
  client::Client* const client = context_.Connect();
  if (client == nullptr) {
    return nullptr;
  }
  ClusterLink::Options options{.first_timeout = context_.options().timeout,
                               .bytes_per_second = bytes_per_second,
                               .notify = std::bind_front(&BackupRun::Notify, this),
                               .on_progress = std::bind_front(&BackupRun::ShowProgress, this)};
  if (context_.options().typed_flags.contains("--timeout")) {
    options.timeout = options.first_timeout;
  }
  link_ = std::make_unique<ClusterLink>(&client::ClientCore::Of(*client), &clock_, options);
  return link_.get();
}

void BackupRun::Notify(std::string_view state, std::string_view text) {
  progress_.Clear();
  context_.Notify(state, text);
}

void BackupRun::ShowProgress(uint64_t records, uint64_t bytes, uint64_t total) {
  if (!context_.json()) {
    progress_.Update(
        {.records = records, .bytes = bytes, .bytes_total = total, .seconds = seconds()});
  }
}

double BackupRun::seconds() const {
  return std::chrono::duration<double>(clock_.Now() - began_).count();
}

int BackupRun::Fail(const absl::Status& error) {
  progress_.Clear();
  if (const client::Result* result = link_ == nullptr ? nullptr : link_->ResultOf(error)) {
    return context_.Fail(*result);
  }
  const std::string message(error.message());
  switch (error.code()) {
    case absl::StatusCode::kInvalidArgument:
      return context_.FailUsage(message);
    case absl::StatusCode::kNotFound:
      return context_.FailAs(kExitNotFound, "not-found", message);
    case absl::StatusCode::kPermissionDenied:
      return context_.FailAs(kExitNotAuthorised, ReasonName(client::Reason::kNotAuthorised),
                             message);
    case absl::StatusCode::kAborted:
    case absl::StatusCode::kUnavailable:
      return context_.FailAs(kExitCannotServe, ReasonName(client::Reason::kCannotServe), message);
    case absl::StatusCode::kDataLoss:
      return context_.FailAs(kExitRefused, ReasonName(client::Reason::kCorrupt), message);
    default:
      return context_.FailAs(kExitRefused, ReasonName(client::Reason::kRefused), message);
  }
}

void PrintSnapshot(Context& context, const Snapshot& snapshot, Json json) {
  Table table({"keyspace", "state of", "records", "size"});
  json["backup"] = snapshot.backup;
  json["time"] = snapshot.manifest.time();
  json["keyspaces"] = Json::array();
  for (const SavedKeyspace& keyspace : snapshot.manifest.keyspaces()) {
    uint64_t records = 0;
    uint64_t bytes = 0;
    for (const SavedFile& file : keyspace.files()) {
      records += file.records();
      bytes += file.bytes();
    }
    const std::string& time =
        HasSnapshots(keyspace) ? snapshot.manifest.time() : keyspace.scanned_from();
    table.Add({keyspace.name(), Printable(time) + (HasSnapshots(keyspace) ? "" : " or later"),
               fmt::to_string(records),
               context.format() == Format::kTable ? BytesText(bytes) : fmt::to_string(bytes)});
    json["keyspaces"].push_back({{"name", keyspace.name()},
                                 {"time", time},
                                 {"snapshot", HasSnapshots(keyspace)},
                                 {"records", records},
                                 {"bytes", bytes}});
  }
  context.Print(table, json);
}

}  // namespace quorate::kvctl
