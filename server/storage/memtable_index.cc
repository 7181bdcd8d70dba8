#include "server/storage/memtable_index.h"

#include <endian.h>

#include <algorithm>
#include <cstring>
#include <iterator>
#include <new>

namespace quorate {
namespace {

constexpr size_t kTagBytes = 8;
constexpr size_t kHeadKeyBytes = 31;
// In the place of the length: the key goes on behind its head.
constexpr uint64_t kLongerThanHead = kHeadKeyBytes + 1;

// Links the new entry first, so that a reader who meets it can go on in both directions.
bool AddToHistory(MemtableEntry* entry, uint64_t tag, KeyHistory* history) {
  // RocksDB compares sequence numbers only, without the type in a tag's lowest byte.
  constexpr uint64_t kType = 0xff;
  tag |= kType;
  const bool is_newest = tag > (history->tag_max | kType);
  MemtableEntry* const older = is_newest ? history->newest.load() : history->AtMost(tag);
  if (!is_newest && older != nullptr && (older->place().tag | kType) == tag) {
    return false;
  }
  history->tag_max = std::max(history->tag_max, tag);
  std::atomic<MemtableEntry*>& from_older = older != nullptr ? older->newer : history->oldest;
  MemtableEntry* const newer = is_newest ? nullptr : from_older.load();
  std::atomic<MemtableEntry*>& from_newer = newer != nullptr ? newer->older : history->newest;
  entry->older.store(older, std::memory_order_relaxed);
  entry->newer.store(newer, std::memory_order_relaxed);
  from_older.store(entry, std::memory_order_release);
  from_newer.store(entry, std::memory_order_release);
  history->entries.store(history->entries.load() + 1, std::memory_order_relaxed);
  return true;
}

}  // namespace

MemtableKey MemtableKey::Of(std::string_view internal_key) {
  const size_t size = internal_key.size() - kTagBytes;
  uint64_t tag = 0;
  std::memcpy(&tag, internal_key.data() + size, kTagBytes);
  return {.key = internal_key.substr(0, size), .tag = le64toh(tag)};
}

MemtableKey MemtableKey::OfEntry(const char* entry) {
  size_t size = 0;
  for (int shift = 0;; shift += 7) {
    const auto byte = static_cast<unsigned char>(*entry++);
    size |= size_t{byte & 0x7fu} << shift;
    if (byte < 0x80) {
      return Of({entry, size});
    }
  }
}

MemtableEntry* KeyHistory::AtMost(uint64_t tag) const {
  MemtableEntry* entry = newest.load();
  if (entry->place().tag <= tag) {
    return entry;
  }
  // RocksDB seeks behind all entries of a key to pass over it, however many there are.
  if (oldest.load()->place().tag > tag) {
    return nullptr;
  }
  while (entry != nullptr && entry->place().tag > tag) {
    entry = entry->older.load();
  }
  return entry;
}

MemtableIndex::SearchKey::SearchKey(std::string_view key) : whole(key) {
  key.copy(reinterpret_cast<char*>(head.data()), kHeadKeyBytes);
  for (uint64_t& word : head) {
    word = be64toh(word);
  }
  head.back() |= std::min<uint64_t>(key.size(), kLongerThanHead);
}

template <class Left, class Right>
bool MemtableIndex::Less::operator()(const Left& left, const Right& right) const {
  for (size_t i = 0; i < left.head.size(); ++i) {
    if (left.head[i] != right.head[i]) {
      return left.head[i] < right.head[i];
    }
  }
  return (left.head.back() & 0xff) == kLongerThanHead && left.key() < right.key();
}

void MemtableIndex::Tree::From(const SearchKey& key, Keys* keys) const {
  const MutexLock lock(&mutex);
  for (auto at = slots.lower_bound(key); at != slots.end() && keys->size() < kKeysAtOnce; ++at) {
    keys->push_back(at->history);
  }
}

void MemtableIndex::Tree::BackFrom(const SearchKey* key, Keys* keys) const {
  const MutexLock lock(&mutex);
  auto at = key == nullptr ? slots.end() : slots.upper_bound(*key);
  while (at != slots.begin() && keys->size() < kKeysAtOnce) {
    keys->push_back((--at)->history);
  }
}

MemtableIndex::Tree* MemtableIndex::FindTree(uint64_t prefix) const {
  Tree* tree = buckets_[prefix % kBuckets].load(std::memory_order_acquire);
  while (tree != nullptr && tree->prefix != prefix) {
    tree = tree->next_in_bucket;
  }
  return tree;
}

MemtableIndex::Tree& MemtableIndex::FindOrAddTree(uint64_t prefix) {
  if (Tree* const tree = FindTree(prefix)) {
    return *tree;
  }
  const MutexLock lock(&trees_mutex_);
  const auto [place, is_new] = trees_.try_emplace(prefix);
  Tree& tree = place->second;
  if (is_new) {
    tree.prefix = prefix;
    tree.next_in_bucket = buckets_[prefix % kBuckets].load();
    buckets_[prefix % kBuckets].store(&tree, std::memory_order_release);
  }
  return tree;
}

const MemtableIndex::Tree* MemtableIndex::TreeAfter(uint64_t prefix) const {
  const MutexLock lock(&trees_mutex_);
  const auto next = trees_.upper_bound(prefix);
  return next == trees_.end() ? nullptr : &next->second;
}

const MemtableIndex::Tree* MemtableIndex::TreeBefore(uint64_t prefix) const {
  const MutexLock lock(&trees_mutex_);
  const auto next = trees_.lower_bound(prefix);
  return next == trees_.begin() ? nullptr : &std::prev(next)->second;
}

bool MemtableIndex::Insert(MemtableEntry* entry, absl::FunctionRef<void*()> allocate) {
  const MemtableKey place = entry->place();
  const SearchKey sought(place.key);
  Tree& tree = FindOrAddTree(sought.head[0]);
  const MutexLock writer_lock(&tree.writer_mutex);
  const auto next = tree.slots.lower_bound(sought);
  if (next != tree.slots.end() && !Less()(sought, *next)) {
    return AddToHistory(entry, place.tag, next->history);
  }
  auto* const history = new (allocate()) KeyHistory{entry, entry, 1, place.tag};
  keys_.fetch_add(1, std::memory_order_relaxed);
  const MutexLock lock(&tree.mutex);
  tree.slots.insert(next, Slot{sought.head, history});
  return true;
}

const KeyHistory* MemtableIndex::Find(std::string_view key) const {
  const SearchKey sought(key);
  const Tree* const tree = FindTree(sought.head[0]);
  if (tree == nullptr) {
    return nullptr;
  }
  const MutexLock lock(&tree->mutex);
  const auto found = tree->slots.find(sought);
  return found == tree->slots.end() ? nullptr : found->history;
}

MemtableIndex::Keys MemtableIndex::From(std::string_view key) const {
  const SearchKey sought(key);
  Keys keys;
  const Tree* tree = FindTree(sought.head[0]);
  tree = tree != nullptr ? tree : TreeAfter(sought.head[0]);
  while (tree != nullptr) {
    tree->From(sought, &keys);
    tree = keys.size() < kKeysAtOnce ? TreeAfter(tree->prefix) : nullptr;
  }
  std::reverse(keys.begin(), keys.end());
  return keys;
}

MemtableIndex::Keys MemtableIndex::BackFrom(uint64_t prefix, const SearchKey* key) const {
  Keys keys;
  const Tree* tree = FindTree(prefix);
  tree = tree != nullptr ? tree : TreeBefore(prefix);
  while (tree != nullptr) {
    tree->BackFrom(key, &keys);
    tree = keys.size() < kKeysAtOnce ? TreeBefore(tree->prefix) : nullptr;
  }
  std::reverse(keys.begin(), keys.end());
  return keys;
}

MemtableIndex::Keys MemtableIndex::BackFrom(std::string_view key) const {
  const SearchKey sought(key);
  return BackFrom(sought.head[0], &sought);
}

MemtableIndex::Keys MemtableIndex::BackFromEnd() const { return BackFrom(UINT64_MAX, nullptr); }

uint64_t MemtableIndex::EntriesBetween(std::string_view begin, std::string_view end) const {
  uint64_t entries = 0;
  Keys keys = From(begin);
  while (!keys.empty() && keys.back()->key() < end) {
    const KeyHistory* const counted = keys.back();
    entries += counted->entries.load();
    if (keys.size() == 1) {
      keys = From(counted->key());
    }
    keys.pop_back();
  }
  return entries;
}

}  // namespace quorate
