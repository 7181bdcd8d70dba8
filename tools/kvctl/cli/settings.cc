#include "tools/kvctl/cli/settings.h"

#include <algorithm>
#include <cctype>
#include <filesystem>
#include <system_error>

#include "common/address.h"
#include "common/tls/token.h"
#include "fmt/format.h"
#include "fmt/ranges.h"
#include "tools/kvctl/cli/duration.h"

namespace quorate::kvctl {
namespace {

bool IsGrpcTarget(std::string_view text) {
  return text.starts_with("dns:") || text.starts_with("ipv4:") || text.starts_with("ipv6:");
}

absl::Status SetEndpoints(const std::string& value, GlobalOptions* options) {
  std::vector<std::string> endpoints = SplitList(value);
  for (std::string& endpoint : endpoints) {
    const auto typed = ParseAddress(endpoint);
    if (!typed.ok() && !IsGrpcTarget(endpoint)) {
      return typed.status();
    }
    // The library requires TLS for https://.
    if (typed.ok()) {
      endpoint = (typed->wants_tls ? "https://" : "") + typed->address;
    }
  }
  if (endpoints.empty()) {
    return absl::InvalidArgumentError("it names no HOST:PORT");
  }
  options->endpoints = std::move(endpoints);
  return absl::OkStatus();
}

absl::Status SetTimeout(const std::string& value, GlobalOptions* options) {
  const auto timeout = ParseDuration(value);
  if (!timeout) {
    return absl::InvalidArgumentError(
        fmt::format("'{}' is not a time such as 5s, 250ms or 1m", value));
  }
  options->timeout = *timeout;
  return absl::OkStatus();
}

absl::Status SetOutput(const std::string& value, GlobalOptions* options) {
  const auto& names = FormatNames();
  const auto found = std::find(names.begin(), names.end(), value);
  if (found == names.end()) {
    return absl::InvalidArgumentError(
        fmt::format("'{}' is not one of {}", value, fmt::join(names, ", ")));
  }
  options->format = static_cast<Format>(found - names.begin());
  return absl::OkStatus();
}

bool IsPlainName(const std::string& value) {
  return std::all_of(value.begin(), value.end(), [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '-' || c == '_' || c == '.';
  });
}

absl::Status SetRegion(const std::string& value, GlobalOptions* options) {
  if (!IsPlainName(value)) {
    return absl::InvalidArgumentError(
        fmt::format("'{}' is not a region: the first level of a zone, such as eu for eu/a", value));
  }
  options->region = value;
  return absl::OkStatus();
}

absl::Status SetKeyspace(const std::string& value, GlobalOptions* options) {
  if (value.empty() || value.size() > 64 || !IsPlainName(value)) {
    return absl::InvalidArgumentError(
        fmt::format("'{}' is not the name of a keyspace: 1 to 64 of a-z A-Z 0-9 - _ .", value));
  }
  options->keyspace = value;
  return absl::OkStatus();
}

// What is refused is not shown: it may be the key itself.
absl::Status SetFile(const std::string& value, std::string* path) {
  const auto is_control = [](unsigned char c) { return std::iscntrl(c) != 0; };
  if (value.empty() || !IsUtf8(value) || std::any_of(value.begin(), value.end(), is_control)) {
    return absl::InvalidArgumentError("it takes the name of a file, in printable characters");
  }
  if (!UserOfToken(value).empty()) {
    return absl::InvalidArgumentError(
        "it takes the name of a file, and this is a token, which others may have seen by now");
  }
  *path = value;
  return absl::OkStatus();
}

struct FileSetting {
  const char* name;
  const char* variable;
  std::string client::Credentials::* path;
};
constexpr FileSetting kFileSettings[] = {
    {"cacert", "KVCTL_CACERT", &client::Credentials::ca_file},
    {"cert", "KVCTL_CERT", &client::Credentials::cert_file},
    {"key", "KVCTL_KEY", &client::Credentials::key_file},
    {"token-file", "KVCTL_TOKEN_FILE", &client::Credentials::token_file}};

}  // namespace

const std::vector<std::string>& FormatNames() {
  static const auto* const kNames =
      new std::vector<std::string>{"auto", "table", "plain", "json", "jsonl", "csv", "raw"};
  return *kNames;
}

const std::vector<SettingInfo>& SettingTable() {
  static const auto* const kTable = new std::vector<SettingInfo>{
      {"endpoints", "127.0.0.1:7400",
       "HOST:PORT of one or more nodes, separated by commas; one that answers is enough",
       "HOST:PORT,…"},
      {"timeout", "5s", "how long each request may take, retries included", "TIME"},
      {"output", "auto", "table (on a terminal), plain (piped), json, jsonl, csv, raw", "FORMAT"},
      {"keyspace", "", "the keyspace to use when a command omits KEYSPACE", "KEYSPACE"},
      {"cacert", "", "use TLS, and trust nodes signed by these CAs; none: no TLS", "FILE"},
      {"cert", "", "with --cacert: this user's certificate", "FILE"},
      {"key", "", "the key of that certificate", "FILE"},
      {"token-file", "", "with --cacert: the file with this user's token; none: send no token",
       "FILE"},
      {"region", "", "where kvctl runs: ask this region's nodes first", "REGION"}};
  return *kTable;
}

absl::Status ApplySetting(std::string_view name, const std::string& value, GlobalOptions* options) {
  if (name == "endpoints") {
    return SetEndpoints(value, options);
  }
  if (name == "timeout") {
    return SetTimeout(value, options);
  }
  if (name == "output") {
    return SetOutput(value, options);
  }
  if (name == "region") {
    return SetRegion(value, options);
  }
  if (name == "keyspace") {
    return SetKeyspace(value, options);
  }
  for (const FileSetting& file : kFileSettings) {
    if (name == file.name) {
      return SetFile(value, &(options->credentials.*file.path));
    }
  }
  std::vector<std::string> names;
  for (const SettingInfo& setting : SettingTable()) {
    names.push_back(setting.name);
  }
  return absl::InvalidArgumentError(
      fmt::format("there is no setting '{}'; there are {}", name, fmt::join(names, ", ")));
}

std::map<std::string, std::string> VariablesFor(const std::vector<std::string>& endpoints,
                                                const client::Credentials& credentials) {
  std::map<std::string, std::string> variables = {
      {"KVCTL_ENDPOINTS", fmt::format("{}", fmt::join(endpoints, ","))}};
  for (const FileSetting& file : kFileSettings) {
    if (std::error_code error; !(credentials.*file.path).empty()) {
      variables[file.variable] = std::filesystem::absolute(credentials.*file.path, error).string();
    }
  }
  return variables;
}

std::map<std::string, std::string> VariablesOfProgram(const std::vector<std::string>& endpoints,
                                                      const client::Credentials& credentials) {
  auto variables = VariablesFor(endpoints, credentials);
  variables.emplace("KVCTL_CACERT", kNoAuthority);
  variables.emplace("KVCTL_TOKEN_FILE", kNoAuthority);
  return variables;
}

std::string FirstAddress(const GlobalOptions& options) {
  const auto typed = ParseAddress(options.endpoints.front());
  return typed.ok() ? typed->address : options.endpoints.front();
}

}  // namespace quorate::kvctl
