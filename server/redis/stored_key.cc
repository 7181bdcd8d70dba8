#include "server/redis/stored_key.h"

#include <algorithm>

#include "common/redis_slot.h"
#include "common/routing_key.h"
#include "server/redis/packing.h"

namespace quorate::redis {
namespace {

constexpr uint64_t kPositionsPerSlot = kPositions / kRedisSlots;

}  // namespace

uint32_t SlotOfPosition(uint64_t position) {
  return static_cast<uint32_t>(position / kPositionsPerSlot);
}

uint64_t FirstPositionOf(uint32_t slot) { return slot * kPositionsPerSlot; }

std::string StoredKey(uint32_t database, std::string_view name) {
  std::string key = KeyAtPosition(database, RoutingHash(name) >> 16);
  key += name;
  return key;
}

std::string StoredKeyInCluster(std::string_view name) {
  std::string key = KeyAtPosition(
      0, FirstPositionOf(RedisSlotOf(name)) + (RoutingHash(name) >> (16 + kRedisSlotBits)));
  key += name;
  return key;
}

std::string KeyAtSlot(uint32_t slot) { return KeyAtPosition(0, FirstPositionOf(slot)); }

std::string KeyAtPosition(uint32_t database, uint64_t position) {
  std::string key(kKeyPrefixBytes, kUserKeyKind);
  uint64_t number = database * kPositions + position;
  for (size_t i = kKeyPrefixBytes - 1; i > 0; --i, number >>= 8) {
    key[i] = static_cast<char>(number);
  }
  return key;
}

uint64_t PositionOfKey(std::string_view stored_key) {
  uint64_t number = 0;
  for (size_t i = 0; i < kKeyPrefixBytes; ++i) {
    number = number << 8 | (i < stored_key.size() ? static_cast<uint8_t>(stored_key[i]) : 0);
  }
  return number % kPositions;
}

std::string_view NameOfKey(std::string_view stored_key) {
  return stored_key.substr(std::min(kKeyPrefixBytes, stored_key.size()));
}

std::string OwnerKey(std::string_view id) { return kOwnerKind + std::string(id); }

std::string PageKey(std::string_view id, uint64_t number) {
  std::string key = kPageKind + std::string(id);
  PackOrdered(number, &key);
  return key;
}

}  // namespace quorate::redis
