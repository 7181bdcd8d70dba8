// Times to live as they are typed and printed.
#ifndef TOOLS_KVCTL_OUTPUT_TTL_TEXT_H_
#define TOOLS_KVCTL_OUTPUT_TTL_TEXT_H_

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace quorate::kvctl {

// nullopt means that no ttl was given, and 0 that the key never expires.
using Ttl = std::optional<std::chrono::milliseconds>;

// Parses "30m", "1.5h", "1h30m", "2 weeks" or "never" (0). Rounds up to milliseconds, so nothing
// expires early. A bare number and 0 are ambiguous, and so are INVALID_ARGUMENT with advice.
absl::StatusOr<std::chrono::milliseconds> ParseTtl(std::string_view text);

// Parses --ttl if it was given. Errors name the flag.
absl::StatusOr<Ttl> TtlOfFlag(const std::optional<std::string>& typed);

// Formats a ttl exactly, in a form that ParseTtl accepts: "1d12h", "1s500ms", "never".
std::string TtlText(Ttl ttl);

// Like TtlText, but in whole seconds from ten seconds up.
std::string TimeLeftText(Ttl left);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_OUTPUT_TTL_TEXT_H_
