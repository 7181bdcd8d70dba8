// put, get, incr, del, touch, scan, export.
#include <cstdio>
#include <string>
#include <utility>

#include "fmt/format.h"
#include "nlohmann/json.hpp"
#include "tools/kvctl/byte_argument.h"
#include "tools/kvctl/commands.h"
#include "tools/kvctl/partition_answers.h"
#include "tools/kvctl/policy_text.h"
#include "tools/kvctl/receipt_text.h"
#include "tools/kvctl/record.h"
#include "tools/kvctl/session_file.h"
#include "tools/kvctl/ttl_text.h"

namespace quorate::kvctl {
namespace {

using Json = nlohmann::ordered_json;

constexpr uint32_t kExportPageBytes = 2u << 20;

void PrintReceipt(const client::Receipt& receipt, int attempts) {
  fmt::print(stderr, "{}\n", ReceiptText(receipt, attempts));
}

absl::Status TakeRequestId(const DataFlags& flags, std::optional<client::RequestId>* id) {
  if (!flags.request_id.empty()) {
    *id = client::RequestId::Parse(flags.request_id);
    if (!*id) {
      return absl::InvalidArgumentError("--request-id: not as kvctl prints it");
    }
  }
  return absl::OkStatus();
}

absl::Status SetCondition(const DataFlags& flags, Encoding encoding, client::Condition* condition) {
  // --if-absent with --if-version is left to the library, and so keeps its exit code.
  const bool others = flags.if_absent || !flags.if_version.empty();
  if (flags.if_present ? others || flags.if_value : others && flags.if_value) {
    return absl::InvalidArgumentError(
        "--if-absent, --if-present, --if-value and --if-version exclude each other");
  }
  condition->if_absent = flags.if_absent;
  condition->if_present = flags.if_present;
  if (flags.if_value) {
    auto value = ReadByteArgument(*flags.if_value, encoding);
    if (!value.ok()) {
      return absl::InvalidArgumentError("--if-value: " + std::string(value.status().message()));
    }
    condition->if_value = *std::move(value);
  }
  if (!flags.if_version.empty()) {
    condition->if_version = client::Version::FromHex(flags.if_version);
    if (!condition->if_version) {
      return absl::InvalidArgumentError("--if-version: not 32 hexadecimal digits");
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<client::WriteOptions> WriteOptionsFrom(const Context& context,
                                                      const DataFlags& flags) {
  client::WriteOptions options;
  options.timeout = context.options().timeout;
  if (absl::Status status = SetCondition(flags, context.options().encoding, &options.condition);
      !status.ok()) {
    return status;
  }
  const auto ttl = TtlOfFlag(flags.ttl);
  if (!ttl.ok()) {
    return ttl.status();
  }
  options.ttl = *ttl;
  if (absl::Status status = TakeRequestId(flags, &options.request_id); !status.ok()) {
    return status;
  }
  options.quorum = QuorumSizeOf(flags.quorum).value_or(client::QuorumSize::kDefault);
  auto context_bytes = FromBase64(flags.context);
  if (!context_bytes.ok()) {
    return absl::InvalidArgumentError("--replaces: not a context as kvctl get prints it");
  }
  options.context = *std::move(context_bytes);
  auto session = LoadSession(flags.session_file);
  if (!session.ok()) {
    return session.status();
  }
  options.session = *std::move(session);
  return options;
}

// --read and --staleness-bound.
template <class Flags, class Options>
absl::Status SetRead(const Flags& flags, Options* options) {
  options->read = ReadModeOf(flags.read).value_or(client::ReadMode::kDefault);
  if (flags.staleness_bound.empty()) {
    return absl::OkStatus();
  }
  const auto bound = StalenessBoundOf(flags.staleness_bound);
  if (!bound.ok()) {
    return bound.status();
  }
  if (options->read != client::ReadMode::kBounded) {
    return absl::InvalidArgumentError("--staleness-bound: is for --read bounded");
  }
  options->staleness_bound = *bound;
  return absl::OkStatus();
}

absl::StatusOr<client::ReadOptions> ReadOptionsFrom(const Context& context,
                                                    const DataFlags& flags) {
  client::ReadOptions options;
  options.timeout = context.options().timeout;
  options.quorum = QuorumSizeOf(flags.quorum).value_or(client::QuorumSize::kDefault);
  if (absl::Status status = SetRead(flags, &options); !status.ok()) {
    return status;
  }
  auto session = LoadSession(flags.session_file);
  if (!session.ok()) {
    return session.status();
  }
  options.session = *std::move(session);
  return options;
}

// What the command has seen goes into --session-file, also when it ended in an error: that a key is
// absent was seen as well. `code`: how the command ended.
int KeepSession(Context& context, std::string_view command, const DataFlags& flags,
                const std::optional<client::Session>& session, int code) {
  if (!session) {
    return code;
  }
  const absl::Status saved = SaveSession(flags.session_file, *session);
  if (saved.ok()) {
    return code;
  }
  const int failed = context.FailAs(
      command, kExitRefused, "session-file",
      fmt::format("{}; what the command did is not undone", std::string(saved.message())));
  return code == kExitDone ? failed : code;
}

// `columns`: what the command tells besides the version, as names with values.
int FinishWrite(Context& context, std::string_view command, const client::WriteResult& result,
                const std::vector<std::pair<std::string, Json>>& columns, bool receipt) {
  if (!result.ok()) {
    if (result.reason == client::Reason::kConditionFalse && !context.json()) {
      fmt::print(stderr, "the key {}\n",
                 result.current_version
                     ? "has version " + result.current_version->ToHex()
                     : std::string("does not exist, or its version was not told"));
    }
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
  context.Print(table, json);
  return kExitDone;
}

// Reads a key or value; reports it as usage and sets *failed when it cannot be read.
std::string ReadBytes(Context& context, std::string_view command, std::string_view name,
                      const std::string& text, bool* failed) {
  auto bytes = ReadByteArgument(text, context.options().encoding);
  if (!bytes.ok()) {
    context.FailUsage(command, fmt::format("{}: {}", name, std::string(bytes.status().message())));
    *failed = true;
    return "";
  }
  return *std::move(bytes);
}

// The first value is what a program wants that knows of no others.
void PrintSiblings(Context& context, const client::GetResult& result) {
  fmt::print(stderr, "{} more, of writes that did not know of this one:\n", result.siblings.size());
  for (const std::string& sibling : result.siblings) {
    fmt::print(stderr, "{}\n", Encode(sibling, context.options().encoding));
  }
  fmt::print(stderr, "put what stands for all with --replaces {}\n", ToBase64(result.context));
}

// In the way that SetBytes has for one value.
Json SiblingsJson(const std::vector<std::string>& siblings, bool base64) {
  Json all = Json::array();
  for (const std::string& sibling : siblings) {
    SetBytes(all.emplace_back(Json::object()), "value", sibling, base64);
  }
  return all;
}

// 0: it does not expire.
int64_t MillisecondsLeft(Ttl left) { return left.value_or(client::kNeverExpires).count(); }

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
  bool failed = false;
  const std::string key = ReadBytes(context, "get", "KEY", flags.key, &failed);
  if (failed) {
    return kExitUsage;
  }
  const auto options = ReadOptionsFrom(context, flags);
  if (!options.ok()) {
    return context.FailUsage("get", std::string(options.status().message()));
  }
  client::Client* client = context.Connect("get", /*short_lived=*/true);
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
  client::Client* client = context.Connect("incr");
  if (client == nullptr) {
    return kExitUsage;
  }
  const auto result =
      client->UncheckedKeyspace(flags.keyspace).Increment(key, flags.delta, options);
  return FinishWrite(context, "incr", result, {{"value", result.value}}, flags.receipt);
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

namespace {

// Prints entries as they come: pages may be many.
class EntryPrinter {
 public:
  EntryPrinter(Context& context, const ScanFlags& flags)
      : context_(context), keys_only_(flags.keys_only), show_ttl_(flags.show_ttl) {}

  void Print(const client::ScanEntry& entry) {
    if (context_.json()) {
      PrintJson(entry);
      return;
    }
    const Encoding encoding = context_.options().encoding;
    std::vector<std::string> columns = {"key"};
    std::vector<std::string> row = {Text(entry.key, encoding)};
    if (!keys_only_) {
      columns.emplace_back("value");
      row.push_back(Text(entry.value, encoding));
    }
    if (show_ttl_) {
      columns.emplace_back("ttl_ms");  // only CSV has a head
      row.push_back(context_.format() == Format::kCsv ? fmt::to_string(MillisecondsLeft(entry.ttl))
                                                      : TimeLeftText(entry.ttl));
    }
    Table table(columns);
    table.Add(std::move(row));
    const std::string csv = context_.format() == Format::kCsv ? table.Csv() : "";
    if (csv.empty()) {
      context_.Write(table.Tabbed(/*head=*/false));
    } else {
      context_.Write(first_ ? csv : csv.substr(csv.find('\n') + 1));
    }
    first_ = false;
  }

 private:
  [[nodiscard]] std::string Text(const std::string& bytes, Encoding encoding) const {
    return encoding == Encoding::kText && context_.format() == Format::kTable
               ? Printable(bytes)
               : Encode(bytes, encoding);
  }

  void PrintJson(const client::ScanEntry& entry) {
    const bool base64 = context_.options().encoding == Encoding::kBase64;
    Json json;
    SetBytes(json, "key", entry.key, base64);
    if (!keys_only_) {
      SetBytes(json, "value", entry.value, base64);
    }
    json["version"] = entry.version.ToHex();
    if (show_ttl_) {
      json["ttl_ms"] = MillisecondsLeft(entry.ttl);
    }
    if (!entry.siblings.empty()) {
      json["siblings"] = SiblingsJson(entry.siblings, base64);
    }
    context_.Write(json.dump() + "\n");
  }

  Context& context_;
  const bool keys_only_;
  const bool show_ttl_;
  bool first_ = true;
};

// All pages of a range, up to flags.limit entries.
template <class OnEntry>
int ScanPages(Context& context, std::string_view command, const ScanFlags& flags,
              uint32_t page_bytes, OnEntry on_entry) {
  bool failed = false;
  client::ScanRange range;
  range.prefix = ReadBytes(context, command, "--prefix", flags.prefix, &failed);
  range.begin = ReadBytes(context, command, "--begin", flags.begin, &failed);
  range.end = ReadBytes(context, command, "--end", flags.end, &failed);
  range.routing_key = ReadBytes(context, command, "--routing-key", flags.routing_key, &failed);
  client::Client* client = failed ? nullptr : context.Connect(command);
  if (client == nullptr) {
    return kExitUsage;
  }
  const client::Keyspace keyspace = client->UncheckedKeyspace(flags.keyspace);
  client::ScanOptions options;
  options.timeout = context.options().timeout;
  options.keys_only = flags.keys_only;
  options.page_bytes = page_bytes;
  if (const absl::Status status = SetRead(flags, &options); !status.ok()) {
    return context.FailUsage(command, std::string(status.message()));
  }
  uint64_t left = flags.limit;
  do {
    options.limit = left;
    client::ScanPage page = keyspace.Scan(range, options);
    if (!page.ok()) {
      std::fflush(stdout);
      return context.Fail(command, page);
    }
    for (const client::ScanEntry& entry : page.entries) {
      on_entry(entry);
    }
    if (flags.receipt && context.json()) {
      const Json json = {{"receipt", ReceiptJson(page.receipt)}, {"attempts", page.attempts}};
      fmt::print(stderr, "{}\n", json.dump());
    } else if (flags.receipt) {
      PrintReceipt(page.receipt, page.attempts);
    }
    if (flags.limit > 0 && page.entries.size() >= left) {
      break;
    }
    left -= flags.limit > 0 ? page.entries.size() : 0;
    options.page_token = std::move(page.next_page_token);
  } while (!options.page_token.empty() && std::ferror(stdout) == 0);
  return kExitDone;
}

}  // namespace

int RunScan(Context& context, const ScanFlags& flags) {
  EntryPrinter printer(context, flags);
  return ScanPages(context, "scan", flags, 0,
                   [&](const client::ScanEntry& entry) { printer.Print(entry); });
}

int RunExport(Context& context, const ScanFlags& given) {
  client::Client* client = context.Connect("export");
  if (client == nullptr) {
    return kExitUsage;
  }
  ScanFlags flags = given;
  if (flags.read.empty()) {
    // A backup holds all that was acknowledged, whatever the keyspace's readers put up with.
    const auto state = client->GetClusterState(context.admin_options());
    if (!state.ok()) {
      return context.Fail("export", state);
    }
    // One that is not known here yet may have leaders.
    const client::KeyspaceInfo* const keyspace = FindKeyspace(state.state, flags.keyspace);
    if (keyspace == nullptr || keyspace->policy.replication != client::Replication::kQuorum) {
      flags.read = "linearizable";
    }
  }
  uint64_t records = 0;
  const int code =
      ScanPages(context, "export", flags, kExportPageBytes, [&](const client::ScanEntry& entry) {
        context.Write(RecordLine({.key = entry.key,
                                  .value = entry.value,
                                  .siblings = entry.siblings,
                                  .ttl = entry.ttl}) +
                      "\n");
        ++records;
      });
  if (code == kExitDone) {
    fmt::print(stderr, "{} records exported\n", records);
  }
  return code;
}

}  // namespace quorate::kvctl
