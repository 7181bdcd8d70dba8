#include <string>
#include <utility>
#include <vector>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/data/key_flags.h"
#include "tools/kvctl/data/range_scanner.h"
#include "tools/kvctl/output/entry_printer.h"
#include "tools/kvctl/output/json.h"
#include "tools/kvctl/output/receipt_text.h"
#include "tools/kvctl/output/record.h"
#include "tools/kvctl/output/text_format.h"
#include "tools/kvctl/output/wait_notice.h"

namespace quorate::kvctl {
namespace {

// Adds those that are gone to *deleted.
absl::Status DeleteEntries(Context& context, const RangeScanner& scanner, Entries& entries,
                           uint64_t* deleted) {
  for (size_t next = 0; next < entries.size();) {
    client::BatchOperations operations;
    while (next < entries.size() && operations.all().size() < client::kBatchOperationsMax) {
      operations.Delete(std::move(entries[next++].key));
    }
    // With siblings, a delete at fewer owners would miss values that the scan has found.
    client::BatchResult result = scanner.keyspace().Batch(
        operations, {.timeout = context.options().timeout, .quorum = scanner.quorum()});
    for (const client::BatchOperationResult& each : result.operations) {
      *deleted += each.ok() ? 1 : 0;
    }
    if (*deleted > 0) {
      context.NoteApplied(
          fmt::format("{} keys are removed, and the same command removes the rest", *deleted));
    }
    RETURN_IF_ERROR(context.Check(result));
  }
  return absl::OkStatus();
}

absl::Status RunDeletePrefix(Context& context, const DataFlags& flags) {
  ScanFlags scan;
  scan.keyspace = flags.keyspace;
  scan.prefix = flags.prefix.value_or("");
  scan.keys_only = true;
  scan.quorum = flags.quorum;
  RangeScanner scanner(context, std::move(scan));
  RETURN_IF_ERROR(scanner.OpenForAllWrites());
  // An empty prefix usually comes from an unset shell variable.
  if (scanner.range().prefix.empty()) {
    return UsageError(
        "--prefix is empty, which matches all keys; to delete them, use kvctl keyspace drop");
  }
  uint64_t count = 0;
  RETURN_IF_ERROR(scanner.Count(&count));
  const bool deletes = count > 0 && !flags.dry_run;
  const std::string warning =
      fmt::format("This removes the {0} keys of {1} that begin with {2}.\nType {0}", count,
                  flags.keyspace, Printable(scanner.range().prefix));
  if (deletes && !flags.yes && !Confirm(warning, fmt::to_string(count))) {
    return UsageError(fmt::format(
        "not confirmed; none of the {} keys was removed (--yes skips the confirmation)", count));
  }
  uint64_t deleted = 0;
  WaitNotice notice(context);
  const auto remove = [&](Entries& entries) {
    notice.Report([&] { return fmt::format("{} of {} keys removed", deleted, count); });
    return DeleteEntries(context, scanner, entries, &deleted);
  };
  absl::Status status = deletes ? scanner.Run(0, remove) : absl::OkStatus();
  if (context.brief()) {
    context.Write(flags.dry_run ? fmt::format("would delete {}\n", Counted(count, "key"))
                                : fmt::format("deleted {}\n", Counted(deleted, "key")));
    return status;
  }
  context.PrintRow({"counted", "deleted"}, {{"counted", count}, {"deleted", deleted}});
  return status;
}

absl::Status RunDeleteMany(Context& context, const DataFlags& flags) {
  if (!flags.request_id.empty() || !flags.context.empty() || !flags.if_version.empty()) {
    return UsageError("--request-id, --replaces and --if-version work only with a single key");
  }
  ASSIGN_OR_RETURN(const auto keys, TypedKeys(context, flags));
  ASSIGN_OR_RETURN(const auto options, AsUsage(WriteOptionsFrom(context, flags)));
  ASSIGN_OR_RETURN(client::Client* const client, context.Connect());
  const client::Keyspace keyspace = client->keyspace(flags.keyspace);
  Table table({"key", "existed"});
  auto all = Json::array();
  const absl::Status status = ForEachKey<client::WriteResult>(
      context, keys,
      [&](const std::string& key, auto handler) {
        keyspace.DeleteAsync(key, options, std::move(handler));
      },
      [&](const std::string& key, const client::WriteResult& result) {
        table.Add({KeyCell(context, key), result.existed ? "yes" : "no"});
        auto& json = all.emplace_back();
        SetBytes(json, "key", key, context.base64());
        json["version"] = result.version.ToHex();
        json["existed"] = result.existed;
        if (flags.receipt) {
          PrintReceipt(result.receipt, result.attempts);
        }
      });
  if (!all.empty()) {
    context.Print(table, {{"results", std::move(all)}}, "results");
    // Only now, so that the error of each key has kept its own outcome.
    context.NoteApplied("the keys that are listed are deleted");
  }
  return KeepSession(context, flags, options.session, status);
}

absl::Status RunDelete(Context& context, const DataFlags& flags) {
  if (flags.dry_run && !flags.prefix) {
    return UsageError(
        "KVCTL_DRY_RUN is set, but only del --prefix has a dry run; nothing was deleted");
  }
  if (flags.prefix || !flags.more_keys.empty()) {
    return flags.prefix ? RunDeletePrefix(context, flags) : RunDeleteMany(context, flags);
  }
  return RunWrite(context, flags, [&](const KeyWrite& write) {
    const auto result = write.keyspace.Delete(write.key, write.options);
    return FinishWrite(context, result, {{"existed", result.existed}}, flags.receipt);
  });
}

}  // namespace

void AddDelCommand(Command& root) {
  auto& flags = root.NewFlags<DataFlags>();
  Command& del = root.Add("del", "Delete keys, by name or by prefix", RunDelete, flags);
  del.Argument("KEYSPACE", &flags.keyspace);
  del.Argument("KEY", &flags.key).Verbatim();
  AddConsistencyFlags(del, flags);
  AddWriteFlags(del, flags);
  del.Argument("[KEYS]", &flags.more_keys, "more keys").Verbatim().CompleteAs("KEY");
  del.Flag("--prefix TEXT", &flags.prefix, "delete all keys with this prefix, after confirmation")
      .NoEnvironment()
      .Excludes({"KEY", "--if-present", "--if-value", "--if-version", "--replaces", "--request-id",
                 "--session-file"});
  del.Flag("--yes", &flags.yes, "skip the confirmation").NoEnvironment().Needs("--prefix");
  del.Flag("--dry-run", &flags.dry_run, "only count the keys").Needs("--prefix");
  del.examples = {{"kvctl del orders 'cart{anna}'", "succeeds even if the key is missing"},
                  {"kvctl del orders a b c", "delete three keys, not atomically"},
                  {"kvctl del orders --prefix cart", "count the keys, and ask for confirmation"},
                  {"kvctl del locks report --if-value anna", "only if the value is still anna"}};
}

}  // namespace quorate::kvctl
