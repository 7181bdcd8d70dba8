// Times to live as they are typed and printed.
#ifndef TOOLS_KVCTL_OUTPUT_TTL_TEXT_H_
#define TOOLS_KVCTL_OUTPUT_TTL_TEXT_H_

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace quorate::kvctl {

// Unset: none is named. 0: never.
using Ttl = std::optional<std::chrono::milliseconds>;

// "30m", "1.5h", "1h30m", "2 weeks"; "never" is 0. Parts of a millisecond are rounded up, so that
// nothing goes early. INVALID_ARGUMENT says what to type instead: a bare number is seconds to some
// and milliseconds to others, and 0 is "at once" to some and "never" to others.
absl::StatusOr<std::chrono::milliseconds> ParseTtl(std::string_view text);

// Of --ttl, where it was given; errors name the flag.
absl::StatusOr<Ttl> TtlOfFlag(const std::optional<std::string>& typed);

// "1d12h", "1s500ms", "never": exact, and as ParseTtl takes it.
std::string TtlText(Ttl ttl);

// The same of an estimate: from ten seconds on in whole seconds.
std::string TimeLeftText(Ttl left);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_OUTPUT_TTL_TEXT_H_
