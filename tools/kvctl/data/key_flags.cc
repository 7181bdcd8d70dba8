#include "tools/kvctl/data/key_flags.h"

#include <utility>

#include "fmt/format.h"
#include "tools/kvctl/cli/byte_argument.h"
#include "tools/kvctl/data/session_file.h"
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

absl::Status TakeRequestId(const DataFlags& flags, std::optional<client::RequestId>* id) {
  if (!flags.request_id.empty()) {
    *id = client::RequestId::Parse(flags.request_id);
    if (!*id) {
      return absl::InvalidArgumentError("--request-id: not as kvctl prints it");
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

}  // namespace quorate::kvctl
