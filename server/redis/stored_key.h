// How a Redis keyspace stores its data as ordinary records (docs/internals/formats.md).
#ifndef SERVER_REDIS_STORED_KEY_H_
#define SERVER_REDIS_STORED_KEY_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace quorate::redis {

// The first byte of a stored key. A script's SHA-1 follows in hexadecimal.
inline constexpr char kUserKeyKind = 'k';
inline constexpr char kScriptKind = 's';
// A collection with pages has a random id, which follows these kinds. The value of its owner record
// is the stored key of its header. In a cluster, the top bits of the id are that key's slot.
inline constexpr char kOwnerKind = 'o';
inline constexpr char kPageKind = 'p';
inline constexpr size_t kCollectionIdBytes = 16;
// A user's key is stored as its kind, its database, its position and its name. The position is a
// 48-bit hash of the name.
inline constexpr size_t kKeyPrefixBytes = 8;
inline constexpr uint64_t kPositions = uint64_t{1} << 48;
// A stored key has at most 4 KiB, as in other keyspaces.
inline constexpr size_t kKeyNameBytesMax = 4096 - kKeyPrefixBytes;
// The first byte of the value of a user's key.
inline constexpr char kStringType = 's';
inline constexpr char kHashType = 'h';
inline constexpr char kListType = 'l';
inline constexpr char kSetType = 'e';
inline constexpr char kSortedSetType = 'z';
inline constexpr char kStreamType = 'x';

// With routing = redis-cluster, the top bits of a position are the slot.
[[nodiscard]] uint32_t SlotOfPosition(uint64_t position);
[[nodiscard]] uint64_t FirstPositionOf(uint32_t slot);

[[nodiscard]] std::string StoredKey(uint32_t database, std::string_view name);
[[nodiscard]] std::string StoredKeyInCluster(std::string_view name);
// Returns the lowest stored key of a slot. Requests are routed by it.
[[nodiscard]] std::string KeyAtSlot(uint32_t slot);
// Returns the lowest stored key at a position. kPositions gives the end of the database.
[[nodiscard]] std::string KeyAtPosition(uint32_t database, uint64_t position);
[[nodiscard]] uint64_t PositionOfKey(std::string_view stored_key);
[[nodiscard]] std::string_view NameOfKey(std::string_view stored_key);

[[nodiscard]] std::string OwnerKey(std::string_view id);
// Pages sort by their numbers, which begin at 1.
[[nodiscard]] std::string PageKey(std::string_view id, uint64_t number);

}  // namespace quorate::redis

#endif  // SERVER_REDIS_STORED_KEY_H_
