// When records expire. Times are microseconds of one clock: the group's time in raft keyspaces, the
// wall clock in quorum keyspaces. An expiry or a ttl of 0 is never.
#ifndef SERVER_REPLICATION_EXPIRY_TIME_H_
#define SERVER_REPLICATION_EXPIRY_TIME_H_

#include <algorithm>
#include <cstdint>

#include "server/storage/version.h"

namespace quorate {

// A hundred years: in nanoseconds it still fits into 63 bits.
inline constexpr uint64_t kTtlMsMax = 3'155'760'000'000;

[[nodiscard]] constexpr uint64_t ExpiryAfter(uint64_t ttl_ms, uint64_t now_us) {
  return ttl_ms == 0 ? 0 : now_us + ttl_ms * 1000;
}

[[nodiscard]] constexpr bool HasExpired(uint64_t expiry_us, uint64_t now_us) {
  return expiry_us != 0 && expiry_us <= now_us;
}

// At least 1 for what is due and still there: written back, 0 would make it last for ever.
[[nodiscard]] constexpr uint64_t TtlMsLeft(uint64_t expiry_us, uint64_t now_us) {
  return expiry_us == 0
             ? 0
             : std::max<uint64_t>(1, (std::max(expiry_us, now_us) - now_us + 999) / 1000);
}

// Quorum keyspaces: whether a record goes with the purge floor `floor`, on which all owners agree.
// No single clock decides that.
struct PurgeCandidate {
  uint64_t stamp = 0;  // of its latest write
  bool deleted = false;
  uint64_t expiry_us = 0;
};
[[nodiscard]] constexpr bool GoesWithFloor(const PurgeCandidate& record, uint64_t floor) {
  return record.stamp <= floor &&
         (record.deleted || HasExpired(record.expiry_us, StampToMicros(floor)));
}

}  // namespace quorate

#endif  // SERVER_REPLICATION_EXPIRY_TIME_H_
