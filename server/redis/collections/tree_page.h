#ifndef SERVER_REDIS_COLLECTIONS_TREE_PAGE_H_
#define SERVER_REDIS_COLLECTIONS_TREE_PAGE_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::redis {

// A page of a Tree, while a command has it in memory.
struct TreePage {
  // In a leaf this is an element. In an inner page it is a link to a child, whose keys are at least
  // `key` and below that of the next link. The first link has no key.
  struct Entry {
    std::string key{};
    std::string value{};
    uint64_t count = 1;                 // of the elements in or below this entry
    uint64_t bytes = 0;                 // of their keys and values
    uint64_t number = 0;                // of the child; 0: it has not been stored yet
    std::unique_ptr<TreePage> child{};  // null unless it is in memory
  };

  // A page splits above this size, unless it has too few entries.
  static constexpr size_t kBytes = 1024;
  // An entry counts this much more than its key and value.
  static constexpr size_t kEntryBytes = 8;

  // Returns nothing if the page is malformed. An empty leaf is stored as no bytes.
  [[nodiscard]] static std::optional<TreePage> Decode(std::string_view stored);
  [[nodiscard]] std::string Encode() const;

  [[nodiscard]] size_t Size() const;
  [[nodiscard]] size_t MemoryBytes() const { return Size() + entries.size() * sizeof(Entry); }
  // Returns the sum of `count` or `bytes`.
  [[nodiscard]] uint64_t Sum(uint64_t Entry::* field) const;

  uint64_t height = 0;  // 0: a leaf
  std::vector<Entry> entries{};
  bool is_changed = false;  // if so, its ancestors are too
};

}  // namespace quorate::redis

#endif  // SERVER_REDIS_COLLECTIONS_TREE_PAGE_H_
