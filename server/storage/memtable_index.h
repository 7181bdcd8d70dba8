#ifndef SERVER_STORAGE_MEMTABLE_INDEX_H_
#define SERVER_STORAGE_MEMTABLE_INDEX_H_

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string_view>

#include "absl/container/btree_set.h"
#include "absl/container/inlined_vector.h"
#include "absl/functional/function_ref.h"
#include "common/mutex.h"

namespace quorate {

// An entry's sort key. Entries sort by ascending key, then by descending tag.
struct MemtableKey {
  // Parses RocksDB's internal key: the key, then the tag (8 bytes, little-endian).
  static MemtableKey Of(std::string_view internal_key);
  // Parses an entry, which starts with a LEB128 length and the internal key.
  static MemtableKey OfEntry(const char* entry);

  std::string_view key;
  uint64_t tag = 0;  // sequence number and kind
};

// The header directly before an entry's bytes. It links the entries of one key.
struct MemtableEntry {
  [[nodiscard]] const char* bytes() const { return reinterpret_cast<const char*>(this + 1); }
  [[nodiscard]] MemtableKey place() const { return MemtableKey::OfEntry(bytes()); }

  std::atomic<MemtableEntry*> older{nullptr};
  std::atomic<MemtableEntry*> newer{nullptr};
};

// The non-empty list of one key's entries.
struct KeyHistory {
  [[nodiscard]] std::string_view key() const { return oldest.load()->place().key; }
  // Returns the newest entry with at most this tag, or null. It is linear in the newer entries.
  [[nodiscard]] MemtableEntry* AtMost(uint64_t tag) const;

  std::atomic<MemtableEntry*> newest;
  std::atomic<MemtableEntry*> oldest;
  std::atomic<uint64_t> entries;
  // Only the writer uses this, to avoid reading the newest entry.
  uint64_t tag_max;
};

// The sorted index of a memtable, which owns it and the memory of all entries and histories.
// Nothing is ever removed. It allows any number of writers and readers.
//
// Keys that share their first 8 bytes, which name a replica or a group, have a tree with locks of
// its own. So threads that work on different replicas never wait for each other.
class MemtableIndex {
 public:
  // A reader fetches up to this many keys in one search.
  static constexpr size_t kKeysAtOnce = 16;
  using Keys = absl::InlinedVector<const KeyHistory*, kKeysAtOnce>;

  // Returns false if that key and tag already exist. `allocate` provides memory for a KeyHistory.
  bool Insert(MemtableEntry* entry, absl::FunctionRef<void*()> allocate);

  // Returns null if the key has no entry.
  [[nodiscard]] const KeyHistory* Find(std::string_view key) const;
  // These return the next keys from `key`, inclusive. The nearest is last in the result.
  [[nodiscard]] Keys From(std::string_view key) const;
  [[nodiscard]] Keys BackFrom(std::string_view key) const;
  [[nodiscard]] Keys BackFromEnd() const;

  // Counts the entries in [begin, end). It is linear in the number of keys there.
  [[nodiscard]] uint64_t EntriesBetween(std::string_view begin, std::string_view end) const;
  // Estimates the trees' memory use.
  [[nodiscard]] size_t bytes() const { return keys_.load() * kBytesOfKey; }

 private:
  // A key's first 31 bytes and its length (capped at 32), as integers that sort like the key. They
  // decide most comparisons without reading the entry, which is rarely in the CPU cache.
  using Head = std::array<uint64_t, 4>;
  struct Slot {
    [[nodiscard]] std::string_view key() const { return history->key(); }

    Head head;
    KeyHistory* history;
  };
  struct SearchKey {
    explicit SearchKey(std::string_view key);
    [[nodiscard]] std::string_view key() const { return whole; }

    Head head{};
    std::string_view whole;
  };
  struct Less {
    using is_transparent = void;
    template <class Left, class Right>
    bool operator()(const Left& left, const Right& right) const;
  };
  using Slots = absl::btree_set<Slot, Less>;
  // The keys with one prefix, the first word of their heads.
  struct Tree {
    // These append keys, the nearest first, until there are kKeysAtOnce.
    void From(const SearchKey& key, Keys* keys) const;
    void BackFrom(const SearchKey* key, Keys* keys) const;  // null: from the end

    uint64_t prefix = 0;
    Tree* next_in_bucket = nullptr;
    // Held for a whole insertion. A replica has one writer at a time, so it is uncontended.
    Mutex writer_mutex;
    // Guards the structure of `slots`, and a reader holds it for one search. The writer takes it
    // only to add a new key, so a batch of writes does not block readers.
    mutable Mutex mutex;
    Slots slots;
  };
  // Sequential inserts leave tree nodes full, and random ones two thirds full.
  static constexpr size_t kBytesOfKey = sizeof(Slot) * 3 / 2;
  static constexpr size_t kBuckets = 509;

  // Takes no lock. Returns null if no key has the prefix.
  [[nodiscard]] Tree* FindTree(uint64_t prefix) const;
  [[nodiscard]] Tree& FindOrAddTree(uint64_t prefix);
  // These return the nearest tree beyond `prefix`, or null.
  [[nodiscard]] const Tree* TreeAfter(uint64_t prefix) const;
  [[nodiscard]] const Tree* TreeBefore(uint64_t prefix) const;
  // Like BackFrom. A null `key` is after all others with the prefix.
  [[nodiscard]] Keys BackFrom(uint64_t prefix, const SearchKey* key) const;

  // Taken only to add a tree, and to step from one to the next.
  mutable Mutex trees_mutex_;
  std::map<uint64_t, Tree> trees_ ABSL_GUARDED_BY(trees_mutex_);
  // The same trees by prefix modulo kBuckets, as lists that grow at the front.
  std::array<std::atomic<Tree*>, kBuckets> buckets_{};
  std::atomic<size_t> keys_{0};
};

}  // namespace quorate

#endif  // SERVER_STORAGE_MEMTABLE_INDEX_H_
