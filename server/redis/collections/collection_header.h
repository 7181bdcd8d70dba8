#ifndef SERVER_REDIS_COLLECTIONS_COLLECTION_HEADER_H_
#define SERVER_REDIS_COLLECTIONS_COLLECTION_HEADER_H_

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::redis {

// The value of a collection's key (docs/internals/formats.md). It owns none of its strings.
struct CollectionHeader {
  // Returns nothing if the value is malformed.
  [[nodiscard]] static std::optional<CollectionHeader> Decode(std::string_view value);
  [[nodiscard]] std::string Encode() const;

  char type = 0;
  std::string_view id{};  // empty if there are no pages
  uint64_t last_page = 0;
  std::string_view metadata{};
  std::array<std::string_view, 2> roots{};
};

// Takes the value of any user's key. Returns nothing unless that is a collection with pages.
[[nodiscard]] std::string_view CollectionIdOf(std::string_view value);
// Takes the value of any user's key, and estimates the bytes of the pages below it.
[[nodiscard]] uint64_t PageBytesOf(std::string_view value);

}  // namespace quorate::redis

#endif  // SERVER_REDIS_COLLECTIONS_COLLECTION_HEADER_H_
