// What every command works with: the global flags, the client, and where its answers go.
#ifndef TOOLS_KVCTL_CLI_CONTEXT_H_
#define TOOLS_KVCTL_CLI_CONTEXT_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "nlohmann/json_fwd.hpp"
#include "quorate/client.h"
#include "tools/kvctl/cli/exit_code.h"
#include "tools/kvctl/cli/settings.h"
#include "tools/kvctl/output/encoding.h"
#include "tools/kvctl/output/table.h"

namespace quorate::kvctl {

struct ErrorReport;

// How a command uses its client.
enum class Use : uint8_t {
  kRequests,  // standard error says why one is tried again
  kOneRead,   // the same, and client::ClientOptions::short_lived
  kOwnWaits,  // it says itself what it waits for
};

// Results go to standard output, everything else to standard error. Main thread only, but for
// Notify.
class Context {
 public:
  explicit Context(GlobalOptions options);

  [[nodiscard]] const GlobalOptions& options() const { return options_; }
  // Never kAuto.
  [[nodiscard]] Format format() const { return options_.format; }
  [[nodiscard]] bool json() const;
  // No format was named and a person reads: a word may stand for a table.
  [[nodiscard]] bool brief() const { return brief_; }
  // Results go to a terminal that shows colours, and NO_COLOR is not set.
  [[nodiscard]] bool colour() const;
  [[nodiscard]] client::AdminOptions admin_options(bool dry_run = false) const;
  [[nodiscard]] bool base64() const { return options_.encoding == Encoding::kBase64; }
  [[nodiscard]] const std::string& command() const { return options_.command; }

  // Makes the client at first use. Null: the endpoints or the files for TLS cannot be used, which
  // was reported as usage.
  [[nodiscard]] client::Client* Connect(Use use = Use::kRequests);

  // One answer in the wished format. `list`: the member of `json` that holds the rows, which jsonl
  // prints one by one; empty: the whole object is one line.
  void Print(const Table& table, const nlohmann::ordered_json& json, std::string_view list = {});
  // All of --output csv goes through this, so that no spreadsheet runs a user's text.
  void PrintCsv(Table table, bool head);
  // Exactly these bytes.
  void Write(std::string_view bytes);
  // One line, of a stream of JSON.
  void WriteLine(const nlohmann::ordered_json& json);
  // Sentences for people beside an answer: below a table, on standard error where the answer is for
  // a pipe, and not at all beside JSON, which has fields for them.
  void Remark(std::string_view text);
  // How a command that runs for long is faring: one line on standard error, as text or as
  // {"notice": {…}}. `state` is a word for programs.
  void Notify(std::string_view state, std::string_view message) const;
  // Reports a typed flag that has no effect. Silent with JSON, where scripts parse standard error.
  void Warn(std::string_view message) const;
  void WarnOfUnusedKeyspace() const;

  // Reports a failed call and returns its exit code. `receipt`: also how it was served, where it
  // was, as when the key is absent.
  int Fail(const client::Result& result);
  int Fail(const client::GetResult& result, bool receipt);
  int Fail(const client::WriteResult& result, bool receipt = false);
  int FailUsage(std::string_view message);
  int FailUsage(const absl::Status& status) { return FailUsage(std::string(status.message())); }
  // For failures that no call to the cluster brought.
  int FailAs(ExitCode code, std::string_view reason, std::string_view message);

 private:
  [[nodiscard]] ErrorReport ReportOf(const client::Result& result);

  GlobalOptions options_;
  bool brief_ = false;
  bool has_guarded_cells_ = false;
  std::unique_ptr<client::Client> client_;
};

// Prompts the user, and returns whether they typed `expected`. Returns false without a terminal.
bool Confirm(std::string_view warning, std::string_view expected);

struct ErrorReport {
  std::string_view command{};  // empty: none was named
  ExitCode code = kExitRefused;
  std::string_view reason{};
  std::string_view outcome = "not-done";
  std::string message{};
  // With which a repeat is safe; empty: none.
  std::string request_id{};
  // How the answer was served; unset: not asked for, or nobody served it.
  std::optional<client::Receipt> receipt{};
  int attempts = 0;
  // What a false condition met, as far as it was told.
  std::optional<client::Version> current_version{};
  std::optional<std::string> current_value{};
  Encoding encoding = Encoding::kText;  // of that value
};

// One line on standard error, as text or as {"breach": {…}}.
void PrintBreach(bool as_json, const client::Breach& breach);

// One report on standard error, as text or as {"error": {…}}.
void PrintError(bool as_json, const ErrorReport& report);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_CLI_CONTEXT_H_
