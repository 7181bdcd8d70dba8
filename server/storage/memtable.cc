#include "server/storage/memtable.h"

#include <rocksdb/memtablerep.h>
#include <rocksdb/options.h>
#include <rocksdb/slice.h>

#include <atomic>
#include <cstddef>
#include <forward_list>
#include <memory>
#include <new>
#include <utility>

#include "common/mutex.h"
#include "raft/check.h"
#include "server/runtime/process_memory.h"
#include "server/storage/memtable_index.h"

namespace quorate {
namespace {

thread_local std::string* t_offered_buffer = nullptr;

MemtableKey PlaceOf(const rocksdb::Slice& internal_key, const char* encoded) {
  return encoded != nullptr ? MemtableKey::OfEntry(encoded)
                            : MemtableKey::Of(internal_key.ToStringView());
}

// Sees all that was inserted before it was last positioned, which is all that its reader may see.
class MemtableIterator : public rocksdb::MemTableRep::Iterator {
 public:
  explicit MemtableIterator(const MemtableIndex* index) : index_(index) {}

  [[nodiscard]] bool Valid() const override { return entry_ != nullptr; }
  [[nodiscard]] const char* key() const override { return entry_->bytes(); }
  void Next() override { Step(Way::kForward); }
  void Prev() override { Step(Way::kBack); }
  void SeekToFirst() override { Begin(Way::kForward, index_->From({})); }
  void SeekToLast() override { Begin(Way::kBack, index_->BackFromEnd()); }

  void Seek(const rocksdb::Slice& internal_key, const char* encoded) override {
    const MemtableKey sought = PlaceOf(internal_key, encoded);
    Begin(Way::kForward, index_->From(sought.key));
    if (!Valid() || history_->key() != sought.key) {
      return;
    }
    entry_ = history_->AtMost(sought.tag);
    if (!Valid()) {
      LeaveKey(Way::kForward);
    }
  }

  void SeekForPrev(const rocksdb::Slice& internal_key, const char* encoded) override {
    const MemtableKey sought = PlaceOf(internal_key, encoded);
    Begin(Way::kBack, index_->BackFrom(sought.key));
    if (!Valid() || history_->key() != sought.key) {
      return;
    }
    if (const MemtableEntry* const not_before = history_->AtMost(sought.tag)) {
      entry_ = not_before;
    }
    while (Valid() && entry_->place().tag < sought.tag) {
      entry_ = entry_->newer.load();
    }
    if (!Valid()) {
      LeaveKey(Way::kBack);
    }
  }

 private:
  enum class Way : uint8_t { kForward, kBack };

  void Begin(Way way, MemtableIndex::Keys keys) {
    way_ = way;
    ahead_ = std::move(keys);
    EnterKey();
  }

  void Step(Way way) {
    entry_ = (way == Way::kForward ? entry_->older : entry_->newer).load();
    if (!Valid()) {
      LeaveKey(way);
    }
  }

  void LeaveKey(Way way) {
    if (way != way_ || ahead_.empty()) {
      way_ = way;
      const std::string_view left = history_->key();
      ahead_ = way == Way::kForward ? index_->From(left) : index_->BackFrom(left);
      ahead_.pop_back();  // that key itself
    }
    EnterKey();
  }

  void EnterKey() {
    if (ahead_.empty()) {
      entry_ = nullptr;
      return;
    }
    history_ = ahead_.back();
    ahead_.pop_back();
    entry_ = (way_ == Way::kForward ? history_->newest : history_->oldest).load();
  }

  const MemtableIndex* const index_;
  const KeyHistory* history_ = nullptr;
  const MemtableEntry* entry_ = nullptr;
  Way way_ = Way::kForward;
  MemtableIndex::Keys ahead_;
};

// Frees the object that it is the first base of, as the last step of that object's destructor.
class FreedOnDestruction {
 public:
  explicit FreedOnDestruction(void* memory) : memory_(memory) {}
  ~FreedOnDestruction() { ::operator delete(memory_); }
  FreedOnDestruction(const FreedOnDestruction&) = delete;
  FreedOnDestruction& operator=(const FreedOnDestruction&) = delete;

 private:
  void* const memory_;
};

// RocksDB destroys an iterator that it wanted in an arena, and does not delete it. But its public
// headers give no way to allocate there.
class ArenaIterator final : private FreedOnDestruction, public MemtableIterator {
 public:
  static ArenaIterator* Make(const MemtableIndex* index) {
    void* const memory = ::operator new(sizeof(ArenaIterator));
    return new (memory) ArenaIterator(memory, index);
  }
  // GCC's sanitizer would write to the object once more, behind the destructors of its bases.
  __attribute__((no_sanitize("vptr"))) ~ArenaIterator() override {}

 private:
  ArenaIterator(void* memory, const MemtableIndex* index)
      : FreedOnDestruction(memory), MemtableIterator(index) {}
};

// For MemTableRep::Get, which alone can read the key that RocksDB looks up: the entries of that
// key. Get asks for a new iterator each time and never deletes it, so each thread has one.
class LookupIterator final : public rocksdb::MemTableRep::Iterator {
 public:
  static LookupIterator* OfThisThread(const MemtableIndex* index) {
    alignas(LookupIterator) thread_local std::byte memory[sizeof(LookupIterator)];
    return ::new (memory) LookupIterator(index);
  }
  // Should a later RocksDB delete it.
  static void operator delete(void* /*memory*/) {}
  static void* operator new(size_t) = delete;

  [[nodiscard]] bool Valid() const override { return entry_ != nullptr; }
  [[nodiscard]] const char* key() const override { return entry_->bytes(); }
  void Next() override { entry_ = entry_->older.load(); }
  void Seek(const rocksdb::Slice& internal_key, const char* encoded) override {
    const MemtableKey sought = PlaceOf(internal_key, encoded);
    const KeyHistory* const history = index_->Find(sought.key);
    entry_ = history == nullptr ? nullptr : history->AtMost(sought.tag);
  }
  void Prev() override { Refuse(); }
  void SeekForPrev(const rocksdb::Slice& /*key*/, const char* /*encoded*/) override { Refuse(); }
  void SeekToFirst() override { Refuse(); }
  void SeekToLast() override { Refuse(); }

 private:
  explicit LookupIterator(const MemtableIndex* index) : index_(index) {}
  static void Refuse() { QUORATE_CHECK(false, "a lookup reads one key"); }

  const MemtableIndex* const index_;
  const MemtableEntry* entry_ = nullptr;
};

class BTreeMemtable final : public rocksdb::MemTableRep {
 public:
  using MemTableRep::MemTableRep;

  rocksdb::KeyHandle Allocate(size_t size, char** bytes) override {
    size += sizeof(MemtableEntry);
    const size_t offered = t_offered_buffer == nullptr ? 0 : t_offered_buffer->size();
    void* const memory = size <= offered && size >= offered - (offered / 8) ? TakeOfferedBuffer()
                                                                            : AllocateAligned(size);
    *bytes = static_cast<char*>(memory) + sizeof(MemtableEntry);
    return new (memory) MemtableEntry;
  }
  void Insert(rocksdb::KeyHandle entry) override { InsertKey(entry); }
  bool InsertKey(rocksdb::KeyHandle entry) override {
    return index_.Insert(static_cast<MemtableEntry*>(entry),
                         [this] { return AllocateAligned(sizeof(KeyHistory)); });
  }
  void InsertConcurrently(rocksdb::KeyHandle entry) override { InsertKey(entry); }
  bool InsertKeyConcurrently(rocksdb::KeyHandle entry) override { return InsertKey(entry); }

  [[nodiscard]] bool Contains(const char* entry) const override {
    const MemtableKey sought = MemtableKey::OfEntry(entry);
    const KeyHistory* const history = index_.Find(sought.key);
    const MemtableEntry* const found = history == nullptr ? nullptr : history->AtMost(sought.tag);
    return found != nullptr && found->place().tag == sought.tag;
  }

  // Of whole keys, and exact.
  uint64_t ApproximateNumEntries(const rocksdb::Slice& begin, const rocksdb::Slice& end) override {
    return index_.EntriesBetween(MemtableKey::Of(begin.ToStringView()).key,
                                 MemtableKey::Of(end.ToStringView()).key);
  }
  size_t ApproximateMemoryUsage() override { return index_.bytes() + taken_bytes_; }

  Iterator* GetIterator(rocksdb::Arena* arena) override {
    return arena != nullptr ? ArenaIterator::Make(&index_) : new MemtableIterator(&index_);
  }
  // Without a prefix extractor only Get asks for this.
  Iterator* GetDynamicPrefixIterator(rocksdb::Arena* arena) override {
    return arena != nullptr ? GetIterator(arena) : LookupIterator::OfThisThread(&index_);
  }

 private:
  void* TakeOfferedBuffer() {
    taken_bytes_ += t_offered_buffer->size();
    const MutexLock lock(&mutex_);
    return taken_.emplace_front(std::exchange(*t_offered_buffer, {})).data();
  }
  // From the memtable's arena, which MemTableRep offers unaligned only.
  void* AllocateAligned(size_t size) {
    constexpr size_t kAlignment = alignof(MemtableEntry);
    static_assert(kAlignment == alignof(KeyHistory));
    size_t room = size + kAlignment - 1;
    char* bytes = nullptr;
    MemTableRep::Allocate(room, &bytes);
    // Concurrent writers get their memory from different parts of the arena.
    thread_local PagePrefaulter pages;
    pages.Expect(bytes, room);
    void* memory = bytes;
    return std::align(kAlignment, size, memory, room);
  }

  Mutex mutex_;
  std::forward_list<std::string> taken_ ABSL_GUARDED_BY(mutex_);
  std::atomic<size_t> taken_bytes_{0};
  MemtableIndex index_;
};

class BTreeMemtableFactory final : public rocksdb::MemTableRepFactory {
 public:
  using MemTableRepFactory::CreateMemTableRep;

  [[nodiscard]] const char* Name() const override { return "quorate.BTreeMemtable"; }
  rocksdb::MemTableRep* CreateMemTableRep(const rocksdb::MemTableRep::KeyComparator& /*order*/,
                                          rocksdb::Allocator* allocator,
                                          const rocksdb::SliceTransform* /*prefixes*/,
                                          rocksdb::Logger* /*logger*/) override {
    return new BTreeMemtable(allocator);
  }
  [[nodiscard]] bool IsInsertConcurrentlySupported() const override { return true; }
  [[nodiscard]] bool CanHandleDuplicatedKey() const override { return true; }
};

}  // namespace

void OfferMemtableBuffer(std::string* buffer) { t_offered_buffer = buffer; }

void UseBTreeMemtables(rocksdb::Options* options) {
  options->memtable_factory = std::make_shared<BTreeMemtableFactory>();
}

}  // namespace quorate
