#ifndef TOOLS_KVCTL_CLI_MOMENT_H_
#define TOOLS_KVCTL_CLI_MOMENT_H_

#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace quorate::kvctl {

// Parses a point in time: RFC 3339, a date with or without a time, the output of `date`, "14:05",
// "yesterday 14:05", "10m ago", "now" or "@SECONDS". Without a zone it is local time, as the C
// library has it. Fails with INVALID_ARGUMENT, also if the text could mean two moments.
absl::StatusOr<absl::Time> ParseMoment(const std::string& text, absl::Time now);

// Returns local time with its zone, as in "2026-03-01 15:05:00 +0100 (CET)".
[[nodiscard]] std::string LocalTimeText(absl::Time time);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_CLI_MOMENT_H_
