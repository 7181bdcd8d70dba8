#include <unistd.h>

#include <cstdio>
#include <string>
#include <utility>
#include <vector>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/data/key_flags.h"
#include "tools/kvctl/output/entry_printer.h"
#include "tools/kvctl/output/json.h"
#include "tools/kvctl/output/receipt_text.h"
#include "tools/kvctl/output/record.h"
#include "tools/kvctl/output/ttl_text.h"

namespace quorate::kvctl {
namespace {

// Siblings go to standard error, so that a script that expects one value gets one.
void PrintSiblings(Context& context, const client::GetResult& result) {
  fmt::print(stderr, "{} more, from concurrent writes:\n", result.siblings.size());
  for (const std::string& sibling : result.siblings) {
    const std::string text = Encode(sibling, context.options().encoding);
    fmt::print(stderr, "{}\n", isatty(STDERR_FILENO) != 0 ? WithoutControls(text) : text);
  }
  fmt::print(stderr, "put the merged value with --replaces {}\n", ToBase64(result.context));
}

absl::Status PrintValue(Context& context, const DataFlags& flags, const std::string& key,
                        const client::GetResult& result) {
  const Encoding encoding = context.options().encoding;
  if (context.json()) {
    const bool base64 = encoding == Encoding::kBase64;
    Json json;
    SetBytes(json, "key", key, base64);
    SetBytes(json, "value", result.value, base64);
    json["version"] = result.version.ToHex();
    if (flags.show_ttl) {
      json["ttl_ms"] = MillisecondsLeft(result.ttl);
    }
    if (!result.context.empty()) {
      json["siblings"] = SiblingsJson(result.siblings, base64);
      json["context"] = ToBase64(result.context);
    }
    if (flags.receipt) {
      json["receipt"] = ReceiptJson(result.receipt);
      json["attempts"] = result.attempts;
    }
    context.Print(Table({}), json);
    return absl::OkStatus();
  }
  if (context.format() == Format::kCsv) {
    std::vector<std::string> columns = {"key", "value", "version"};
    std::vector<std::string> row = {Encode(key, encoding), Encode(result.value, encoding),
                                    result.version.ToHex()};
    if (flags.show_ttl) {
      columns.emplace_back("ttl_ms");
      row.push_back(fmt::to_string(MillisecondsLeft(result.ttl)));
    }
    Table table(std::move(columns));
    table.Add(std::move(row));
    context.Print(table, {});
  } else {
    const std::string text =
        flags.show_ttl ? TimeLeftText(result.ttl) : Encode(result.value, encoding);
    context.format() == Format::kRaw ? context.WriteRaw(text) : context.Write(text + "\n");
  }
  if (!result.siblings.empty()) {
    PrintSiblings(context, result);
  }
  if (flags.receipt) {
    fmt::print(stderr, "version {}\n", result.version.ToHex());
    PrintReceipt(result.receipt, result.attempts);
  }
  return absl::OkStatus();
}

absl::Status GetMany(Context& context, const DataFlags& flags, const client::Keyspace& keyspace,
                     const std::vector<std::string>& keys, const client::ReadOptions& options) {
  EntryPrinter printer(context, /*keys_only=*/false, flags.show_ttl);
  return ForEachKey<client::GetResult>(
      context, keys,
      [&](const std::string& key, auto handler) {
        keyspace.GetAsync(key, options, std::move(handler));
      },
      [&](const std::string& key, client::GetResult& result) {
        client::ScanEntry entry;
        entry.key = key;
        entry.value = std::move(result.value);
        entry.version = result.version;
        entry.siblings = std::move(result.siblings);
        entry.ttl = result.ttl;
        printer.Print(entry);
        if (flags.receipt) {
          PrintReceipt(result.receipt, result.attempts);
        }
      });
}

absl::Status RunGet(Context& context, const DataFlags& flags) {
  ASSIGN_OR_RETURN(const auto keys, TypedKeys(context, flags));
  ASSIGN_OR_RETURN(const auto options, AsUsage(ReadOptionsFrom(context, flags)));
  ASSIGN_OR_RETURN(client::Client* const client,
                   context.Connect(keys.size() == 1 ? Use::kOneRead : Use::kRequests));
  const client::Keyspace keyspace = client->keyspace(flags.keyspace);
  if (keys.size() > 1) {
    const absl::Status status = GetMany(context, flags, keyspace, keys, options);
    return KeepSession(context, flags, options.session, status);
  }
  const auto result = keyspace.Get(keys[0], options);
  const absl::Status status = result.ok() ? PrintValue(context, flags, keys[0], result)
                                          : context.Check(result, flags.receipt);
  return KeepSession(context, flags, options.session, status);
}

}  // namespace

void AddGetCommand(Command& root) {
  auto& flags = root.NewFlags<DataFlags>();
  Command& get = root.Add("get", "Read one or more keys", RunGet, flags);
  get.Argument("KEYSPACE", &flags.keyspace);
  get.Argument("KEY", &flags.key).Verbatim();
  get.Flag("--ttl", &flags.show_ttl,
           "print the time left instead of the value; JSON and CSV have both")
      .NoEnvironment();
  AddReadFlags(get, flags);
  get.Flag("--receipt", &flags.receipt, "show how the request was served");
  AddConsistencyFlags(get, flags);
  get.Argument("[KEYS]", &flags.more_keys, "more keys").Verbatim().CompleteAs("KEY");
  get.examples = {
      {"kvctl get orders 'cart{anna}'", "print the value and a newline"},
      {"kvctl get orders a b c", "print a line per key; exit with 4 if any is missing"},
      {"kvctl get orders picture --output raw > cat.jpg", "print only the value's bytes"},
      {"kvctl get sessions anna --ttl", "print the time until it expires, or never"},
      {"kvctl get orders stock --read bounded --staleness-bound 500ms --receipt",
       "read from any replica that is at most 500ms behind, and show its lag"},
      {"kvctl get orders stock --session-file mine",
       "never read older data than this session has seen"}};
}

}  // namespace quorate::kvctl
