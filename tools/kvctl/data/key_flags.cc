#include "tools/kvctl/data/key_flags.h"

#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "tools/kvctl/admin/policy_text.h"
#include "tools/kvctl/cli/byte_argument.h"
#include "tools/kvctl/data/session_file.h"
#include "tools/kvctl/output/receipt_text.h"
#include "tools/kvctl/output/ttl_text.h"

namespace quorate::kvctl {
namespace {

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

}  // namespace

absl::Status ParseRequestId(const std::string& text, std::optional<client::RequestId>* id) {
  if (!text.empty()) {
    *id = client::RequestId::Parse(text);
    if (!*id) {
      return absl::InvalidArgumentError("--request-id: not a request id that kvctl printed");
    }
  }
  return absl::OkStatus();
}

absl::StatusOr<client::WriteOptions> WriteOptionsFrom(const Context& context,
                                                      const DataFlags& flags) {
  client::WriteOptions options;
  options.timeout = context.options().timeout;
  RETURN_IF_ERROR(SetCondition(flags, context.options().encoding, &options.condition));
  ASSIGN_OR_RETURN(options.ttl, TtlOfFlag(flags.ttl));
  RETURN_IF_ERROR(ParseRequestId(flags.request_id, &options.request_id));
  options.quorum = QuorumSizeOf(flags.quorum).value_or(client::QuorumSize::kDefault);
  auto context_bytes = FromBase64(flags.context);
  if (!context_bytes.ok()) {
    return absl::InvalidArgumentError("--replaces: not a context as kvctl get prints it");
  }
  options.context = *std::move(context_bytes);
  ASSIGN_OR_RETURN(options.session, LoadSession(flags.session_file));
  return options;
}

absl::StatusOr<client::ReadOptions> ReadOptionsFrom(const Context& context,
                                                    const DataFlags& flags) {
  client::ReadOptions options;
  options.timeout = context.options().timeout;
  RETURN_IF_ERROR(SetRead(flags, &options));
  ASSIGN_OR_RETURN(options.session, LoadSession(flags.session_file));
  return options;
}

absl::Status KeepSession(Context& context, const DataFlags& flags,
                         const std::optional<client::Session>& session,
                         const absl::Status& status) {
  const absl::Status saved = session ? SaveSession(flags.session_file, *session) : absl::OkStatus();
  if (saved.ok()) {
    return status;
  }
  const int code = context.Report(status);
  const int failed = context.Report(CommandError(
      kExitRefused, "session-file",
      fmt::format("{}; what the command did is not undone", std::string(saved.message()))));
  return ExitWith(status.ok() ? failed : code);
}

absl::Status RunWrite(Context& context, const DataFlags& flags,
                      const std::function<absl::Status(const KeyWrite&)>& send) {
  std::string key;
  std::string value;
  RETURN_IF_ERROR(ReadNamedBytes("KEY", flags.key, context.options().encoding, &key));
  RETURN_IF_ERROR(ReadNamedBytes("VALUE", flags.value, context.options().encoding, &value));
  ASSIGN_OR_RETURN(const auto options, AsUsage(WriteOptionsFrom(context, flags)));
  ASSIGN_OR_RETURN(client::Client* const client, context.Connect());
  const absl::Status status =
      send({client->keyspace(flags.keyspace), std::move(key), std::move(value), options});
  return KeepSession(context, flags, options.session, status);
}

absl::Status FinishWrite(Context& context, const client::WriteResult& result,
                         const std::vector<std::pair<std::string, Json>>& columns, bool receipt) {
  RETURN_IF_ERROR(context.Check(result, receipt));
  std::vector<std::string> head = {"version"};
  std::vector<RowField> fields = {{"version", result.version.ToHex()}};
  for (const auto& [name, value] : columns) {
    head.push_back(name);
    fields.push_back({name, value});
  }
  if (receipt && context.json()) {
    fields.push_back({"receipt", ReceiptJson(result.receipt)});
    fields.push_back({"attempts", result.attempts});
  } else if (receipt) {
    PrintReceipt(result.receipt, result.attempts);
  }
  if (context.brief()) {
    context.Write(context.command() != "del" ? "OK\n"
                  : result.existed           ? "deleted\n"
                                             : "there was no such key\n");
  } else {
    context.PrintRow(std::move(head), fields);
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<std::string>> TypedKeys(const Context& context, const DataFlags& flags) {
  const Encoding encoding = context.options().encoding;
  std::vector<std::string> keys;
  RETURN_IF_ERROR(ReadNamedBytes("KEY", flags.key, encoding, &keys.emplace_back()));
  for (const std::string& typed : flags.more_keys) {
    RETURN_IF_ERROR(ReadNamedBytes("KEY", typed, encoding, &keys.emplace_back()));
  }
  return keys;
}

void AddRetryFlags(Command& command, DataFlags& flags) {
  command.Flag("--request-id", &flags.request_id,
               "retry a write of unknown outcome with the id that it printed");
  command.Flag("--receipt", &flags.receipt, "show how the request was served");
}

void AddConditionFlags(Command& command, DataFlags& flags) {
  command.Flag("--if-present", &flags.if_present, "only if the key exists");
  command.Flag("--if-value VALUE", &flags.if_value,
               "only if the key has this value: text, @FILE, - for standard input");
  command
      .Flag("--if-version", &flags.if_version,
            "only if the key has this version (32 hexadecimal digits)")
      .NotEmpty();
}

void AddWriteFlags(Command& command, DataFlags& flags) {
  AddConditionFlags(command, flags);
  command.Flag("--replaces", &flags.context,
               "quorum keyspaces: the context that get printed for the values to replace");
  AddRetryFlags(command, flags);
}

void AddSessionFlag(Command& command, DataFlags& flags) {
  command.Flag("--session-file FILE", &flags.session_file,
               "keep a session token here, so that reads with this file never go back in time");
}

void AddConsistencyFlags(Command& command, DataFlags& flags) {
  AddSessionFlag(command, flags);
  AddQuorumFlag(command, flags);
}

void AddQuorumFlag(Command& command, ReadFlags& flags) {
  command
      .Flag("--quorum", &flags.quorum,
            "quorum keyspaces: how many replicas must answer, at least the policy's")
      .OneOf(QuorumNames());
}

void AddReadFlags(Command& command, ReadFlags& flags) {
  command.Flag("--read", &flags.read, "override the keyspace's read consistency")
      .OneOf(ReadModeNames());
  command.Flag("--staleness-bound TIME", &flags.staleness_bound,
               "with --read bounded: maximum age, such as 500ms");
}

}  // namespace quorate::kvctl
