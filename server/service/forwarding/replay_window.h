// Tells a message that arrives again from one that is new.
#ifndef SERVER_SERVICE_FORWARDING_REPLAY_WINDOW_H_
#define SERVER_SERVICE_FORWARDING_REPLAY_WINDOW_H_

#include <algorithm>
#include <bitset>
#include <cstdint>

namespace quorate {

// The numbers of one sender, which grow but may arrive in any order. Pure; its size is fixed.
class ReplayWindow {
 public:
  // Far more than one thread of a sender is overtaken by others.
  static constexpr uint64_t kWidth = 65536;

  // True at most once for a number. One that is kWidth or more behind the highest may have been
  // seen, and so is never new.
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
  uint64_t highest_ = 0;
  std::bitset<kWidth> seen_;
};

}  // namespace quorate

#endif  // SERVER_SERVICE_FORWARDING_REPLAY_WINDOW_H_
