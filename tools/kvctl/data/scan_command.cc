#include <utility>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/data/range_scanner.h"
#include "tools/kvctl/output/entry_printer.h"

namespace quorate::kvctl {
namespace {

absl::Status RunScan(Context& context, const ScanFlags& flags) {
  RangeScanner scanner(context, flags);
  RETURN_IF_ERROR(scanner.Open());
  EntryPrinter printer(context, flags.keys_only, flags.show_ttl);
  return scanner.Run(0, [&printer](const Entries& entries) {
    for (const client::ScanEntry& entry : entries) {
      printer.Print(entry);
    }
    return absl::OkStatus();
  });
}

absl::Status RunCount(Context& context, ScanFlags flags) {
  flags.keys_only = true;
  RangeScanner scanner(context, std::move(flags));
  uint64_t count = 0;
  RETURN_IF_ERROR(scanner.OpenForAllWrites());
  RETURN_IF_ERROR(scanner.Count(&count));
  if (context.json() || context.format() == Format::kCsv) {
    context.PrintRow({"count"}, {{"count", count}});
  } else {
    context.Write(fmt::format("{}\n", count));
  }
  return absl::OkStatus();
}

}  // namespace

void AddScanCommand(Command& root) {
  auto& flags = root.NewFlags<ScanFlags>();
  Command& scan = root.Add("scan", "Print keys and values in key order", RunScan, flags);
  AddRangeFlags(scan, flags);
  scan.Flag("--limit", &flags.limit, "print at most this many keys");
  scan.Flag("--keys-only", &flags.keys_only, "omit values");
  scan.Flag("--ttl", &flags.show_ttl, "also print the time left").NoEnvironment();
  scan.Flag("--routing-key", &flags.routing_key,
            "only the partition of this hash tag, including its other keys");
  scan.Flag("--receipt", &flags.receipt, "show how each page was served");
  scan.Flag("--reverse", &flags.reverse, "scan in descending order");
  scan.examples = {
      {"kvctl scan orders --prefix cart --limit 10", "the first ten keys, with their values"},
      {"kvctl scan events --reverse --limit 1", "the last key"},
      {"kvctl scan orders --routing-key anna --keys-only", "all keys in the partition of {anna}"},
      {"kvctl scan sessions --keys-only --ttl", "each key with the time that it has left"}};

  Command& count = root.Add("count", "Count keys by scanning them", RunCount, flags);
  AddRangeFlags(count, flags);
  count.Flag("--routing-key", &flags.routing_key,
             "only the partition of this hash tag, including its other keys");
  count.examples = {{"kvctl count orders --prefix cart", "print only the number"}};
}

}  // namespace quorate::kvctl
