#ifndef SERVER_EXCHANGE_REPLAY_WINDOW_H_
#define SERVER_EXCHANGE_REPLAY_WINDOW_H_

#include <algorithm>
#include <bitset>
#include <cstdint>

namespace quorate {

// Detects duplicates among one sender's sequence numbers, which may arrive out of order.
class ReplayWindow {
 public:
  // This far exceeds the reordering that a sender's threads can cause.
  static constexpr uint64_t kWidth = 65536;

  // Call it first for each message. A later boot of the sender empties the window. Returns false
  // for an earlier one, whose numbers are forgotten.
  [[nodiscard]] bool FollowBoot(uint64_t boot) {
    if (boot > boot_) {
      *this = {};
      boot_ = boot;
    }
    return boot == boot_;
  }

  // Returns true at most once per number, and never for one kWidth or more behind the highest.
  [[nodiscard]] bool IsNew(uint64_t number) {
    if (number > highest_) {
      for (uint64_t back = 0; back < std::min(number - highest_, kWidth); ++back) {
        seen_.reset((number - back) % kWidth);
      }
      highest_ = number;
    }
    if (highest_ - number >= kWidth || seen_.test(number % kWidth)) {
      return false;
    }
    seen_.set(number % kWidth);
    return true;
  }

 private:
  uint64_t boot_ = 0;
  uint64_t highest_ = 0;
  std::bitset<kWidth> seen_;
};

}  // namespace quorate

#endif  // SERVER_EXCHANGE_REPLAY_WINDOW_H_
