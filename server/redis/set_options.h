#ifndef SERVER_REDIS_SET_OPTIONS_H_
#define SERVER_REDIS_SET_OPTIONS_H_

#include <cstdint>
#include <optional>
#include <string_view>

#include "absl/status/statusor.h"
#include "common/executor.h"
#include "server/redis/arguments.h"

namespace quorate::redis {

struct SetOptions {
  std::string_view value{};
  bool if_absent = false;   // NX
  bool if_present = false;  // XX
  bool get = false;
  bool keep_ttl = false;  // KEEPTTL, or GETEX without an option
  // EX, PX, EXAT or PXAT, as TtlUsOf returns it. 0: that time has passed.
  std::optional<uint64_t> ttl_us{};
};

// Parses a whole SET, SETEX, PSETEX, GETSET or GETEX that CheckCommand has accepted.
absl::StatusOr<SetOptions> ParseSetOptions(Arguments arguments, WallMicros wall_us);

}  // namespace quorate::redis

#endif  // SERVER_REDIS_SET_OPTIONS_H_
