// The order of a memtable's entries.
#ifndef SERVER_STORAGE_MEMTABLE_INDEX_H_
#define SERVER_STORAGE_MEMTABLE_INDEX_H_

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string_view>

#include "absl/container/btree_set.h"
#include "absl/container/inlined_vector.h"
#include "absl/functional/function_ref.h"
#include "common/mutex.h"

namespace quorate {

// An entry's place: keys ascend, and within a key the tags descend.
struct MemtableKey {
  // From RocksDB's internal key: the key, then the tag (8, little-endian).
  static MemtableKey Of(std::string_view internal_key);
  // From the start of an entry, which is its internal key behind the length (LEB128).
  static MemtableKey OfEntry(const char* entry);

  std::string_view key;
  uint64_t tag = 0;  // sequence number and kind
};

// Stands right before the bytes of an entry, and links those of one key.
struct MemtableEntry {
  [[nodiscard]] const char* bytes() const { return reinterpret_cast<const char*>(this + 1); }
  [[nodiscard]] MemtableKey place() const { return MemtableKey::OfEntry(bytes()); }

  std::atomic<MemtableEntry*> older{nullptr};
  std::atomic<MemtableEntry*> newer{nullptr};
};

// The entries of one key; at least one.
struct KeyHistory {
  [[nodiscard]] std::string_view key() const { return oldest.load()->place().key; }
  // The newest entry whose tag is at most this one; null: none. Takes a step for each newer one.
  [[nodiscard]] MemtableEntry* AtMost(uint64_t tag) const;

  std::atomic<MemtableEntry*> newest;
  std::atomic<MemtableEntry*> oldest;
  std::atomic<uint64_t> entries;
  // The writer's: spares it a look at the newest entry.
  uint64_t tag_max;
};

// Owned by one memtable, whose memory holds all entries and histories for as long as this lives.
// Nothing is ever removed. One thread at a time inserts, any number read.
//
// The lock covers the tree's shape only. Readers hold it for one search. The writer needs none to
// search, nor to add to a known key, so a batch of writes does not keep readers out.
class MemtableIndex {
 public:
  // Keys that are taken from the tree at once.
  static constexpr size_t kKeysAtOnce = 16;
  using Keys = absl::InlinedVector<const KeyHistory*, kKeysAtOnce>;

  // False: an entry of that key and tag is there, and stays. `allocate` gives memory for a history.
  bool Insert(MemtableEntry* entry, absl::FunctionRef<void*()> allocate);

  // Null: the key has no entry.
  [[nodiscard]] const KeyHistory* Find(std::string_view key) const;
  // The next keys from `key` on, with it if it is there; the nearest is last in the result.
  [[nodiscard]] Keys From(std::string_view key) const;
  [[nodiscard]] Keys BackFrom(std::string_view key) const;
  [[nodiscard]] Keys BackFromEnd() const;

  // Of the keys from `begin` to before `end`. Takes a step for each of those keys.
  [[nodiscard]] uint64_t EntriesBetween(std::string_view begin, std::string_view end) const;
  // Of the tree, about.
  [[nodiscard]] size_t bytes() const { return keys_.load() * kBytesOfKey; }

 private:
  // A key's first 31 bytes and its length up to 32, as numbers in the order of the keys. They
  // decide most comparisons without a look at the entry, which is seldom in the processor's cache.
  using Head = std::array<uint64_t, 4>;
  struct Slot {
    [[nodiscard]] std::string_view key() const { return history->key(); }

    Head head;
    KeyHistory* history;
  };
  struct Sought {
    explicit Sought(std::string_view key);
    [[nodiscard]] std::string_view key() const { return whole; }

    Head head{};
    std::string_view whole;
  };
  struct Less {
    using is_transparent = void;
    template <class Left, class Right>
    bool operator()(const Left& left, const Right& right) const;
  };
  using Tree = absl::btree_set<Slot, Less>;
  // Keys that come in order leave nodes full, others two thirds.
  static constexpr size_t kBytesOfKey = sizeof(Slot) * 3 / 2;

  [[nodiscard]] Keys Before(Tree::const_iterator end) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  mutable Mutex mutex_;
  Tree tree_;
  // Read before and written behind each insertion, so it also hands the tree to the next writer.
  std::atomic<size_t> keys_{0};
};

}  // namespace quorate

#endif  // SERVER_STORAGE_MEMTABLE_INDEX_H_
