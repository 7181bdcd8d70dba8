#include "server/cache/use_table.h"

#include <algorithm>
#include <utility>

namespace quorate {
namespace {

constexpr uint64_t kSlotsPerKeyMin = 3;
// A tick ends when one in this many slots has its time.
constexpr size_t kTicksPerTable = 128;
constexpr uint8_t kCountMax = 15;
constexpr uint64_t kUsesPerSlotUntilHalving = 3;

}  // namespace

void UseTable::Reserve(uint64_t keys, size_t bytes_max) {
  slots_.resize(std::max(slots_.size(), kSlotsMin));
  while (slots_.size() < keys * kSlotsPerKeyMin && 2 * slots_.size() <= bytes_max) {
    if (counts_) {
      Halve();  // otherwise new keys would inherit more with each doubling
    }
    const size_t half = slots_.size();
    slots_.resize(2 * half);
    std::copy_n(slots_.data(), half, slots_.data() + half);
  }
}

void UseTable::Clear() {
  slots_ = std::vector<uint8_t>();
  uses_ = 0;
}

void UseTable::Note(uint64_t hash) {
  if (slots_.empty()) {
    return;
  }
  uint8_t& slot = slots_[hash & (slots_.size() - 1)];
  if (counts_) {
    slot = std::min(static_cast<uint8_t>(slot + 1), kCountMax);
    if (++uses_ >= slots_.size() * kUsesPerSlotUntilHalving) {
      Halve();
    }
    return;
  }
  if (std::exchange(slot, tick_) == tick_) {
    return;
  }
  if (uses_++ == 0) {
    began_.at(tick_) = clock_->WallNow();
  }
  if (uses_ >= slots_.size() / kTicksPerTable) {
    if (tick_ == UINT8_MAX) {
      Halve();
    }
    ++tick_;
    uses_ = 0;
  }
}

void UseTable::Halve() {
  // The fixed length lets the compiler use vector instructions.
  for (size_t start = 0; start < slots_.size(); start += kSlotsMin) {
    uint8_t* const part = &slots_[start];
    for (size_t i = 0; i < kSlotsMin; ++i) {
      part[i] /= 2;
    }
  }
  tick_ /= 2;
  for (size_t tick = 1; tick <= tick_; ++tick) {
    began_.at(tick) = began_.at(2 * tick);
  }
  uses_ = 0;
}

}  // namespace quorate
