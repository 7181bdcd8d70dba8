#ifndef COMMON_REDIS_SLOT_H_
#define COMMON_REDIS_SLOT_H_

#include <cstdint>
#include <string_view>

#include "common/routing_key.h"

namespace quorate {

// Returns a key's slot by the Redis Cluster specification: the CRC-16/XMODEM of its hash tag.
[[nodiscard]] inline uint32_t RedisSlotOf(std::string_view name) {
  uint32_t crc = 0;
  for (const char byte : RoutingKey(name, RoutingRule::kTag)) {
    // This divides by x^16 + x^12 + x^5 + 1, eight bits at a time.
    uint32_t quotient = (crc >> 8) ^ static_cast<uint8_t>(byte);
    quotient ^= quotient >> 4;
    crc = ((crc << 8) ^ (quotient << 12) ^ (quotient << 5) ^ quotient) & 0xffff;
  }
  return crc % kRedisSlots;
}

}  // namespace quorate

#endif  // COMMON_REDIS_SLOT_H_
