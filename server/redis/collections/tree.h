#ifndef SERVER_REDIS_COLLECTIONS_TREE_H_
#define SERVER_REDIS_COLLECTIONS_TREE_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/container/inlined_vector.h"
#include "absl/functional/function_ref.h"
#include "server/redis/collections/page_store.h"
#include "server/redis/collections/tree_page.h"

namespace quorate::redis {

// The elements from rank `begin` to before `end`. The first element has rank 0.
struct Ranks {
  uint64_t begin = 0;
  uint64_t end = UINT64_MAX;
};

// A B+tree whose inner pages count their elements, so that a key or a rank is found in O(log n)
// reads. Either the keys are distinct and sorted as bytes, or all are empty, as in a list.
//
// A Collection owns it, and stores its changes at Save. Once the command has failed, which can
// happen in any call, the tree looks empty and ignores changes.
class Tree {
 public:
  struct Element {
    std::string key;
    std::string value;
  };
  // Returns whether to go on. It must not use this tree, and the views end with the call.
  using Visitor = absl::FunctionRef<bool(std::string_view key, std::string_view value)>;

  explicit Tree(PageStore* store) : store_(store) {}

  [[nodiscard]] uint64_t size() const;
  [[nodiscard]] bool empty() const { return size() == 0; }

  // These three return the value that the key had.
  [[nodiscard]] std::optional<std::string> Find(std::string_view key);
  std::optional<std::string> Put(std::string_view key, std::string_view value);
  std::optional<std::string> Remove(std::string_view key);
  // Returns the number of keys below `key`.
  [[nodiscard]] uint64_t RankOf(std::string_view key);

  // These ignore ranks beyond the end.
  [[nodiscard]] std::optional<Element> At(uint64_t rank);
  void Visit(Ranks ranks, Visitor visit, bool backward = false);
  void SetAt(uint64_t rank, std::string_view value);
  void Erase(Ranks ranks);
  // Inserts before `rank`, or else at the end. A key may be given only at the end.
  void InsertAt(uint64_t rank, std::string_view value, std::string_view key = "");

  // Returns the bytes that these elements take in their leaves. The ranks must exist.
  [[nodiscard]] uint64_t BytesOf(Ranks ranks);
  // Returns a high estimate of what erasing them adds to a command's writes.
  [[nodiscard]] uint64_t CostOfErasing(Ranks ranks);

  [[nodiscard]] TreePage& root() { return root_; }

 private:
  struct Step {
    TreePage* page;
    size_t index;  // in a leaf it may be the end
  };
  // From the root to a leaf. It is empty once the command has failed.
  using Path = absl::InlinedVector<Step, 8>;
  // Where an element was inserted. A tree that grows at one end should leave full pages behind.
  enum class Edge : uint8_t { kNone, kFront, kBack };

  [[nodiscard]] Path Descend(absl::FunctionRef<size_t(const TreePage&)> choose);
  [[nodiscard]] Path PathTo(std::string_view key);
  [[nodiscard]] Path PathAt(uint64_t rank);
  // Returns null if the path ends at no element.
  [[nodiscard]] static TreePage::Entry* ElementOf(const Path& path);
  [[nodiscard]] static uint64_t RankAt(const Path& path);
  void EndLookup(const Path& path);
  bool VisitIn(TreePage& page, Ranks ranks, Visitor visit, bool backward);

  void Insert(const Path& path, std::string_view key, std::string_view value);
  std::string Replace(const Path& path, std::string_view value);
  void EraseIn(TreePage& page, Ranks ranks);
  // Corrects the counts along a path whose leaf has changed, and splits what has grown too large.
  void Repair(const Path& path, Edge edge);
  void RepairRoot(Edge edge);
  static void SplitChild(TreePage& parent, size_t index, Edge edge);
  // Merges the children at `index` and before it, if they are small.
  void MergeChildren(TreePage& parent, size_t index);

  PageStore* store_;
  TreePage root_;
};

}  // namespace quorate::redis

#endif  // SERVER_REDIS_COLLECTIONS_TREE_H_
