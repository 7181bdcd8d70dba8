#include "tools/kvctl/measure/tuning.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "client/src/admin/policy_knobs.h"
#include "fmt/format.h"
#include "tools/kvctl/admin/policy_text.h"

namespace quorate::kvctl {
namespace {

using client::Durability;
using client::Policy;
using client::QuorumSize;
using client::ReadMode;

// A smaller gain is within the error of a prediction.
constexpr double kGainMin = 0.1;
constexpr double kGainMsMin = 0.05;
// With fewer samples of writes, a setting that meets the goals is kept.
constexpr size_t kWritesForAChangeMin = 100;

std::string FlagsOf(const Policy& policy, const Policy& present) {
  std::string flags;
  if (policy.replication == client::Replication::kQuorum) {
    const auto name = [&policy](QuorumSize size) {
      return size >= QuorumSize::kLocal ? std::string(NameOf(size))
                                        : fmt::to_string(client::OwnersIn(size, policy));
    };
    flags =
        fmt::format("--read {} --write {}{}", name(policy.read_quorum), name(policy.write_quorum),
                    policy.atomic == true    ? " --atomic"
                    : present.atomic == true ? " --no-atomic"
                                             : "");
  } else {
    const bool names_lease = policy.lease != present.lease;
    flags = fmt::format("--read {}{}", NameOf(policy.read),
                        names_lease ? fmt::format(" --lease {}", NameOf(policy.lease)) : "");
  }
  return flags + (policy.durability == present.durability ? "" : " --durability buffered");
}

// Returns the valid policies that samples under `present` can predict. They cannot tell how long an
// fsync would take that nobody waits for.
std::vector<Policy> AlternativesTo(const Policy& present) {
  std::vector<Policy> all;
  const bool has_siblings = present.conflict == client::Conflict::kSiblings;
  if (client::HasRegionalQuorums(present)) {
    for (const QuorumSize read : {QuorumSize::kLocal, QuorumSize::kEach}) {
      for (const QuorumSize write : {QuorumSize::kLocal, QuorumSize::kEach}) {
        all.push_back(client::Altered(present, {.read_quorum = read, .write_quorum = write}));
      }
    }
  } else if (present.replication == client::Replication::kQuorum) {
    for (uint32_t i = 0; i < present.replicas * present.replicas; ++i) {
      all.push_back(client::Altered(
          present, {.read_quorum = static_cast<QuorumSize>((i / present.replicas) + 1),
                    .write_quorum = static_cast<QuorumSize>((i % present.replicas) + 1),
                    .atomic = false}));
    }
    const Policy atomic = client::Altered(
        present,
        {.read_quorum = QuorumSize::kQuorum, .write_quorum = QuorumSize::kQuorum, .atomic = true});
    if (client::ReadsSeeAllWrites(atomic) && !has_siblings) {
      all.push_back(atomic);
    }
  } else {
    for (const client::LeaseUse lease : {client::LeaseUse::kOn, client::LeaseUse::kOff}) {
      all.push_back(client::Altered(present, {.read = ReadMode::kLinearizable, .lease = lease}));
    }
    for (const ReadMode mode : {ReadMode::kBounded, ReadMode::kSession, ReadMode::kAny}) {
      all.push_back(client::Altered(present, {.read = mode}));
    }
  }
  for (const Policy& policy : std::vector(all)) {
    if (policy.durability != Durability::kBuffered && policy.atomic != true && !has_siblings) {
      all.push_back(client::Altered(policy, {.durability = Durability::kBuffered}));
    }
  }
  std::erase_if(
      all, [&](const Policy& each) { return FlagsOf(each, present) == FlagsOf(present, present); });
  return all;
}

TunedSetting Assess(const Samples& samples, const Policy& policy, const TuningGoals& goals) {
  const Policy& present = samples.keyspace.policy;
  const Behaviour behaviour = Replay(samples, policy);
  TunedSetting candidate{.policy = policy,
                         .flags = FlagsOf(policy, present),
                         .change = client::ExplainChange(present, policy),
                         .read = behaviour.read,
                         .write = behaviour.write,
                         .stale_basis = behaviour.basis,
                         .region = samples.region};
  const uint32_t bound_ms =
      policy.staleness_bound_ms == 0 ? kStalenessBoundMsDefault : policy.staleness_bound_ms;
  // No setting helps a client that asks for a weaker read mode itself.
  if (client::ReadsSeeAllWrites(policy) ||
      (policy.read == ReadMode::kBounded && goals.after_ms >= bound_ms)) {
    candidate.stale_basis = Basis::kGuaranteed;
  }
  if (candidate.stale_basis == Basis::kMeasured || candidate.stale_basis == Basis::kPredicted) {
    const double limit = ResolutionOf(samples);
    const double seen = behaviour.wait.FractionAbove(goals.after_ms);
    candidate.stale_is_limit = seen < limit;
    candidate.stale_probability = std::max(seen, limit);
  }
  // A region may have only readers.
  const bool has_writes = candidate.write.basis != Basis::kNoData;
  candidate.meets_goals =
      (has_writes || !samples.region.empty()) && candidate.stale_basis != Basis::kNoData &&
      candidate.stale_probability <= goals.stale_probability &&
      std::max(candidate.read.p99, has_writes ? candidate.write.p99 : 0) < goals.p99_ms;
  return candidate;
}

}  // namespace

Tuning Tune(const Samples& samples, const TuningGoals& goals) {
  const Policy& present = samples.keyspace.policy;
  const Distribution writes = WeightsOf(samples.writes);
  const double reads = samples.reads.empty() ? writes.weight() : WeightsOf(samples.reads).weight();
  Tuning tuning{.candidates = {Assess(samples, present, goals)}, .choice = {}};
  for (const Policy& policy : AlternativesTo(present)) {
    tuning.candidates.push_back(Assess(samples, policy, goals));
  }
  for (const Samples& region : ByRegion(samples)) {
    for (TunedSetting& candidate : tuning.candidates) {
      const TunedSetting& there =
          candidate.regions.emplace_back(Assess(region, candidate.policy, goals));
      // The average would hide a small region. One without readers has no say.
      candidate.meets_goals = candidate.meets_goals && (there.meets_goals || region.reads.empty());
    }
  }
  const auto cost = [&](const TunedSetting& each) {
    return ((each.read.p50 * reads) + (each.write.p50 * writes.weight())) /
           (reads + writes.weight());
  };
  const auto is_out = [&](const TunedSetting& each) {
    const Policy& policy = each.policy;
    const bool is_weaker =
        (present.atomic == true && policy.atomic != true) ||
        (present.lease == client::LeaseUse::kOff && policy.lease == client::LeaseUse::kOn) ||
        client::OwnersIn(policy.write_quorum, policy) <
            client::OwnersIn(present.write_quorum, present);
    return std::tuple(!each.meets_goals, policy.durability != present.durability, is_weaker,
                      policy != present && samples.writes.size() < kWritesForAChangeMin);
  };
  const TunedSetting& fastest = *std::ranges::min_element(
      tuning.candidates, {},
      [&](const TunedSetting& each) { return std::pair(is_out(each), cost(each)); });
  if (!fastest.meets_goals) {
    return tuning;
  }
  const double enough = std::max(cost(fastest) / (1 - kGainMin), cost(fastest) + kGainMsMin);
  const auto chosen =
      std::ranges::min_element(tuning.candidates, {}, [&](const TunedSetting& each) {
        return std::tuple(is_out(each), cost(each) > enough, each.policy != present,
                          each.change.lost.size(), cost(each));
      });
  tuning.choice = static_cast<size_t>(chosen - tuning.candidates.begin());
  return tuning;
}

}  // namespace quorate::kvctl
