#include <unistd.h>

#include <cstdio>
#include <string>
#include <string_view>
#include <utility>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/data/range_scanner.h"
#include "tools/kvctl/output/json.h"
#include "tools/kvctl/output/record.h"

namespace quorate::kvctl {
namespace {

constexpr uint32_t kExportPageBytes = 2u << 20;

absl::Status Export(Context& context, const ScanFlags& flags) {
  RangeScanner scanner(context, flags);
  RETURN_IF_ERROR(scanner.Open(/*newest=*/true));
  // Restored into a keyspace like this one, a key that is to stay would get the keyspace's ttl.
  const Ttl without_expiry = scanner.has_ttl() ? Ttl(client::kNeverExpires) : Ttl();
  const bool is_csv = flags.format == "csv";
  std::string_view head = is_csv ? kRecordCsvHead : "";
  std::string lines;
  uint64_t records = 0;
  absl::Status status = scanner.Run(kExportPageBytes, [&](Entries& entries) -> absl::Status {
    lines += std::exchange(head, "");
    for (client::ScanEntry& entry : entries) {
      if (is_csv && !entry.siblings.empty()) {
        return CommandError(kExitRefused, "refused",
                            fmt::format("key {} has several values, which CSV cannot hold: "
                                        "leave out --format csv",
                                        Printable(entry.key)));
      }
      const Record record{.key = std::move(entry.key),
                          .value = std::move(entry.value),
                          .siblings = std::move(entry.siblings),
                          .ttl = entry.ttl ? entry.ttl : without_expiry};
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
  });
  context.Write(lines);
  if (status.ok() && std::fflush(stdout) == 0 && std::ferror(stdout) == 0) {
    context.Warn("this is not a snapshot; `kvctl backup create` saves one moment");
    fmt::print(stderr, "{} records exported\n", records);
  }
  return status;
}

absl::Status RunExport(Context& context, const ScanFlags& flags) {
  absl::Status status = Export(context, flags);
  if (!status.ok() && ReportOf(status).code != kExitUsage && isatty(STDOUT_FILENO) == 0) {
    context.Write(flags.format == "csv"
                      ? CsvLine({kFailedExportText})
                      : Json{{kFailedExportField, kFailedExportText}}.dump() + "\n");
  }
  return status;
}

}  // namespace

void AddExportCommand(Command& root) {
  auto& flags = root.NewFlags<ScanFlags>();
  Command& command =
      root.Add("export", "Export records as JSON lines or CSV; not a snapshot: see backup",
               RunExport, flags);
  AddRangeFlags(command, flags);
  command.Flag("--format", &flags.format, "import reads both")
      .NoEnvironment()
      .OneOf({"jsonl", "csv"})
      .Default("jsonl");
  command.examples = {
      {"kvctl export orders > orders.jsonl", "write a file for import"},
      {"kvctl export orders --format csv > orders.csv", "write one for spreadsheets too"}};
}

}  // namespace quorate::kvctl
