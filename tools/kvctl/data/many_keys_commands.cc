// get and del of several keys: each is an operation of its own.
#include <algorithm>
#include <cstdio>
#include <string>
#include <utility>
#include <vector>

#include "fmt/format.h"
#include "nlohmann/json.hpp"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/cli/fan_out.h"
#include "tools/kvctl/data/key_flags.h"
#include "tools/kvctl/output/entry_printer.h"
#include "tools/kvctl/output/receipt_text.h"
#include "tools/kvctl/output/record.h"

namespace quorate::kvctl {
namespace {

constexpr size_t kKeysAtOnce = 64;

// Empty: one cannot be read, which was reported.
std::vector<std::string> TypedKeys(Context& context, std::string_view command,
                                   const DataFlags& flags) {
  bool failed = false;
  std::vector<std::string> keys = {ReadBytes(context, command, "KEY", flags.key, &failed)};
  for (size_t i = 0; i < flags.more_keys.size() && !failed; ++i) {
    keys.push_back(ReadBytes(context, command, "KEY", flags.more_keys[i], &failed));
  }
  return failed ? std::vector<std::string>() : keys;
}

// Calls ask(key, handler) for each, and done(key, result) in their order for those that are done.
// Others are reported; behind a failure that is not for what the key holds no more are begun.
// Returns the exit code: unknown before any such failure, and that before absent and false.
template <class R, class Ask, class Done>
int ForEachKey(Context& context, std::string_view command, const std::vector<std::string>& keys,
               Ask ask, Done done) {
  int worst = kExitDone;
  bool stops = false;
  size_t begun = 0;
  while (begun < keys.size() && !stops) {
    const size_t first = std::exchange(begun, std::min(begun + kKeysAtOnce, keys.size()));
    auto results = AskAll<R>(
        begun - first, [&](size_t i, auto handler) { ask(keys[first + i], std::move(handler)); });
    for (size_t i = 0; i < results.size(); ++i) {
      R& result = results[i];
      if (result.ok()) {
        done(keys[first + i], result);
        continue;
      }
      if (result.reason == client::Reason::kKeyspaceNotFound) {
        return context.Fail(command, result, /*receipt=*/false);
      }
      result.status =
          absl::Status(result.status.code(), fmt::format("key {}: {}", Printable(keys[first + i]),
                                                         std::string(result.status.message())));
      std::fflush(stdout);
      const int code = context.Fail(command, result, /*receipt=*/false);
      const bool is_of_key = code == kExitNotFound || code == kExitConditionFalse;
      worst = worst == kExitDone || code == kExitUnknown || (!is_of_key && !stops) ? code : worst;
      stops = stops || !is_of_key;
    }
  }
  if (begun < keys.size()) {
    context.Notify(command, "not-tried",
                   fmt::format("the last {} keys were not tried", keys.size() - begun));
  }
  return worst;
}

}  // namespace

int RunGetMany(Context& context, const DataFlags& flags) {
  const std::vector<std::string> keys = TypedKeys(context, "get", flags);
  if (keys.empty()) {
    return kExitUsage;
  }
  const auto options = ReadOptionsFrom(context, flags);
  if (!options.ok()) {
    return context.FailUsage("get", std::string(options.status().message()));
  }
  client::Client* client = context.Connect("get");
  if (client == nullptr) {
    return kExitUsage;
  }
  const client::Keyspace keyspace = client->UncheckedKeyspace(flags.keyspace);
  EntryPrinter printer(context, /*keys_only=*/false, flags.show_ttl);
  const int code = ForEachKey<client::GetResult>(
      context, "get", keys,
      [&](const std::string& key, auto handler) {
        keyspace.GetAsync(key, *options, std::move(handler));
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
  return KeepSession(context, "get", flags, options->session, code);
}

int RunDeleteMany(Context& context, const DataFlags& flags) {
  if (!flags.request_id.empty() || !flags.context.empty() || !flags.if_version.empty()) {
    return context.FailUsage("del", "--request-id, --replaces and --if-version are of one key");
  }
  const std::vector<std::string> keys = TypedKeys(context, "del", flags);
  if (keys.empty()) {
    return kExitUsage;
  }
  const auto options = WriteOptionsFrom(context, flags);
  if (!options.ok()) {
    return context.FailUsage("del", std::string(options.status().message()));
  }
  client::Client* client = context.Connect("del");
  if (client == nullptr) {
    return kExitUsage;
  }
  const client::Keyspace keyspace = client->UncheckedKeyspace(flags.keyspace);
  Table table({"key", "existed"});
  auto all = nlohmann::ordered_json::array();
  const int code = ForEachKey<client::WriteResult>(
      context, "del", keys,
      [&](const std::string& key, auto handler) {
        keyspace.DeleteAsync(key, *options, std::move(handler));
      },
      [&](const std::string& key, const client::WriteResult& result) {
        table.Add({KeyCell(context, key), result.existed ? "yes" : "no"});
        auto& json = all.emplace_back();
        SetBytes(json, "key", key, context.options().encoding == Encoding::kBase64);
        json["version"] = result.version.ToHex();
        json["existed"] = result.existed;
        if (flags.receipt) {
          PrintReceipt(result.receipt, result.attempts);
        }
      });
  if (!all.empty()) {
    context.Print(table, {{"results", std::move(all)}}, "results");
  }
  return KeepSession(context, "del", flags, options->session, code);
}

}  // namespace quorate::kvctl
