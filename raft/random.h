#ifndef RAFT_RANDOM_H_
#define RAFT_RANDOM_H_

#include <cstdint>

namespace quorate::raft {

// A seeded generator that gives the same numbers on every platform: SplitMix64 (Steele, Lea and
// Flood, OOPSLA 2014). It is good enough to spread timeouts, but not for secrets.
class Random {
 public:
  explicit Random(uint64_t seed) : state_(seed) {}

  uint64_t Next() {
    state_ += 0x9e3779b97f4a7c15ULL;
    uint64_t z = state_;
    z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9ULL;
    z = (z ^ (z >> 27)) * 0x94d049bb133111ebULL;
    return z ^ (z >> 31);
  }

  // Returns a uniform number in [0, bound), or 0 if `bound` is 0. The bias is below bound / 2^64.
  uint64_t Below(uint64_t bound) { return bound == 0 ? 0 : Next() % bound; }

 private:
  uint64_t state_;
};

}  // namespace quorate::raft

#endif  // RAFT_RANDOM_H_
