// scan, count, export, del --prefix: what goes through a range of keys page by page.
#include <unistd.h>

#include <cstdio>
#include <functional>
#include <iostream>
#include <string>
#include <utility>
#include <vector>

#include "fmt/format.h"
#include "nlohmann/json.hpp"
#include "tools/kvctl/admin/replica_statuses.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/data/key_flags.h"
#include "tools/kvctl/output/entry_printer.h"
#include "tools/kvctl/output/receipt_text.h"
#include "tools/kvctl/output/record.h"
#include "tools/kvctl/output/text_format.h"
#include "tools/kvctl/output/wait_notice.h"

namespace quorate::kvctl {
namespace {

using Json = nlohmann::ordered_json;
using Entries = std::vector<client::ScanEntry>;

constexpr uint32_t kExportPageBytes = 2u << 20;

// Functions that return an exit code have reported what is not kExitDone.
class RangeWalk {
 public:
  RangeWalk(Context& context, std::string command, ScanFlags flags)
      : context_(context), command_(std::move(command)), flags_(std::move(flags)) {}

  // `newest`: unless a mode was named it sees all that was acknowledged, whatever the keyspace's
  // readers put up with.
  int Open(bool newest);
  // All pages, up to the limit of entries, until `on_page` fails. May be repeated.
  int Run(uint32_t page_bytes, const std::function<int(Entries&)>& on_page);
  int Count(uint64_t* count);

  [[nodiscard]] const client::ScanRange& range() const { return range_; }
  // Whether the keyspace has one; known where it was opened for the newest.
  [[nodiscard]] bool has_ttl() const { return has_ttl_; }
  [[nodiscard]] client::Keyspace keyspace() const {
    return client_->UncheckedKeyspace(flags_.keyspace);
  }

 private:
  Context& context_;
  const std::string command_;
  ScanFlags flags_;
  client::Client* client_ = nullptr;
  client::ScanRange range_;
  client::ScanOptions options_;
  bool has_ttl_ = false;
};

int RangeWalk::Open(bool newest) {
  bool failed = false;
  range_.prefix = ReadBytes(context_, command_, "--prefix", flags_.prefix, &failed);
  range_.begin = ReadBytes(context_, command_, "--begin", flags_.begin, &failed);
  range_.end = ReadBytes(context_, command_, "--end", flags_.end, &failed);
  range_.routing_key = ReadBytes(context_, command_, "--routing-key", flags_.routing_key, &failed);
  client_ = failed ? nullptr : context_.Connect(command_);
  if (client_ == nullptr) {
    return kExitUsage;
  }
  if (newest) {
    const auto state = client_->GetClusterState(context_.admin_options());
    if (!state.ok()) {
      return context_.Fail(command_, state);
    }
    // One that is not known here yet may have leaders.
    const client::KeyspaceInfo* const known = FindKeyspace(state.state, flags_.keyspace);
    has_ttl_ = known != nullptr && known->policy.ttl > client::kNeverExpires;
    if (flags_.read.empty() &&
        (known == nullptr || known->policy.replication != client::Replication::kQuorum)) {
      flags_.read = "linearizable";
    }
  }
  options_.timeout = context_.options().timeout;
  options_.keys_only = flags_.keys_only;
  options_.reverse = flags_.reverse;
  const absl::Status status = SetRead(flags_, &options_);
  return status.ok() ? kExitDone : context_.FailUsage(command_, std::string(status.message()));
}

int RangeWalk::Run(uint32_t page_bytes, const std::function<int(Entries&)>& on_page) {
  client::ScanOptions options = options_;
  options.page_bytes = page_bytes;
  options.limit = flags_.limit;
  do {
    client::ScanPage page = keyspace().Scan(range_, options);
    if (!page.ok()) {
      std::fflush(stdout);
      return context_.Fail(command_, page);
    }
    if (const int code = on_page(page.entries); code != kExitDone) {
      return code;
    }
    if (flags_.receipt && context_.json()) {
      const Json json = {{"receipt", ReceiptJson(page.receipt)}, {"attempts", page.attempts}};
      fmt::print(stderr, "{}\n", json.dump());
    } else if (flags_.receipt) {
      PrintReceipt(page.receipt, page.attempts);
    }
    if (flags_.limit > 0 && page.entries.size() >= options.limit) {
      break;
    }
    options.limit -= flags_.limit > 0 ? page.entries.size() : 0;
    options.page_token = std::move(page.next_page_token);
  } while (!options.page_token.empty() && std::ferror(stdout) == 0);
  return kExitDone;
}

int RangeWalk::Count(uint64_t* count) {
  WaitNotice notice(context_, command_);
  return Run(0, [&](const Entries& entries) {
    *count += entries.size();
    notice.Tell([count] { return fmt::format("{} keys counted so far", *count); });
    return kExitDone;
  });
}

bool IsCountConfirmed(const DataFlags& flags, const std::string& prefix, uint64_t count) {
  if (isatty(STDIN_FILENO) == 0) {
    return false;
  }
  fmt::print(stderr,
             "This removes the {0} keys of {1} that begin with {2}.\nType {0} to go on: ", count,
             flags.keyspace, Printable(prefix));
  std::string typed;
  std::getline(std::cin, typed);
  return typed == fmt::to_string(count);
}

// Adds those that are gone to *deleted.
int DeleteEntries(Context& context, const client::Keyspace& keyspace, Entries& entries,
                  uint64_t* deleted) {
  for (size_t next = 0; next < entries.size();) {
    client::BatchOperations operations;
    while (next < entries.size() && operations.all().size() < client::kBatchOperationsMax) {
      operations.Delete(std::move(entries[next++].key));
    }
    client::BatchResult result = keyspace.Batch(operations, {.timeout = context.options().timeout});
    for (const client::BatchOperationResult& each : result.operations) {
      *deleted += each.ok() ? 1 : 0;
    }
    if (!result.ok()) {
      result.status = absl::Status(
          result.status.code(),
          fmt::format("{}; {} keys are removed, and the same command goes on with the rest",
                      std::string(result.status.message()), *deleted));
      return context.Fail("del", result);
    }
  }
  return kExitDone;
}

int Export(Context& context, const ScanFlags& flags) {
  RangeWalk walk(context, "export", flags);
  if (const int code = walk.Open(/*newest=*/true); code != kExitDone) {
    return code;
  }
  // Restored into a keyspace like this one, a key that is to stay would get the keyspace's ttl.
  const Ttl without_expiry = walk.has_ttl() ? Ttl(client::kNeverExpires) : Ttl();
  const bool is_csv = flags.format == "csv";
  std::string_view head = is_csv ? kRecordCsvHead : "";
  std::string lines;
  uint64_t records = 0;
  const int code = walk.Run(kExportPageBytes, [&](Entries& entries) -> int {
    lines += std::exchange(head, "");
    for (client::ScanEntry& entry : entries) {
      if (is_csv && !entry.siblings.empty()) {
        return context.FailAs("export", kExitRefused, "refused",
                              fmt::format("key {} has several values, for which CSV has no place: "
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
    return kExitDone;
  });
  context.Write(lines);
  if (code == kExitDone && std::fflush(stdout) == 0 && std::ferror(stdout) == 0) {
    fmt::print(stderr, "{} records exported\n", records);
  }
  return code;
}

}  // namespace

int RunScan(Context& context, const ScanFlags& flags) {
  RangeWalk walk(context, "scan", flags);
  if (const int code = walk.Open(/*newest=*/false); code != kExitDone) {
    return code;
  }
  EntryPrinter printer(context, flags.keys_only, flags.show_ttl);
  return walk.Run(0, [&printer](const Entries& entries) {
    for (const client::ScanEntry& entry : entries) {
      printer.Print(entry);
    }
    return kExitDone;
  });
}

int RunCount(Context& context, ScanFlags flags) {
  flags.keys_only = true;
  RangeWalk walk(context, "count", std::move(flags));
  uint64_t count = 0;
  int code = walk.Open(/*newest=*/false);
  code = code == kExitDone ? walk.Count(&count) : code;
  if (code != kExitDone) {
    return code;
  }
  Table table({"count"});
  table.Add({fmt::to_string(count)});
  if (context.json() || context.format() == Format::kCsv) {
    context.Print(table, {{"count", count}});
  } else {
    context.Write(table.Tabbed(/*head=*/false));
  }
  return kExitDone;
}

int RunExport(Context& context, const ScanFlags& flags) {
  const int code = Export(context, flags);
  if (code != kExitDone && code != kExitUsage && isatty(STDOUT_FILENO) == 0) {
    context.Write(flags.format == "csv"
                      ? CsvLine({kFailedExportText})
                      : Json{{kFailedExportField, kFailedExportText}}.dump() + "\n");
  }
  return code;
}

int RunDeletePrefix(Context& context, const DataFlags& flags) {
  ScanFlags scan;
  scan.keyspace = flags.keyspace;
  scan.prefix = flags.prefix.value_or("");
  scan.keys_only = true;
  RangeWalk walk(context, "del", std::move(scan));
  if (const int code = walk.Open(/*newest=*/true); code != kExitDone) {
    return code;
  }
  // As a variable of a script that was not set makes it.
  if (walk.range().prefix.empty()) {
    return context.FailUsage(
        "del", "--prefix is empty, which would be all keys; kvctl keyspace drop removes those");
  }
  uint64_t count = 0;
  if (const int code = walk.Count(&count); code != kExitDone) {
    return code;
  }
  const bool deletes = count > 0 && !flags.dry_run;
  if (deletes && !flags.yes && !IsCountConfirmed(flags, walk.range().prefix, count)) {
    return context.FailUsage(
        "del", fmt::format("not confirmed; none of the {} keys was removed (--yes goes on without "
                           "asking)",
                           count));
  }
  uint64_t deleted = 0;
  WaitNotice notice(context, "del");
  const auto remove = [&](Entries& entries) {
    notice.Tell([&] { return fmt::format("{} of {} keys removed", deleted, count); });
    return DeleteEntries(context, walk.keyspace(), entries, &deleted);
  };
  const int code = deletes ? walk.Run(0, remove) : kExitDone;
  if (context.brief()) {
    context.Write(flags.dry_run ? fmt::format("would delete {}\n", Counted(count, "key"))
                                : fmt::format("deleted {}\n", Counted(deleted, "key")));
    return code;
  }
  Table table({"counted", "deleted"});
  table.Add({fmt::to_string(count), fmt::to_string(deleted)});
  context.Print(table, {{"counted", count}, {"deleted", deleted}});
  return code;
}

}  // namespace quorate::kvctl
