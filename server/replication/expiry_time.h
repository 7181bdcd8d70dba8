// Expiry arithmetic. Times are in microseconds: group time in raft keyspaces, wall time in quorum
// keyspaces. An expiry or a ttl of 0 means never.
#ifndef SERVER_REPLICATION_EXPIRY_TIME_H_
#define SERVER_REPLICATION_EXPIRY_TIME_H_

#include <algorithm>
#include <cstdint>

#include "common/api_limits.h"
#include "server/storage/version.h"

namespace quorate {

[[nodiscard]] constexpr uint64_t ExpiryAfter(uint64_t ttl_ms, uint64_t now_us) {
  return ttl_ms == 0 ? 0 : now_us + ttl_ms * 1000;
}

[[nodiscard]] constexpr bool HasExpired(uint64_t expiry_us, uint64_t now_us) {
  return expiry_us != 0 && expiry_us <= now_us;
}

// Returns at least 1 for an overdue record, since writing it back with 0 would make it permanent.
[[nodiscard]] constexpr uint64_t TtlMsLeft(uint64_t expiry_us, uint64_t now_us) {
  return expiry_us == 0
             ? 0
             : std::max<uint64_t>(1, (std::max(expiry_us, now_us) - now_us + 999) / 1000);
}

// A record of a quorum keyspace. Whether it is purged depends on the purge floor, on which all
// owners agree, and not on any one node's clock.
struct PurgeCandidate {
  uint64_t stamp = 0;  // of its latest write
  bool deleted = false;
  uint64_t expiry_us = 0;
};
[[nodiscard]] constexpr bool IsPurgeable(const PurgeCandidate& record, uint64_t floor) {
  // The tombstone of an expiry has its value's stamp. It stays as long as an owner may have that.
  return record.stamp <= floor &&
         (record.expiry_us == 0 ? record.deleted
                                : HasExpired(record.expiry_us, StampToMicros(floor)));
}

}  // namespace quorate

#endif  // SERVER_REPLICATION_EXPIRY_TIME_H_
