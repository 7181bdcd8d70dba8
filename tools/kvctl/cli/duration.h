#ifndef TOOLS_KVCTL_CLI_DURATION_H_
#define TOOLS_KVCTL_CLI_DURATION_H_

#include <chrono>
#include <optional>
#include <string_view>

namespace quorate::kvctl {

// Parses "5s", "250ms", "1.5m", "1h" or a number of seconds. It must be above 0 and at most a day.
std::optional<std::chrono::nanoseconds> ParseDuration(std::string_view text);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_CLI_DURATION_H_
