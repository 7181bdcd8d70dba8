#include "server/redis/stored_key.h"

#include <algorithm>

#include "common/routing_key.h"
#include "server/redis/packing.h"

namespace quorate::redis {

std::string StoredKey(uint32_t database, std::string_view name) {
  std::string key = KeyAtPosition(database, RoutingHash(name) >> 16);
  key += name;
  return key;
}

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

std::string_view CollectionIdOf(std::string_view value) {
  return value.empty() || value[0] == kStringType ? "" : Unpacker(value.substr(1)).Bytes();
}

}  // namespace quorate::redis
