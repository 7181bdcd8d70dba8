#ifndef SERVER_REPLICATION_APPLYING_EFFECTS_CHECK_H_
#define SERVER_REPLICATION_APPLYING_EFFECTS_CHECK_H_

#include <algorithm>
#include <cstdint>

#include "internal/v1/command.pb.h"
#include "server/replication/applying/deduplication_table.h"
#include "server/replication/applying/expiry_index.h"
#include "server/replication/expiry_time.h"

namespace quorate {

// Returns how long after their due time an ExpireCommand removes records. In a Redis keyspace it
// waits, or it would overtake the entry of each slow script. Commands see exact due times anyway.
// It must still come before other entries hide those records, since hidden ones prevent a fence.
[[nodiscard]] inline uint64_t ExpiryLagUsOf(const internal::v1::ReplicaMeta& meta) {
  return meta.last_effects() == 0 ? 0 : ExpiryIndex::kOverdueMaxUs / 5 * 4;
}

// Returns the result of an EffectsCommand. It has `not_applied` unless the replica is in the state
// that the leader assumed when it ran the commands (rules 1, 2 and 6 of docs/internals/redis.md).
[[nodiscard]] inline internal::v1::AppliedResult CheckEffects(
    const internal::v1::EffectsCommand& effects, uint64_t last_effects, uint64_t expired_through_us,
    const DeduplicationTable& deduplication) {
  using enum DeduplicationTable::Verdict;
  const auto is_new = [&deduplication](const auto& request) {
    return deduplication.Find(request.id()).verdict == kNew;
  };
  const bool follows = !effects.has_after() || effects.after() == last_effects;
  const bool is_in_time = !HasExpired(effects.alive_until_us(), expired_through_us);
  internal::v1::AppliedResult result;
  result.set_expired_through_us(expired_through_us);
  if (follows && is_in_time && std::ranges::all_of(effects.requests(), is_new)) {
    return result;
  }
  result.set_not_applied(true);
  for (const auto& request : effects.requests()) {
    const DeduplicationTable::Lookup found = deduplication.Find(request.id());
    internal::v1::AppliedResult& step = *result.add_steps() = found.first_answer;
    step.set_repeated_step(found.verdict == kRepeat);
    step.set_expired_step(found.verdict == kExpired);
  }
  return result;
}

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_EFFECTS_CHECK_H_
