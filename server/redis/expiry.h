#ifndef SERVER_REDIS_EXPIRY_H_
#define SERVER_REDIS_EXPIRY_H_

#include <cstdint>
#include <string_view>

#include "absl/status/statusor.h"
#include "common/executor.h"

namespace quorate::redis {

// How a command gives a time. These are EX, PX, EXAT and PXAT.
enum class TimeForm : uint8_t { kSeconds, kMilliseconds, kUnixSeconds, kUnixMilliseconds };

[[nodiscard]] constexpr bool IsInSeconds(TimeForm form) {
  return form == TimeForm::kSeconds || form == TimeForm::kUnixSeconds;
}
[[nodiscard]] constexpr bool IsUnixTime(TimeForm form) {
  return form == TimeForm::kUnixSeconds || form == TimeForm::kUnixMilliseconds;
}

// Returns the microseconds from `wall_us` until that time, cut to just under 100 years; 0 if it
// has passed. `command` is the name for the error.
absl::StatusOr<uint64_t> TtlUsOf(int64_t time, TimeForm form, WallMicros wall_us,
                                 std::string_view command);
absl::Status ExpireTimeError(std::string_view command);

}  // namespace quorate::redis

#endif  // SERVER_REDIS_EXPIRY_H_
