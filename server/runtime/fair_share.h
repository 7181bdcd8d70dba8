#ifndef SERVER_RUNTIME_FAIR_SHARE_H_
#define SERVER_RUNTIME_FAIR_SHARE_H_

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>

#include "raft/types.h"

namespace quorate {

// Whether a consumer that holds `own` of a shared resource may take more, when `all` of the
// capacity `most` is in use. It may while at least `own` is still free (Choudhury and Hahne,
// "Dynamic queue length thresholds for shared-memory packet switches", IEEE/ACM Transactions on
// Networking, 1998). So a flooding or stuck consumer ends up with half, and the others share the
// rest by the same rule. No fixed share is reserved for idle consumers.
[[nodiscard]] constexpr bool MayTakeMore(size_t own, size_t all, size_t most) {
  return own == 0 || (all < most && own <= most - all);
}

// Limits concurrent requests so that no partition takes all slots. Thread-safe and lock-free.
class FairSlots {
 public:
  explicit FairSlots(size_t most) : most_(most) {}

  // Returns a slot, or null if the group may have no more. Dropping the pointer frees the slot, and
  // is safe after this object is destroyed.
  [[nodiscard]] std::shared_ptr<void> Take(GroupId group) {
    std::atomic<uint32_t>* const own = &taken_->by_group[group.value() % kGroups];
    const size_t own_before = own->fetch_add(1, std::memory_order_relaxed);
    const size_t before = taken_->all.fetch_add(1, std::memory_order_relaxed);
    std::shared_ptr<void> place(own, [taken = taken_, own](void*) {
      own->fetch_sub(1, std::memory_order_relaxed);
      taken->all.fetch_sub(1, std::memory_order_relaxed);
    });
    return before < most_ && MayTakeMore(own_before, before, most_) ? place : nullptr;
  }

 private:
  // Groups whose ids are equal modulo this share a counter, which is rare.
  static constexpr size_t kGroups = 4096;
  struct Taken {
    std::atomic<size_t> all{0};
    std::array<std::atomic<uint32_t>, kGroups> by_group{};
  };

  const size_t most_;
  const std::shared_ptr<Taken> taken_ = std::make_shared<Taken>();
};

}  // namespace quorate

#endif  // SERVER_RUNTIME_FAIR_SHARE_H_
