#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "tools/kvctl/admin/cluster_link.h"
#include "tools/kvctl/backup/snapshot_scan.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/data/range_scanner.h"
#include "tools/kvctl/output/json.h"
#include "tools/kvctl/output/record.h"

namespace quorate::kvctl {
namespace {

constexpr uint32_t kExportPageBytes = 2u << 20;

struct ExportFlags : ScanFlags {
  bool skips_snapshot = false;
};

absl::StatusOr<bool> TakesSnapshot(Context& context, const ExportFlags& flags,
                                   const RangeScanner& scanner) {
  if (flags.skips_snapshot || scanner.is_quorum() ||
      (context.options().typed_flags.contains("--read") && flags.read != "linearizable")) {
    return false;
  }
  // What a scan refuses, such as a Redis keyspace or a wrong range, is refused in the same words.
  client::ScanOptions probe{.timeout = context.options().timeout, .limit = 1, .keys_only = true};
  RETURN_IF_ERROR(SetRead(flags, &probe));
  RETURN_IF_ERROR(context.Check(scanner.keyspace().Scan(scanner.range(), probe)));
  return true;
}

absl::Status ScanPages(Context& context, RangeScanner* scanner, const TakePage& on_page) {
  ClusterLink link = LinkOf(context);
  RETURN_IF_ERROR(LearnClusterTime(context, &link));
  return scanner->Run(kExportPageBytes,
                      [&](Entries& entries) { return on_page(entries, link.WallNow()); });
}

absl::Status Export(Context& context, const ExportFlags& flags) {
  RangeScanner scanner(context, flags);
  RETURN_IF_ERROR(scanner.OpenForAllWrites());
  ASSIGN_OR_RETURN(const bool takes_snapshot, TakesSnapshot(context, flags, scanner));
  // Restored into a keyspace like this one, a key that is to stay would get the keyspace's ttl.
  const Ttl without_expiry = scanner.has_ttl() ? Ttl(client::kNeverExpires) : Ttl();
  const bool is_csv = flags.format == "csv";
  std::string_view head = is_csv ? kRecordCsvHead : "";
  std::string lines;
  uint64_t records = 0;
  const auto write = [&](Entries& entries, absl::Time ttls_from) -> absl::Status {
    lines += std::exchange(head, "");
    for (client::ScanEntry& entry : entries) {
      if (is_csv && !entry.siblings.empty()) {
        return CommandError(kExitRefused, "refused",
                            fmt::format("key {} has several values, which CSV cannot hold: "
                                        "leave out --format csv",
                                        Printable(entry.key)));
      }
      Record record{.key = std::move(entry.key),
                    .value = std::move(entry.value),
                    .siblings = std::move(entry.siblings),
                    .ttl = entry.ttl ? entry.ttl : without_expiry};
      if (record.ttl > client::kNeverExpires) {
        record.expires_at = ttls_from + absl::FromChrono(*record.ttl);
      }
      lines += is_csv ? RecordCsvLine(record) : RecordLine(record) + "\n";
      ++records;
    }
    // The last field waits for the next page. So an export that is killed ends within a record,
    // which import refuses.
    const size_t ready = records == 0 ? 0 : lines.rfind(',');
    context.Write(std::string_view(lines).substr(0, ready));
    std::fflush(stdout);
    lines.erase(0, ready);
    return absl::OkStatus();
  };
  absl::Status status = takes_snapshot ? ScanSnapshot(context, flags.keyspace, scanner.range(),
                                                      kExportPageBytes, write)
                                       : ScanPages(context, &scanner, write);
  context.Write(lines);
  if (status.ok() && std::fflush(stdout) == 0 && std::ferror(stdout) == 0) {
    if (!takes_snapshot) {
      context.Warn("this is not a snapshot: its pages are of different moments");
    }
    fmt::print(stderr, "{} records exported\n", records);
  }
  return status;
}

// An empty file is the export of an empty keyspace. So a file gets the start of a record, which
// import refuses, and which the first output overwrites. Returns its offset. A pipe, or a file that
// is open for appending, could not take it back.
std::optional<off_t> MarkUnfinished() {
  struct stat file{};
  const bool is_marked = std::fflush(stdout) == 0 && fstat(STDOUT_FILENO, &file) == 0 &&
                         S_ISREG(file.st_mode) && (fcntl(STDOUT_FILENO, F_GETFL) & O_APPEND) == 0 &&
                         lseek(STDOUT_FILENO, 0, SEEK_CUR) == file.st_size &&
                         pwrite(STDOUT_FILENO, "{", 1, file.st_size) == 1;
  return is_marked ? std::optional(file.st_size) : std::nullopt;
}

absl::Status RunExport(Context& context, const ExportFlags& flags) {
  const std::optional<off_t> mark = MarkUnfinished();
  absl::Status status = Export(context, flags);
  if (status.ok() && std::ferror(stdout) == 0 && mark == lseek(STDOUT_FILENO, 0, SEEK_CUR) &&
      ftruncate(STDOUT_FILENO, *mark) != 0) {
    status = CommandError(kExitRefused, "refused",
                          fmt::format("cannot empty the output file: {}", std::strerror(errno)));
  }
  if (!status.ok() && ReportOf(status).code != kExitUsage && isatty(STDOUT_FILENO) == 0) {
    context.Write(flags.format == "csv"
                      ? CsvLine({kFailedExportText})
                      : Json{{kFailedExportField, kFailedExportText}}.dump() + "\n");
  }
  return status;
}

}  // namespace

void AddExportCommand(Command& root) {
  auto& flags = root.NewFlags<ExportFlags>();
  Command& command = root.Add("export", "Export records as JSON lines or CSV", RunExport, flags);
  AddRangeFlags(command, flags);
  command.Flag("--format", &flags.format, "import reads both")
      .NoEnvironment()
      .OneOf({"jsonl", "csv"})
      .Default("jsonl");
  command
      .Flag("--no-snapshot", &flags.skips_snapshot,
            "needs only the right to read, but may cut a transaction")
      .NoEnvironment();
  command.examples = {
      {"kvctl export orders > orders.jsonl", "write a file for import"},
      {"kvctl export orders --format csv > orders.csv", "write one for spreadsheets too"}};
}

}  // namespace quorate::kvctl
