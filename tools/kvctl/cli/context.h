#ifndef TOOLS_KVCTL_CLI_CONTEXT_H_
#define TOOLS_KVCTL_CLI_CONTEXT_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "quorate/client.h"
#include "tools/kvctl/cli/command_error.h"
#include "tools/kvctl/cli/settings.h"
#include "tools/kvctl/output/encoding.h"
#include "tools/kvctl/output/json.h"
#include "tools/kvctl/output/row_list.h"
#include "tools/kvctl/output/table.h"

namespace quorate::kvctl {

// How a command uses its client.
enum class Use : uint8_t {
  kRequests,  // retries are reported on standard error
  kOneRead,   // the same, and client::ClientOptions::short_lived
  kOwnWaits,  // the command reports its waits itself
};

// Gives a running command its global options, client and output. Results go to standard output and
// everything else to standard error. Only Notify may be called off the main thread.
class Context {
 public:
  explicit Context(GlobalOptions options);

  [[nodiscard]] const GlobalOptions& options() const { return options_; }
  // Never kAuto.
  [[nodiscard]] Format format() const { return options_.format; }
  [[nodiscard]] bool json() const;
  // True on a terminal if no format was chosen. A short sentence may then replace a table.
  [[nodiscard]] bool brief() const { return brief_; }
  // Results go to a terminal that shows colours, and NO_COLOR is not set.
  [[nodiscard]] bool colour() const;
  [[nodiscard]] client::AdminOptions admin_options(bool dry_run = false) const;
  [[nodiscard]] bool base64() const { return options_.encoding == Encoding::kBase64; }
  [[nodiscard]] const std::string& command() const { return options_.command; }

  // Creates the client on first use. Unusable endpoints or TLS files are a usage error.
  absl::StatusOr<client::Client*> Connect(Use use = Use::kRequests);
  // Returns null until Connect has succeeded.
  [[nodiscard]] client::Client* client() const { return client_.get(); }

  // Prints a result in the chosen format. jsonl prints a line for each element of json[list], or
  // the whole object if `list` is empty.
  void Print(const Table& table, const Json& json, std::string_view list = {});
  // Prints a result whose JSON is {list: rows}.
  void PrintRows(const RowList& rows, const std::string& list);
  // Prints a result of one row, whose JSON is one object.
  void PrintRow(std::vector<std::string> columns, const std::vector<RowField>& fields);
  // Formats a size with its unit for people, and as a number for programs.
  [[nodiscard]] std::string SizeCell(uint64_t bytes) const;
  // Only such output may change its words. Programs read all other formats.
  [[nodiscard]] bool is_for_people() const { return format() == Format::kTable; }
  // All of --output csv goes through this, so that no spreadsheet runs a user's text.
  void PrintCsv(Table table, bool head);
  // On a terminal, Write escapes control characters. WriteRaw is for colours and cursor movements.
  void Write(std::string_view bytes);
  void WriteRaw(std::string_view bytes);
  [[nodiscard]] bool is_terminal() const { return is_terminal_; }
  void WriteLine(const Json& json);
  // Prints a note for people: below a table, on standard error with the formats for pipes, and not
  // at all with JSON, which has fields for it.
  void Remark(std::string_view text);
  // Reports progress as one line on standard error, as text or as {"notice": {…}}. `state` is a
  // keyword for programs.
  void Notify(std::string_view state, std::string_view message) const;
  // Reports a typed flag that has no effect. Silent with JSON, where scripts parse standard error.
  void Warn(std::string_view message) const;

  // Call it once a step of the command has changed the cluster, or may have. No later failure then
  // claims that nothing was applied: the exit codes that promise this become kExitUnknown. Their
  // messages, and those of other failed calls, end with `what`, such as "the move was accepted".
  // The last call counts.
  void NoteApplied(std::string what);

  // Returns OK, or the command's error for a call that failed. `receipt` adds the receipt if there
  // is one, as for a missing key.
  absl::Status Check(const client::Result& result);
  absl::Status Check(const client::GetResult& result, bool receipt);
  absl::Status Check(const client::WriteResult& result, bool receipt = false);
  // Prints the error, if any, and returns the exit code. RunCommandLine does that with a command's
  // status. A command calls it only for an error after which it goes on.
  int Report(const absl::Status& status);

 private:
  [[nodiscard]] ErrorReport DescribeFailure(const client::Result& result);

  GlobalOptions options_;
  bool is_terminal_;
  bool brief_ = false;
  bool has_guarded_cells_ = false;
  std::string applied_;  // empty: the command has changed nothing so far
  std::unique_ptr<client::Client> client_;
};

// Removes the library's words that a call had no effect, which a reader takes for the command's.
[[nodiscard]] std::string WithoutDenial(std::string message);

// Prompts the user, and returns whether they typed `expected`. Returns false without a terminal.
bool Confirm(std::string_view warning, std::string_view expected);

// Prints a consistency violation on standard error, as text or as {"breach": {…}}.
void PrintBreach(bool as_json, const client::Breach& breach);

// Prints an error on standard error, as text or as {"error": {…}}.
// `command` is empty if none was named.
void PrintError(bool as_json, std::string_view command, const ErrorReport& report);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_CLI_CONTEXT_H_
