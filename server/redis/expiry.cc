#include "server/redis/expiry.h"

#include <algorithm>

#include "common/api_limits.h"
#include "common/stored_number.h"
#include "fmt/format.h"
#include "server/redis/arguments.h"

namespace quorate::redis {

absl::StatusOr<uint64_t> TtlUsOf(int64_t time, TimeForm form, WallMicros wall_us,
                                 std::string_view command) {
  // A restore refuses more than kTtlMsMax, and its clock may differ from ours.
  constexpr int64_t kLongestMs = kTtlMsMax - 86'400'000;
  const int64_t wall_ms = wall_us / 1000;
  int64_t ms = 0;
  if (__builtin_mul_overflow(time, IsInSeconds(form) ? 1000 : 1, &ms) ||
      (!IsUnixTime(form) && !SumFits(ms, wall_ms))) {
    return ExpireTimeError(command);
  }
  if (!IsUnixTime(form)) {
    return std::clamp<int64_t>(ms, 0, kLongestMs) * 1000;
  }
  return ms <= wall_ms ? 0 : std::min(ms, wall_ms + kLongestMs) * 1000 - wall_us;
}

absl::Status ExpireTimeError(std::string_view command) {
  return CommandError(fmt::format("ERR invalid expire time in '{}' command", LowerCase(command)));
}

}  // namespace quorate::redis
