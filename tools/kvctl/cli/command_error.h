// A command returns an absl::Status, which Context::Report prints and turns into the exit code.
// These functions put into a status what that needs beside the message.
#ifndef TOOLS_KVCTL_CLI_COMMAND_ERROR_H_
#define TOOLS_KVCTL_CLI_COMMAND_ERROR_H_

#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "tools/kvctl/cli/exit_code.h"
#include "tools/kvctl/output/json.h"

namespace quorate::kvctl {

// What kvctl prints about a failure.
struct ErrorReport {
  int code = kExitRefused;
  std::string reason{};  // empty: nothing is printed
  std::string outcome = "not-done";
  std::string message{};
  Json fields = Json::object();  // further members of the JSON form
  std::string notes{};           // further lines of the text form
  bool is_of_call = false;       // a call to the cluster failed
  bool is_of_cluster = true;     // if not, `kvctl status` cannot help
};

absl::Status CommandError(const ErrorReport& report);
absl::Status CommandError(ExitCode code, std::string_view reason, std::string_view message);
absl::Status UsageError(std::string_view message);
// Ends a command with this code and no message, as `health` does. It is OK for kExitDone.
absl::Status ExitWith(int code);

// Turns any error into a usage error with the same message.
absl::Status AsUsage(const absl::Status& status);
template <class T>
absl::StatusOr<T> AsUsage(absl::StatusOr<T> result) {
  return result.ok() ? std::move(result) : AsUsage(result.status());
}

// Adds a line to the text form of an error.
absl::Status WithNote(const absl::Status& error, const std::string& line);

// Returns whether one of the functions above made this error.
[[nodiscard]] bool IsCommandError(const absl::Status& status);
// Any other error counts as a usage error if it is INVALID_ARGUMENT, and otherwise as "refused".
[[nodiscard]] ErrorReport ReportOf(const absl::Status& status);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_CLI_COMMAND_ERROR_H_
