// put, get, incr, del and touch of one key.
#include <cstdio>
#include <string>
#include <utility>

#include "fmt/format.h"
#include "nlohmann/json.hpp"
#include "tools/kvctl/cli/commands.h"
#include "tools/kvctl/data/key_flags.h"
#include "tools/kvctl/data/session_file.h"
#include "tools/kvctl/output/entry_printer.h"
#include "tools/kvctl/output/receipt_text.h"
#include "tools/kvctl/output/record.h"
#include "tools/kvctl/output/ttl_text.h"

namespace quorate::kvctl {
namespace {

using Json = nlohmann::ordered_json;

// `columns`: what the command tells besides the version, as names with values.
int FinishWrite(Context& context, std::string_view command, const client::WriteResult& result,
                const std::vector<std::pair<std::string, Json>>& columns, bool receipt) {
  if (!result.ok()) {
    return context.Fail(command, result, receipt);
  }
  Json json = {{"version", result.version.ToHex()}};
  std::vector<std::string> head = {"version"};
  std::vector<std::string> row = {result.version.ToHex()};
  for (const auto& [name, value] : columns) {
    json[name] = value;
    head.push_back(name);
    row.push_back(value.is_boolean() ? (value.get<bool>() ? "yes" : "no") : value.dump());
  }
  Table table(std::move(head));
  table.Add(std::move(row));
  if (receipt && context.json()) {
    json["receipt"] = ReceiptJson(result.receipt);
    json["attempts"] = result.attempts;
  } else if (receipt) {
    PrintReceipt(result.receipt, result.attempts);
  }
  if (context.brief()) {
    context.Write(command != "del" ? "OK\n"
                  : result.existed ? "deleted\n"
                                   : "there was no such key\n");
  } else {
    context.Print(table, json);
  }
  return kExitDone;
}

// The first value is what a program wants that knows of no others.
void PrintSiblings(Context& context, const client::GetResult& result) {
  fmt::print(stderr, "{} more, of writes that did not know of this one:\n", result.siblings.size());
  for (const std::string& sibling : result.siblings) {
    fmt::print(stderr, "{}\n", Encode(sibling, context.options().encoding));
  }
  fmt::print(stderr, "put what stands for all with --replaces {}\n", ToBase64(result.context));
}

int PrintValue(Context& context, const DataFlags& flags, const std::string& key,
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
    return kExitDone;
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
    context.Write(flags.show_ttl ? TimeLeftText(result.ttl) : Encode(result.value, encoding));
    if (context.format() != Format::kRaw) {
      context.Write("\n");
    }
  }
  if (!result.siblings.empty()) {
    PrintSiblings(context, result);
  }
  if (flags.receipt) {
    fmt::print(stderr, "version {}\n", result.version.ToHex());
    PrintReceipt(result.receipt, result.attempts);
  }
  return kExitDone;
}

}  // namespace

int RunGet(Context& context, const DataFlags& flags) {
  if (!flags.more_keys.empty()) {
    return RunGetMany(context, flags);
  }
  bool failed = false;
  const std::string key = ReadBytes(context, "get", "KEY", flags.key, &failed);
  if (failed) {
    return kExitUsage;
  }
  const auto options = ReadOptionsFrom(context, flags);
  if (!options.ok()) {
    return context.FailUsage("get", std::string(options.status().message()));
  }
  client::Client* client = context.Connect("get", Use::kOneRead);
  if (client == nullptr) {
    return kExitUsage;
  }
  const auto result = client->UncheckedKeyspace(flags.keyspace).Get(key, *options);
  const int code = result.ok() ? PrintValue(context, flags, key, result)
                               : context.Fail("get", result, flags.receipt);
  return KeepSession(context, "get", flags, options->session, code);
}

int RunPut(Context& context, const DataFlags& flags) {
  bool failed = false;
  const std::string key = ReadBytes(context, "put", "KEY", flags.key, &failed);
  const std::string value = failed ? "" : ReadBytes(context, "put", "VALUE", flags.value, &failed);
  if (failed) {
    return kExitUsage;
  }
  const auto options = WriteOptionsFrom(context, flags);
  if (!options.ok()) {
    return context.FailUsage("put", std::string(options.status().message()));
  }
  client::Client* client = context.Connect("put");
  if (client == nullptr) {
    return kExitUsage;
  }
  const auto result = client->UncheckedKeyspace(flags.keyspace).Put(key, value, *options);
  return KeepSession(context, "put", flags, options->session,
                     FinishWrite(context, "put", result, {}, flags.receipt));
}

int RunDelete(Context& context, const DataFlags& flags) {
  if (flags.dry_run && !flags.prefix) {
    return context.FailUsage(
        "del", "KVCTL_DRY_RUN is set, but only del --prefix has a dry run; nothing was deleted");
  }
  if (flags.prefix || !flags.more_keys.empty()) {
    return flags.prefix ? RunDeletePrefix(context, flags) : RunDeleteMany(context, flags);
  }
  bool failed = false;
  const std::string key = ReadBytes(context, "del", "KEY", flags.key, &failed);
  if (failed) {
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
  const auto result = client->UncheckedKeyspace(flags.keyspace).Delete(key, *options);
  return KeepSession(
      context, "del", flags, options->session,
      FinishWrite(context, "del", result, {{"existed", result.existed}}, flags.receipt));
}

int RunIncrement(Context& context, const DataFlags& flags) {
  bool failed = false;
  const std::string key = ReadBytes(context, "incr", "KEY", flags.key, &failed);
  if (failed) {
    return kExitUsage;
  }
  client::IncrementOptions options;
  options.timeout = context.options().timeout;
  if (absl::Status status = TakeRequestId(flags, &options.request_id); !status.ok()) {
    return context.FailUsage("incr", std::string(status.message()));
  }
  const auto ttl = TtlOfFlag(flags.ttl);
  if (!ttl.ok()) {
    return context.FailUsage("incr", std::string(ttl.status().message()));
  }
  options.ttl = *ttl;
  auto session = LoadSession(flags.session_file);
  if (!session.ok()) {
    return context.FailUsage("incr", std::string(session.status().message()));
  }
  options.session = *std::move(session);
  client::Client* client = context.Connect("incr");
  if (client == nullptr) {
    return kExitUsage;
  }
  const auto result =
      client->UncheckedKeyspace(flags.keyspace).Increment(key, flags.delta, options);
  if (result.ok() && (context.brief() || context.format() == Format::kRaw)) {
    context.Write(fmt::format("{}\n", result.value));
    if (flags.receipt) {
      PrintReceipt(result.receipt, result.attempts);
    }
    return KeepSession(context, "incr", flags, options.session, kExitDone);
  }
  return KeepSession(
      context, "incr", flags, options.session,
      FinishWrite(context, "incr", result, {{"value", result.value}}, flags.receipt));
}

int RunTouch(Context& context, const DataFlags& flags) {
  bool failed = false;
  const std::string key = ReadBytes(context, "touch", "KEY", flags.key, &failed);
  if (failed) {
    return kExitUsage;
  }
  const auto options = WriteOptionsFrom(context, flags);
  if (!options.ok()) {
    return context.FailUsage("touch", std::string(options.status().message()));
  }
  client::Client* client = context.Connect("touch");
  if (client == nullptr) {
    return kExitUsage;
  }
  const auto result = client->UncheckedKeyspace(flags.keyspace).Touch(key, *options);
  return KeepSession(context, "touch", flags, options->session,
                     FinishWrite(context, "touch", result, {}, flags.receipt));
}

}  // namespace quorate::kvctl
