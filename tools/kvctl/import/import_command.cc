#include <algorithm>
#include <chrono>
#include <cstdio>
#include <deque>
#include <filesystem>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "tools/kvctl/admin/cluster_link.h"
#include "tools/kvctl/admin/replica_statuses.h"
#include "tools/kvctl/cli/byte_argument.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/import/import_checkpoint.h"
#include "tools/kvctl/import/import_input.h"
#include "tools/kvctl/import/importer.h"
#include "tools/kvctl/import/progress.h"
#include "tools/kvctl/import/put_batcher.h"
#include "tools/kvctl/import/sibling_put.h"
#include "tools/kvctl/output/json.h"
#include "tools/kvctl/output/text_format.h"

namespace quorate::kvctl {
namespace {

struct ImportFlags {
  std::string keyspace;
  std::string file;
  std::optional<uint32_t> inflight{};
  uint32_t batch = 0;  // 0: not given
  bool no_quotes = false;
  std::string format;
  std::string encoding;
  std::string key_column;
  std::string value_column;
  std::string delimiter;
  std::optional<bool> has_head{};
  bool skips_headers = false;
  std::string prefix;  // as typed
  bool if_absent = false;
  bool resume = false;
  bool freezes_ttls = false;
};

using SteadyClock = std::chrono::steady_clock;

constexpr uint32_t kRequestsInFlight = 128;
// Of batches together: enough to keep the disks busy, and half of what a client takes.
constexpr uint32_t kRecordsInFlightMax = 8192;
constexpr uint64_t kRecordsBetweenMarks = 64;
constexpr std::chrono::seconds kStallReportInterval{30};

double SecondsSince(SteadyClock::time_point begin) {
  return std::chrono::duration<double>(SteadyClock::now() - begin).count();
}

void PrintSummary(Context& context, const ImportCounts& counts, double seconds, bool if_absent) {
  const double rate = seconds > 0 ? static_cast<double>(counts.records) / seconds : 0;
  std::vector<std::string> columns = {"records", "bytes",  "seconds", "records_per_second",
                                      "unknown", "refused"};
  std::vector<RowField> fields = {
      {"records", counts.records},
      {"bytes", counts.bytes},
      {"seconds", seconds, "seconds", fmt::format("{:.1f}", seconds)},
      {"records_per_second", rate, "records_per_second", fmt::format("{:.0f}", rate)},
      {"unknown", counts.unknown},
      {"refused", counts.refused},
      {"expired", counts.expired}};
  if (if_absent) {
    columns.emplace_back("skipped");
    fields.push_back({"skipped", counts.skipped});
  }
  context.PrintRow(std::move(columns), fields);
}

void PrintNotes(const Context& context, const ImportInput& input) {
  for (const std::string& note : input.left_out()) {
    context.Notify("left-out", note);
  }
}

absl::Status InputError(Context& context, const absl::Status& status, const ImportCounts& counts) {
  client::Result result;
  result.outcome = client::Outcome::kNotDone;
  result.reason = client::Reason::kInvalidArgument;
  result.status = status;
  return WithNote(context.Check(result),
                  fmt::format("{} records were imported before it", counts.records));
}

bool IsNamedAsEnvFile(const std::string& path) {
  const std::string name = std::filesystem::path(path).filename();
  return name.ends_with(".env") || name.starts_with(".env.");
}

absl::StatusOr<InputFormat> FormOf(const ImportFlags& flags, const GlobalOptions& options) {
  const bool is_tab = flags.delimiter == "\\t" || flags.delimiter == "tab";
  if (!is_tab && flags.delimiter.size() > 1) {
    return absl::InvalidArgumentError("--delimiter: one character of ASCII, or tab");
  }
  const bool has_columns = !flags.key_column.empty() || !flags.value_column.empty();
  if (has_columns && (flags.format == "map" || flags.format == "etcd" || flags.format == "redis" ||
                      flags.format == "consul" || flags.format == "env")) {
    return absl::InvalidArgumentError(
        fmt::format("--format {} has no columns to name", flags.format));
  }
  InputFormat form{
      .format = flags.format == "jsonl" ? "json" : flags.format,
      .encoding = flags.encoding,
      .key_column = flags.key_column,
      .value_column = flags.value_column,
      .delimiter = is_tab ? "\t" : flags.delimiter,
      .has_head = flags.has_head,
      .no_quotes = flags.no_quotes,
      .skips_headers = flags.skips_headers,
      .cell_encoding = options.is_encoding_typed() ? options.encoding : Encoding::kText,
      .is_named_env = IsNamedAsEnvFile(flags.file) && !has_columns};
  RETURN_IF_ERROR(ReadNamedBytes("--prefix", flags.prefix, options.encoding, &form.prefix));
  return form;
}

// Reads all of a regular file, so that a mistake is found before anything is written. Returns the
// size of the largest value.
absl::StatusOr<size_t> CheckFile(const Context& context, const std::string& path,
                                 const InputFormat& form, size_t value_bytes_max) {
  ASSIGN_OR_RETURN(const auto file, FileSource::Open(path));
  ImportInput input(file.get(), form, value_bytes_max);
  const auto began = SteadyClock::now();
  Progress progress("checked");
  for (uint64_t records = 1;; ++records) {
    const auto record = input.Next();
    if (!record.ok() || !record->has_value()) {
      progress.Clear();
      if (!record.ok()) {
        PrintNotes(context, input);  // one of them may be the cause
      }
      return record.ok() ? absl::StatusOr<size_t>(input.value_bytes_most()) : record.status();
    }
    if (records % kRecordsBetweenMarks == 0) {
      progress.Update({.records = records,
                       .bytes = file->bytes_read(),
                       .bytes_total = file->size(),
                       .seconds = SecondsSince(began)});
    }
  }
}

// A user who sets --inflight wants to limit the load, so batching is then off by default.
uint32_t BatchOf(const ImportFlags& flags) {
  return flags.batch != 0 ? flags.batch : flags.inflight ? 1 : client::kBatchOperationsMax;
}

struct ImportTarget {
  bool keeps_siblings = false;
  size_t value_bytes_max = client::kValueBytesMax;
  std::string mark_path;              // empty: none is kept
  const ClusterLink* link = nullptr;  // it knows the cluster's time; null if ttls are frozen
};

// If the keyspace is unknown, the first put reports that.
ImportTarget TargetOf(const client::ClusterState& state, const ImportFlags& flags) {
  const client::KeyspaceInfo* const keyspace = FindKeyspace(state, flags.keyspace);
  if (keyspace == nullptr) {
    return {};
  }
  return {.keeps_siblings = keyspace->policy.conflict == client::Conflict::kSiblings,
          .value_bytes_max = keyspace->policy.value_bytes_max,
          .mark_path = CheckpointPath(state.cluster_id, keyspace->id, flags.file)};
}

class ImportRun {
 public:
  ImportRun(Context& context, client::Keyspace keyspace, const ImportFlags& flags,
            ImportTarget target, FileSource* file, const InputFormat& form)
      : context_(context),
        keyspace_(std::move(keyspace)),
        target_(std::move(target)),
        if_absent_(flags.if_absent),
        file_(file),
        input_(file, form, target_.value_bytes_max),
        batcher_(std::bind_front(&ImportRun::SendBatch, this), BatchOf(flags)),
        importer_(std::bind_front(&ImportRun::SendOne, this), OptionsFor(flags)) {}

  absl::Status Run(bool resumes);

 private:
  Importer::Options OptionsFor(const ImportFlags& flags);
  void SendBatch(const client::BatchOperations& operations,
                 client::Handler<client::BatchResult> handler) const {
    keyspace_.BatchAsync(operations, {.timeout = context_.options().timeout}, std::move(handler));
  }
  void SendOne(const Record& record, const client::WriteOptions& options,
               client::Handler<client::WriteResult> handler) const {
    target_.keeps_siblings
        ? PutWithSiblings(keyspace_, record, options, std::move(handler))
        : keyspace_.PutAsync(record.key, record.value, options, std::move(handler));
  }
  absl::Status SkipTo(const Checkpoint& mark);
  absl::Status PutAll();
  void ReportTtls(uint64_t expired);
  void Poll();
  void SaveProgress();

  Context& context_;
  const client::Keyspace keyspace_;
  const ImportTarget target_;
  const bool if_absent_;
  FileSource* const file_;
  const SteadyClock::time_point began_ = SteadyClock::now();
  ImportInput input_;
  Progress progress_;
  PutBatcher batcher_;
  Importer importer_;
  uint64_t puts_ = 0;
  uint64_t siblings_dropped_ = 0;
  uint64_t undated_ = 0;  // they have a ttl, but do not say when it ends
  Checkpoint put_mark_;   // of the records that were put
  std::deque<std::pair<uint64_t, Checkpoint>> marks_;  // by the number of puts that each needs
  Checkpoint saved_;
  SteadyClock::time_point saved_at_ = began_;
  SteadyClock::time_point quiet_until_ = began_;
  size_t bytes_passed_over_ = 0;
};

Importer::Options ImportRun::OptionsFor(const ImportFlags& flags) {
  const auto stalled = [this](const std::string& why) {
    // Under a quota there is a standstill between any two records.
    if (SteadyClock::now() < quiet_until_) {
      return;
    }
    quiet_until_ = SteadyClock::now() + kStallReportInterval;
    progress_.Clear();
    SaveProgress();
    fmt::print(stderr, "{}\ntried again, for {} minutes at most without any record done\n", why,
               Importer::kStallTimeMax.count());
  };
  const auto gather = [this](const Record& record, const client::WriteOptions& options,
                             client::Handler<client::WriteResult> handler) {
    record.value.size() >= PutBatcher::kBytesMax
        ? SendOne(record, options, std::move(handler))
        : batcher_.Put(record, std::move(handler), options.condition);
  };
  const uint32_t requests = flags.inflight.value_or(kRequestsInFlight);
  const uint32_t batch = target_.keeps_siblings ? 1 : BatchOf(flags);
  return {.timeout = context_.options().timeout,
          .inflight = std::max(requests, std::min(requests * batch, kRecordsInFlightMax)),
          .if_absent = flags.if_absent,
          .cluster_time =
              target_.link == nullptr ? std::nullopt : std::optional(target_.link->WallNow()),
          .stalled = stalled,
          .gather = batch > 1 ? gather : Importer::PutAsync(),
          .flush = [this] { batcher_.Flush(); }};
}

absl::Status ImportRun::Run(bool resumes) {
  const std::optional<Checkpoint> earlier = LoadCheckpoint(target_.mark_path);
  if (earlier && resumes) {
    if (const absl::Status status = SkipTo(*earlier); !status.ok()) {
      return InputError(context_, status, {});
    }
  }
  if (earlier) {
    context_.Remark(
        fmt::format("an earlier run was interrupted after {} records; {}", earlier->records,
                    resumes ? "resuming there" : "without --resume all are written again"));
  }
  if (earlier && !resumes) {
    std::remove(target_.mark_path.c_str());
  }
  const absl::Status input_status = PutAll();
  importer_.WaitForAll();
  progress_.Clear();
  const ImportCounts counts = importer_.counts();
  PrintSummary(context_, counts, SecondsSince(began_), if_absent_);
  std::fflush(stdout);
  PrintNotes(context_, input_);
  ReportTtls(counts.expired);
  if (put_mark_.records == 0 && input_status.ok() && importer_.failure().ok()) {
    context_.Notify("left-out",
                    "the input has no records; a killed export into a pipe may have none either");
  }
  if (siblings_dropped_ > 0) {
    context_.Notify("left-out",
                    fmt::format("{} left out: the keyspace keeps only the latest value of a key, "
                                "unless it is created with --conflict siblings",
                                Counted(siblings_dropped_, "sibling")));
  }
  const client::WriteResult failure = importer_.failure();
  if (failure.ok() && input_status.ok()) {
    std::remove(target_.mark_path.c_str());
    return absl::OkStatus();
  }
  marks_.emplace_back(puts_, put_mark_);
  SaveProgress();
  if (!failure.ok() && counts.records + counts.unknown > 0) {
    context_.NoteApplied(fmt::format("{} imported so far", Counted(counts.records, "record")));
  }
  const absl::Status error =
      failure.ok() ? InputError(context_, input_status, counts) : context_.Check(failure);
  return saved_.records == 0
             ? error
             : WithNote(error,
                        fmt::format("with --resume it continues after record {}", saved_.records));
}

void ImportRun::ReportTtls(uint64_t expired) {
  if (expired > 0) {
    context_.Notify("left-out", fmt::format("{} left out as expired; --freeze-ttls imports all",
                                            Counted(expired, "record")));
  }
  if (undated_ > 0) {
    context_.Remark(fmt::format("The ttls of {} count from now, since the input has no expires_at.",
                                Counted(undated_, "record")));
  }
}

absl::Status ImportRun::SkipTo(const Checkpoint& mark) {
  if (mark.if_absent && !if_absent_) {
    return absl::InvalidArgumentError(
        "--resume: the earlier run used --if-absent; repeat that flag, or leave out --resume to "
        "overwrite existing keys");
  }
  Checkpoint read{.if_absent = mark.if_absent};
  while (read.records < mark.records) {
    ASSIGN_OR_RETURN(const auto record, input_.Next());
    if (!record.has_value()) {
      break;
    }
    read.Add(*record);
  }
  if (read != mark) {
    return absl::InvalidArgumentError(
        fmt::format("--resume: the first {} records are not those that the earlier run imported; "
                    "without it all are written",
                    mark.records));
  }
  saved_ = put_mark_ = mark;
  bytes_passed_over_ = file_->bytes_read();
  return absl::OkStatus();
}

absl::Status ImportRun::PutAll() {
  // Do not hold records back while a slow pipe blocks.
  file_->WhileWaiting([this] {
    batcher_.Flush();
    importer_.SendDelayed();
    Poll();
  });
  while (true) {
    auto record = input_.Next();
    if (!record.ok() || !record->has_value()) {
      return record.status();
    }
    Checkpoint with_it = put_mark_;
    with_it.Add(**record);
    if (!target_.keeps_siblings) {
      siblings_dropped_ += std::exchange((*record)->siblings, {}).size();
    }
    const bool counts_ttl = target_.link != nullptr && (*record)->ttl > client::kNeverExpires;
    undated_ += counts_ttl && !(*record)->expires_at ? 1 : 0;
    if (!importer_.Put(**std::move(record), input_.line())) {
      return absl::OkStatus();
    }
    ++puts_;
    put_mark_ = with_it;
    if (put_mark_.records % kRecordsBetweenMarks == 0) {
      Poll();
    }
  }
}

void ImportRun::Poll() {
  if (marks_.empty() || marks_.back().first != puts_) {
    marks_.emplace_back(puts_, put_mark_);
  }
  if (SteadyClock::now() - saved_at_ >= std::chrono::seconds(1)) {
    SaveProgress();
  }
  const ImportCounts counts = importer_.counts();
  progress_.Update({.records = counts.records + counts.skipped,
                    .bytes = file_->bytes_read() - bytes_passed_over_,
                    .bytes_total = file_->size() - std::min(file_->size(), bytes_passed_over_),
                    .seconds = SecondsSince(began_)});
}

// The import continues even if its checkpoint cannot be saved.
void ImportRun::SaveProgress() {
  Checkpoint mark = saved_;
  for (const uint64_t done = importer_.done_in_order();
       !marks_.empty() && marks_.front().first <= done; marks_.pop_front()) {
    mark = marks_.front().second;
  }
  mark.if_absent = if_absent_;
  if (mark.records != saved_.records && SaveCheckpoint(target_.mark_path, mark).ok()) {
    saved_ = mark;
  }
  saved_at_ = SteadyClock::now();
}

absl::Status RunImport(Context& context, const ImportFlags& flags) {
  ASSIGN_OR_RETURN(const InputFormat form, FormOf(flags, context.options()));
  ASSIGN_OR_RETURN(const auto file, AsUsage(FileSource::Open(flags.file)));
  auto largest =
      file->size() > 0 ? CheckFile(context, flags.file, form, client::kValueBytesMax) : 0;
  if (!largest.ok()) {
    return InputError(context, largest.status(), {});
  }
  ASSIGN_OR_RETURN(client::Client* const client, context.Connect(Use::kOwnWaits));
  // Without the keyspace's policy, the import would drop siblings and ignore --resume.
  const auto state = client->GetClusterState(context.admin_options());
  ClusterLink link = LinkOf(context);
  if (const absl::Status status =
          state.ok() ? LearnClusterTime(context, &link) : context.Check(state);
      !status.ok()) {
    PrintSummary(context, {}, /*seconds=*/0, flags.if_absent);
    return status;
  }
  ImportTarget target = TargetOf(state.state, flags);
  target.link = flags.freezes_ttls ? nullptr : &link;
  // Once more, to name the record.
  if (*largest > target.value_bytes_max) {
    largest = CheckFile(context, flags.file, form, target.value_bytes_max);
  }
  if (!largest.ok()) {
    return InputError(context, largest.status(), {});
  }
  return ImportRun(context, client->keyspace(flags.keyspace), flags, std::move(target), file.get(),
                   form)
      .Run(flags.resume);
}

void AddFormatFlags(Command& command, ImportFlags& flags) {
  // These describe one file, so the environment must not set them.
  const auto add = [&](const char* name, Option::Target target, const char* help) -> Option& {
    return command.Flag(name, std::move(target), help).NoEnvironment();
  };
  add("--format FORM", &flags.format,
      "json, jsonl, map, csv, tsv, env, cqlsh, consul, etcd or redis; default: detected")
      .OneOf({"json", "jsonl", "map", "csv", "tsv", "env", "cqlsh", "consul", "etcd", "redis"});
  add("--key-column COLUMN", &flags.key_column,
      "a name, a number from 1, or a JSON path such as a.b");
  add("--value-column COLUMN", &flags.value_column,
      "likewise; default: 'value', the other of two columns, or the row as JSON");
  add("--delimiter CHAR", &flags.delimiter, "the cell separator; default: detected");
  add("--encoding NAME", &flags.encoding,
      "such as windows-1252, or binary; default: from the BOM, or UTF-8");
  add("--header,!--no-header", &flags.has_head, "whether the first row names the columns");
  add("--no-quotes", &flags.no_quotes, "treat quotes as ordinary characters");
  add("--skip-headers", &flags.skips_headers, "skip rows that repeat the header");
}

}  // namespace

void AddImportCommand(Command& root) {
  auto& flags = root.NewFlags<ImportFlags>();
  Command& command =
      root.Add("import", "Import JSON, CSV, .env or another store's dump", RunImport, flags);
  command.Argument("KEYSPACE", &flags.keyspace);
  command.Argument("FILE", &flags.file, "may be compressed; - for standard input");
  command.Flag("--inflight", &flags.inflight, "concurrent requests").Range(1, 65536).Default("128");
  command.Flag("--batch", &flags.batch, "records per request; default: 1024, or 1 with --inflight")
      .Range(1, 1024);
  AddFormatFlags(command, flags);
  command.Flag("--prefix TEXT", &flags.prefix, "prepend this to every key").NoEnvironment();
  command.Flag("--if-absent", &flags.if_absent, "do not overwrite existing keys").NoEnvironment();
  command
      .Flag("--freeze-ttls", &flags.freezes_ttls,
            "give records the time that they had left, even if it has passed since")
      .NoEnvironment();
  command.Flag("--resume", &flags.resume, "continue an interrupted import of this file");
  command.examples = {
      {"kvctl import orders orders.jsonl", "check the whole file, then write it"},
      {"kvctl import users users.csv.gz --key-column id", "store each row as a JSON object"},
      {"kvctl import config settings.json --format map", "store each member of one object"},
      {"etcdctl get '' --prefix -w json | kvctl import config -", "copy everything from etcd"},
      {"kvctl import orders orders.jsonl --resume", "continue an interrupted import"}};
}

}  // namespace quorate::kvctl
