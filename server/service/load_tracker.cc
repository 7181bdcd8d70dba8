#include "server/service/load_tracker.h"

#include <algorithm>
#include <bit>
#include <string>
#include <utility>

#include "common/redis_slot.h"
#include "common/routing_key.h"
#include "proto/error_detail.h"
#include "proto/keyspace_load.h"
#include "server/cluster/state/keyspace_policy.h"

namespace quorate {
namespace {

using kv::v1::Rates;

// Under an even load, a key that chance has drawn once or twice would seem to be a busy one.
constexpr int kDrawsOfABusyKey = 3;

void Count(LoadTracker::Sample sample, Rates* counts) {
  sample.write ? counts->set_writes(counts->writes() + sample.weight)
               : counts->set_reads(counts->reads() + sample.weight);
}

// Rounds up to four significant bits.
uint32_t LatencyBucket(Duration latency) {
  const auto micros = static_cast<uint32_t>(
      std::clamp<int64_t>(latency / std::chrono::microseconds(1), 1, INT32_MAX));
  const uint32_t step = std::max(1U, std::bit_floor(micros) / 8);
  return (micros + step - 1) / step * step;
}

}  // namespace

LoadTracker::Counts& LoadTracker::CountsOf(uint64_t keyspace_id) {
  const int64_t number = (clock_->Now() - started_) / kHalfWindow;
  Half& half = halves_.at(static_cast<size_t>(number % 2));
  if (half.number != number) {
    half = {.number = number, .keyspaces = {}};
  }
  return half.keyspaces[keyspace_id];
}

void LoadTracker::AddOperation(const kv::v1::Keyspace& keyspace,
                               std::optional<std::string_view> key, Sample sample) {
  const MutexLock lock(&mutex_);
  Counts& counts = CountsOf(keyspace.keyspace_id());
  Count(sample, counts.load.mutable_rates());
  if (!key) {
    return;
  }
  const uint32_t partitions = keyspace.policy().partitions();
  // A Redis client's key comes as its name, not as it is stored.
  const uint32_t partition = IsRedisCluster(keyspace.policy())
                                 ? PartitionOfSlot(RedisSlotOf(*key), partitions)
                                 : PartitionOfKey(*key, RoutingRuleOf(keyspace), partitions);
  Count(sample, &(*counts.load.mutable_partitions())[partition]);
  const uint64_t hash = RoutingHash(*key);
  auto found =
      std::ranges::find(counts.keys, hash, [](const Counted& each) { return each.key.hash(); });
  if (found == counts.keys.end()) {
    found = counts.keys.size() < kKeysMax
                ? counts.keys.emplace(counts.keys.end())
                : std::ranges::min_element(counts.keys, {}, &Counted::count);
    found->draws = 0;
    found->key.clear_rates();
    found->key.set_key(std::string(key->substr(0, kKeyBytesMax)));
    found->key.set_truncated(key->size() > kKeyBytesMax);
    found->key.set_hash(hash);
    found->key.set_partition(partition);
  }
  found->count += sample.weight;
  found->draws += sample.weight == 1 ? kDrawsOfABusyKey : 1;  // with weight 1 the count is exact
  Count(sample, found->key.mutable_rates());
}

void LoadTracker::AddAnswer(uint64_t keyspace_id, Sample sample, Duration latency,
                            const absl::Status& status) {
  const kv::v1::Reason reason = ReasonOf(status);
  const bool failed = !status.ok() && reason != kv::v1::REASON_KEY_NOT_FOUND &&
                      reason != kv::v1::REASON_CONDITION_FALSE;
  const bool shed = reason == kv::v1::REASON_QUEUE_FULL || reason == kv::v1::REASON_MEMORY_PRESSURE;
  const MutexLock lock(&mutex_);
  kv::v1::KeyspaceLoad& load = CountsOf(keyspace_id).load;
  auto& latencies = sample.write ? *load.mutable_write_latencies() : *load.mutable_read_latencies();
  latencies[LatencyBucket(latency)] += sample.weight;
  load.set_shed(load.shed() + (shed ? sample.weight : 0));
  load.set_failures(load.failures() + (failed ? sample.weight : 0));
}

std::optional<kv::v1::KeyspaceLoad> LoadTracker::LoadOf(const kv::v1::Keyspace& keyspace) const {
  const MutexLock lock(&mutex_);
  const Duration passed = clock_->Now() - started_;
  const int64_t first = std::max<int64_t>((passed / kHalfWindow) - 1, 0);
  const std::chrono::duration<double> span = passed - (first * kHalfWindow);
  std::optional<kv::v1::KeyspaceLoad> load;
  for (const Half& half : halves_) {
    const auto found = half.keyspaces.find(keyspace.keyspace_id());
    if (half.number < first || found == half.keyspaces.end()) {
      continue;
    }
    kv::v1::KeyspaceLoad part = found->second.load;
    for (const Counted& counted : found->second.keys) {
      if (counted.draws >= kDrawsOfABusyKey) {
        *part.add_keys() = counted.key;
      }
    }
    AddLoad(part, 1 / std::max(span.count(), 1.0), load ? &*load : &load.emplace());
    load->set_name(keyspace.name());
  }
  return load;
}

}  // namespace quorate
