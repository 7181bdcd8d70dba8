#ifndef TOOLS_KVCTL_REDIS_KEY_NAMES_H_
#define TOOLS_KVCTL_REDIS_KEY_NAMES_H_

#include <string>
#include <string_view>

#include "common/redis_slot.h"

namespace quorate::kvctl {

// Returns a new random name in the same slot.
[[nodiscard]] std::string TemporaryKeyFor(std::string_view key);
[[nodiscard]] bool IsTemporaryKey(std::string_view key);
// Each write to a temporary key sets this ttl, so that it goes even if kvctl is killed.
inline constexpr char kTemporaryKeyTtlMs[] = "600000";

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_REDIS_KEY_NAMES_H_
