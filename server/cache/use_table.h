#ifndef SERVER_CACHE_USE_TABLE_H_
#define SERVER_CACHE_USE_TABLE_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "common/executor.h"

namespace quorate {

// Remembers how recently or how often the keys of one partition were used, in one byte for each
// hash slot. Keys that share a slot seem hotter than they are.
//
// With LRU a slot holds a coarse time, which advances with the number of keys used. With LFU it
// holds a count. Both are halved now and then, as in TinyLFU (Einziger, Friedman and Manes, 2017,
// section 3.3). A VictimChooser owns it. It is not thread-safe.
class UseTable {
 public:
  static constexpr size_t kSlotsMin = 256;

  UseTable(bool counts, const Clock* clock) : counts_(counts), clock_(clock) {}

  // Grows to suit that many keys, but not beyond `bytes_max`. Until then, it notes nothing.
  void Reserve(uint64_t keys, size_t bytes_max);
  // Forgets all uses, and frees the memory.
  void Clear();
  void Note(uint64_t hash);

  // A higher value is hotter, and 0 means that no use is known.
  [[nodiscard]] uint8_t HeatOf(uint64_t hash) const {
    return slots_.empty() ? 0 : slots_[hash & (slots_.size() - 1)];
  }
  // Returns about when the key was last used, or 0 if that is unknown, as always with LFU.
  [[nodiscard]] WallMicros UsedAt(uint64_t hash) const { return began_.at(HeatOf(hash)); }
  [[nodiscard]] size_t bytes() const { return slots_.size(); }

 private:
  void Halve();

  const bool counts_;
  const Clock* const clock_;
  std::vector<uint8_t> slots_;  // none, or a power of two
  uint64_t uses_ = 0;           // since the last tick (LRU) or halving (LFU)
  uint8_t tick_ = 1;
  std::array<WallMicros, UINT8_MAX + 1> began_{};  // by tick
};

}  // namespace quorate

#endif  // SERVER_CACHE_USE_TABLE_H_
