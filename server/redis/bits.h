#ifndef SERVER_REDIS_BITS_H_
#define SERVER_REDIS_BITS_H_

#include <cstdint>
#include <string_view>

#include "server/redis/handlers.h"

namespace quorate::redis {

// Parses an offset in units of this many bits, and returns it in bits.
[[nodiscard]] inline absl::StatusOr<uint64_t> ParseBitOffset(std::string_view text,
                                                             int64_t unit = 1) {
  const int64_t offset = ParseInteger(text).value_or(-1);
  if (offset < 0 || offset > UINT32_MAX / unit) {
    return CommandError("ERR bit offset is not an integer or out of range");
  }
  return offset * unit;
}

// Bit 0 is the highest of the first byte.
[[nodiscard]] inline int BitAt(std::string_view bytes, uint64_t offset) {
  return offset / 8 < bytes.size() ? (bytes[offset / 8] >> (7 - offset % 8)) & 1 : 0;
}

}  // namespace quorate::redis

#endif  // SERVER_REDIS_BITS_H_
