#ifndef SERVER_REDIS_COLLECTIONS_RANGE_REMOVAL_H_
#define SERVER_REDIS_COLLECTIONS_RANGE_REMOVAL_H_

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "fmt/format.h"
#include "server/redis/collections/tree.h"
#include "server/redis/command.h"
#include "server/redis/packing.h"

namespace quorate::redis {

// One run of LTRIM, XTRIM or ZREMRANGEBY…. Outside a MULTI or script, a removal that may not fit
// into one entry goes on through Call::cursor. Other clients' commands come in between, so each run
// finds its range again, and removes only what is in it at that moment.
class RangeRemoval {
 public:
  // `size` is that of the collection.
  RangeRemoval(const Call& call, uint64_t size)
      : call_(call), size_(size), bytes_left_(call.environment.held_bytes_max / kShare) {
    Unpacker in(call.cursor == nullptr ? std::string_view() : *call.cursor);
    from_front_ = in.Number();
    from_back_ = in.Number();
    removed_max_ = in.ok() ? in.Number() : 2 * size;
  }

  // These count the elements of all runs so far.
  [[nodiscard]] int64_t from_front() const { return static_cast<int64_t>(from_front_); }
  [[nodiscard]] int64_t from_back() const { return static_cast<int64_t>(from_back_); }
  [[nodiscard]] int64_t removed() const { return from_front() + from_back(); }

  // Returns the ranks to remove now. `cost` estimates the bytes that a removal writes.
  [[nodiscard]] Ranks Take(Ranks ranks, absl::FunctionRef<uint64_t(Ranks)> cost) {
    // The elements next to those that stay go last, since other removals may yet save them.
    const bool at_back = ranks.begin > 0 && ranks.end == size_;
    uint64_t count = ranks.end - ranks.begin;
    uint64_t bytes = call_.cursor == nullptr || count <= 1 ? 0 : cost(ranks);
    const uint64_t bytes_max = bytes <= bytes_left_ ? bytes : bytes_left_ / kShare;
    for (; bytes > bytes_max && count > 1; bytes = cost(ranks)) {
      goes_on_ = true;
      count /= 2;
      ranks =
          at_back ? Ranks{ranks.end - count, ranks.end} : Ranks{ranks.begin, ranks.begin + count};
    }
    bytes_left_ -= std::min(bytes, bytes_left_);
    (at_back ? from_back_ : from_front_) += count;
    return ranks;
  }
  void Erase(Tree& tree, Ranks ranks) {
    tree.Erase(Take(ranks, [&tree](Ranks part) { return tree.CostOfErasing(part); }));
  }

  // Returns true if the command is done, and must reply.
  [[nodiscard]] bool Finish() const {
    if (goes_on_ && from_front_ + from_back_ > removed_max_) {
      call_.reply.Error(fmt::format(
          "ERR the range grows as fast as it is removed; stopped after {} elements", removed()));
    } else if (goes_on_) {
      call_.cursor->clear();
      for (const uint64_t number : {from_front_, from_back_, removed_max_}) {
        PackNumber(number, call_.cursor);
      }
    }
    return !goes_on_;
  }

 private:
  // An atomic removal may write an eighth of what a command may hold, so at most 16 MiB. A step of
  // a larger one writes an eighth of that, because other writes wait for it.
  static constexpr uint64_t kShare = 8;

  const Call& call_;
  uint64_t size_;
  uint64_t bytes_left_;
  uint64_t from_front_ = 0;
  uint64_t from_back_ = 0;
  uint64_t removed_max_ = 0;
  bool goes_on_ = false;
};

}  // namespace quorate::redis

#endif  // SERVER_REDIS_COLLECTIONS_RANGE_REMOVAL_H_
