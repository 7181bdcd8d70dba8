#ifndef SERVER_REDIS_COLLECTIONS_PAGE_STORE_H_
#define SERVER_REDIS_COLLECTIONS_PAGE_STORE_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "server/redis/collections/held_memory.h"
#include "server/redis/collections/tree_page.h"
#include "server/redis/command.h"

namespace quorate::redis {

// Reads and writes the pages of one collection for one command, and counts their cost.
class PageStore {
 public:
  explicit PageStore(const Environment& environment)
      : environment_(environment), memory_(environment) {}

  [[nodiscard]] bool ok() const { return environment_.records->status().ok(); }
  // Counts one operation on a tree, which adds so many bytes in memory.
  bool Spend(size_t added_bytes = 0);
  void CountCopy(size_t bytes) { SpendSteps(environment_, bytes / 8); }
  [[nodiscard]] bool HoldsMuch() const;

  [[nodiscard]] TreePage Decode(std::string_view stored);
  // Returns null once the command has failed.
  [[nodiscard]] TreePage* Child(TreePage& parent, size_t index);
  // Drops a child from memory, unless it is changed.
  void Unload(TreePage::Entry& link);
  // Notes that a child and all below it are no longer needed.
  void Free(TreePage& parent, size_t index);
  // Writes the changed pages below `page`, and deletes those that were freed.
  void WriteBelow(TreePage& page);
  void ReportDamage();

  // These are part of the collection's header.
  std::string id;  // empty while there are no pages
  uint64_t last_number = 0;

 private:
  const Environment& environment_;
  HeldMemory memory_;
  std::vector<uint64_t> freed_;
};

}  // namespace quorate::redis

#endif  // SERVER_REDIS_COLLECTIONS_PAGE_STORE_H_
