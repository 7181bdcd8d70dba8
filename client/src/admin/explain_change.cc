// What a change of policy gives and takes.
#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string_view>
#include <utility>

#include "client/src/admin/policy_knobs.h"
#include "client/src/calls/write_validation.h"
#include "common/text_parsing.h"
#include "fmt/format.h"
#include "proto/keyspace_settings.h"
#include "quorate/explain.h"

namespace quorate::client {
namespace {

std::pair<uint64_t, std::string> PromiseToKeep(const Policy& policy) {
  const auto ttl = policy.ttl.value_or(kNeverExpires);
  if (ttl <= kNeverExpires) {
    return {UINT64_MAX, "a write that names no ttl stays until it is deleted"};
  }
  return {static_cast<uint64_t>(ttl.count()),
          fmt::format("a write that names no ttl stays for {}", TtlInWords(ttl))};
}

std::string WhereStored(const Policy& policy) {
  if (policy.regions.empty()) {
    return "any node may store it";
  }
  return fmt::format("it is stored only in {}{}{}, and its home is {}", RegionsText(policy.regions),
                     policy.read_replicas.empty() ? "" : " with read replicas in ",
                     RegionsText(policy.read_replicas), policy.regions.front().name);
}

std::string WhereReached(QuorumSize size, uint32_t needed, uint32_t replicas) {
  return fmt::format("where {} can be reached",
                     size == QuorumSize::kLocal ? "most replicas of the client's region"
                     : size == QuorumSize::kEach
                         ? "most replicas of each region"
                         : fmt::format("{} of {} replicas", needed, replicas));
}

// Each guarantee's strength (0 means none) and description, in the same order for all policies.
std::vector<std::pair<uint64_t, std::string>> PromisesOf(const Policy& policy) {
  const uint32_t replicas = ReplicasOf(policy);
  const uint32_t majority = replicas / 2 + 1;
  const bool quorum = policy.replication == Replication::kQuorum;
  const uint32_t read = quorum ? OwnersIn(policy.read_quorum, policy) : majority;
  const uint32_t write = quorum ? OwnersIn(policy.write_quorum, policy) : majority;
  const bool sloppy = policy.on_partition == OnPartition::kSloppy;
  const ReadMode mode = policy.read == ReadMode::kDefault ? ReadMode::kLinearizable : policy.read;
  const bool fsync = policy.durability != Durability::kBuffered;
  const bool newest = ReadsSeeAllWrites(policy);
  const bool linearizable = quorum ? policy.atomic == true : mode == ReadMode::kLinearizable;
  const uint32_t bound =
      policy.staleness_bound_ms == 0 ? kStalenessBoundMsDefault : policy.staleness_bound_ms;
  const bool any_owner = !quorum && !linearizable;
  const uint32_t reached = sloppy || any_owner ? 1 : read;
  // A replica that is cut off serves such reads only for a while.
  const bool for_a_while = any_owner && replicas > 1 && mode != ReadMode::kAny;
  const std::string_view until = mode == ReadMode::kBounded ? ", until it is older than the bound"
                                                            : ", until it is behind the session";
  const uint32_t taken = sloppy ? 1 : write;
  const auto changes = policy.changes.value_or(std::chrono::milliseconds::zero());
  const auto changes_ms = static_cast<uint64_t>(std::max<int64_t>(changes.count(), 0));
  const uint32_t bytes = policy.value_bytes_max == 0 ? kValueBytesDefault : policy.value_bytes_max;
  return {
      {quorum ? 0 : 1, "conditions, counters, transactions, locks, sessions and watches work"},
      {quorum ? 0 : 1, "a retry under a request id is applied once, in any client"},
      {quorum ? 1 : 0, "no request waits for an election"},
      {linearizable ? 1 : 0, "keys are linearizable"},
      {newest ? 1 : 0, "a read sees every write that was acknowledged before it began"},
      {policy.read_quorum == QuorumSize::kLocal ? 1 : 0, "reads wait for no other region"},
      {policy.write_quorum == QuorumSize::kLocal ? 1 : 0, "writes wait for no other region"},
      {newest                       ? UINT64_MAX
       : mode == ReadMode::kBounded ? UINT64_MAX - bound
                                    : 0,
       newest ? "no read is old" : fmt::format("no read is older than {} ms", bound)},
      {!quorum && (newest || mode == ReadMode::kSession) ? 1 : 0, "a session sees its own writes"},
      {quorum || policy.lease != LeaseUse::kOn ? 1 : 0, "reads do not trust clocks"},
      {write - 1, fmt::format("an acknowledged write survives the loss of {} disk{}", write - 1,
                              write == 2 ? "" : "s")},
      {(2 * (replicas - reached)) - (for_a_while ? 1 : 0),
       fmt::format("reads go on {}{}", WhereReached(policy.read_quorum, reached, replicas),
                   for_a_while ? until : "")},
      {replicas - taken, "writes go on " + WhereReached(policy.write_quorum, taken, replicas) +
                             (sloppy ? ", or other nodes in their place" : "")},
      {fsync ? 1 : 0, "an acknowledged write survives power loss of all machines at once"},
      {bytes, fmt::format("values may have {} bytes", bytes)},
      PromiseToKeep(policy),
      {policy.budget_bytes.value_or(0),
       fmt::format("the cache keeps up to {}", SizeText(policy.budget_bytes.value_or(0)))},
      {policy.evict_only_ttl.value_or(false) ? 1 : 0, "a key without a ttl is never evicted"},
      {policy.scripts == ScriptUse::kOn ? 1 : 0, "Redis clients may run Lua scripts"},
      {changes_ms,
       fmt::format("a watch can go on from a token that is up to {} old", TtlInWords(changes))},
      {UINT64_MAX - changes_ms,
       changes_ms == 0 ? "no write is stored twice for the sake of watches"
                       : fmt::format("a write is stored twice for {} only", TtlInWords(changes))}};
}

}  // namespace

bool ReadsSeeAllWrites(const Policy& policy) {
  if (policy.replication != Replication::kQuorum) {
    return policy.read == ReadMode::kDefault || policy.read == ReadMode::kLinearizable;
  }
  if (HasRegionalQuorums(policy)) {
    return policy.write_quorum == QuorumSize::kEach && policy.durability != Durability::kBuffered;
  }
  const uint32_t replicas = ReplicasOf(policy);
  const uint32_t write = OwnersIn(policy.write_quorum, policy);
  // Of two writes one after the other on different owners, a clock may keep the first. An owner
  // that does not fsync may have forgotten one.
  return OwnersIn(policy.read_quorum, policy) + write > replicas &&
         (2 * write > replicas || policy.conflict == Conflict::kSiblings) &&
         policy.durability != Durability::kBuffered && policy.on_partition != OnPartition::kSloppy;
}

ChangeExplanation ExplainChange(const Policy& from, const Policy& to) {
  const auto before = PromisesOf(from);
  const auto after = PromisesOf(to);
  ChangeExplanation change;
  for (size_t i = 0; i < before.size(); ++i) {
    if (HasRegionalQuorums(to) && after[i].second == before[i].second && after[i].first != 0 &&
        before[i].first != 0) {
      continue;  // a quorum by region keeps its description with other numbers of replicas
    }
    if (after[i].first > before[i].first) {
      change.gained.push_back(after[i].second);
    } else if (after[i].first < before[i].first) {
      change.lost.push_back(before[i].second);
    }
  }
  if (from.regions != to.regions || from.read_replicas != to.read_replicas) {
    change.gained.push_back(WhereStored(to));
    change.lost.push_back(WhereStored(from));
  }
  return change;
}

}  // namespace quorate::client
