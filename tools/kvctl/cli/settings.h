// The settings of all commands. A flag overrides the environment, which overrides the context.
#ifndef TOOLS_KVCTL_CLI_SETTINGS_H_
#define TOOLS_KVCTL_CLI_SETTINGS_H_

#include <chrono>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "quorate/credentials.h"
#include "tools/kvctl/output/encoding.h"

namespace quorate::kvctl {

enum class Format : uint8_t {
  kAuto,   // table on a terminal, else plain
  kTable,  // aligned columns
  kPlain,  // tabs between cells, with a header
  kJson,   // one value; streams: one object a line
  kJsonl,  // one object a line
  kCsv,    // RFC 4180, with a header
  kRaw,    // cells only
};

// All formats by name, auto first.
const std::vector<std::string>& FormatNames();

struct SettingOrigin {
  std::string name;
  std::string value;
  std::string from;  // "flag", "environment", "context" or "default"
};

struct GlobalOptions {
  std::vector<std::string> endpoints = {"127.0.0.1:7400"};
  Format format = Format::kAuto;
  std::chrono::nanoseconds timeout = std::chrono::seconds(5);
  std::string keyspace;  // the default keyspace; empty: none
  std::string region;    // as client::ClientOptions::region
  client::Credentials credentials;
  Encoding encoding = Encoding::kText;
  std::string command;      // such as "keyspace create"
  bool raw_csv = false;     // formulas get no apostrophe
  std::string context;      // its name; empty: none
  std::string config_file;  // need not exist; empty if there is no home directory
  std::vector<SettingOrigin> origins;
  std::map<std::string, std::string> typed_flags;  // from the command line, not the environment
  std::string keyspace_argument;  // the keyspace that the command works on; empty: none

  [[nodiscard]] bool is_encoding_typed() const {
    return typed_flags.contains("--hex") || typed_flags.contains("--base64");
  }
};

// Setting name → value as text, as a context holds it.
using Settings = std::map<std::string, std::string>;

struct SettingInfo {
  std::string name;      // the key in a context; the flag is "--" + name
  std::string standard;  // the default
  std::string help;
  std::string value;  // the placeholder in help

  [[nodiscard]] bool is_file() const { return value == "FILE"; }
};

const std::vector<SettingInfo>& SettingTable();

// Applies one setting, without recording its origin. An unknown name or a bad value is
// INVALID_ARGUMENT, and leaves *options unchanged.
absl::Status ApplySetting(std::string_view name, const std::string& value, GlobalOptions* options);

// As the value of cacert, this turns TLS off and overrides the other credential files.
inline constexpr char kNoAuthority[] = "none";

// Returns the variables that give a child kvctl, in any directory, these nodes and credentials.
std::map<std::string, std::string> VariablesFor(const std::vector<std::string>& endpoints,
                                                const client::Credentials& credentials);
// Like VariablesFor, but also masks credentials from the child's environment or context.
std::map<std::string, std::string> VariablesOfProgram(const std::vector<std::string>& endpoints,
                                                      const client::Credentials& credentials);

// Returns the first endpoint's address, for requests to a single node.
std::string FirstAddress(const GlobalOptions& options);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_CLI_SETTINGS_H_
