#include "tools/kvctl/measure/replay.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <iterator>
#include <map>
#include <string>
#include <utility>

#include "absl/functional/function_ref.h"
#include "client/src/admin/policy_knobs.h"

namespace quorate::kvctl {
namespace {

using client::Policy;
using kv::v1::ReplicaSample;
using kv::v1::RequestSample;

// Each write is paired with several reads, as long as that gives at most about this many pairs.
constexpr size_t kPairsMax = 60'000;
constexpr size_t kReadsOfAWriteMax = 32;

double Ms(uint32_t micros, bool is_known = true) { return is_known ? micros / 1000.0 : kNever; }
double RoundTripMs(const ReplicaSample& to) { return Ms(to.answered_us(), to.has_answered_us()); }
bool HasQuorums(const Policy& policy) { return policy.replication == client::Replication::kQuorum; }

double NthSmallest(std::vector<double> values, size_t n) {
  std::ranges::sort(values);
  return n <= values.size() ? values[n - 1] : kNever;
}

const ReplicaSample* ReplicaAt(const RequestSample& sample, uint64_t node_id) {
  const auto found = std::ranges::find(sample.replicas(), node_id, &ReplicaSample::node_id);
  return found == sample.replicas().end() ? nullptr : &*found;
}

// So many of the owners in a region must answer. An empty name stands for all regions.
using QuorumParts = std::vector<std::pair<std::string, size_t>>;

QuorumParts PartsOf(client::QuorumSize size, const RequestSample& request, const Samples& samples) {
  const Policy& policy = samples.keyspace.policy;
  if (size < client::QuorumSize::kLocal) {
    return {{"", client::OwnersIn(size, policy)}};
  }
  QuorumParts parts;
  for (const client::RegionCount& region : policy.regions) {
    parts.emplace_back(region.name, (region.replicas / 2) + 1);
  }
  const auto own = std::ranges::find_if(parts, [&](const auto& part) {
    return request.region().empty() ? samples.IsIn(request.node_id(), part.first)
                                    : request.region() == part.first;
  });
  return size == client::QuorumSize::kEach ? parts
                                           : QuorumParts{own == parts.end() ? parts.front() : *own};
}

// ---- Reads.

struct ReadPath {
  const RequestSample* sample;
  double latency = 0;
  bool sees_all = false;
  // The nodes whose answers count, each with the estimated time at which it reads.
  std::vector<std::pair<uint64_t, double>> nodes{};
};

ReadPath AsMeasured(const RequestSample& read) {
  ReadPath path{.sample = &read, .latency = Ms(read.latency_us()), .sees_all = read.sees_all()};
  const auto is_used_remote = [&read](const ReplicaSample& replica) {
    return replica.used() && replica.node_id() != read.node_id();
  };
  const bool has_one_remote = std::ranges::count_if(read.replicas(), is_used_remote) == 1;
  for (const ReplicaSample& replica : read.replicas()) {
    // The only remote answer has taken the whole latency, which is split as the round trip was.
    const double when = has_one_remote && is_used_remote(replica) && replica.answered_us() != 0
                            ? path.latency * replica.arrived_us() / replica.answered_us()
                            : Ms(replica.arrived_us(), replica.has_arrived_us());
    if (replica.used()) {
      path.nodes.emplace_back(replica.node_id(), std::min(path.latency, when));
    }
  }
  return path;
}

// The distance from a coordinator to an owner, as nodes measure it (server/runtime/round_trips.h).
using DistancesMs = std::map<std::pair<uint64_t, uint64_t>, double>;

DistancesMs DistancesIn(const std::vector<RequestSample>& reads) {
  constexpr double kStepMs = 5;
  DistancesMs distances;
  for (const RequestSample& read : reads) {
    for (const ReplicaSample& replica : read.replicas()) {
      const double time = replica.node_id() == read.node_id() ? 0 : RoundTripMs(replica);
      double& lowest =
          distances.try_emplace({read.node_id(), replica.node_id()}, kNever).first->second;
      lowest = std::min(lowest, std::floor(time / kStepMs) * kStepMs);
    }
  }
  return distances;
}

// A coordinator asks itself and the nearest live owners. If they are `hedge` late, it asks all.
ReadPath ByOwners(const RequestSample& read, const DistancesMs& distances, size_t needed,
                  double hedge, absl::FunctionRef<bool(uint64_t)> counts) {
  const auto distance = [&](const ReplicaSample* replica) {
    return distances.at({read.node_id(), replica->node_id()});
  };
  std::vector<const ReplicaSample*> order;
  for (const ReplicaSample& replica : read.replicas()) {
    if (replica.has_answered_us() && counts(replica.node_id())) {
      order.insert(replica.node_id() == read.node_id()
                       ? order.begin()
                       : std::ranges::upper_bound(order, distance(&replica), {}, distance),
                   &replica);
    }
  }
  std::multimap<double, std::pair<uint64_t, double>> answers;
  double farthest = 0;
  for (size_t i = 0; i < order.size(); ++i) {
    farthest = i < needed ? distance(order[i]) : farthest;
    const double asked = i < needed ? 0 : farthest + hedge;
    answers.emplace(asked + RoundTripMs(*order[i]),
                    std::pair(order[i]->node_id(), asked + Ms(order[i]->arrived_us())));
  }
  ReadPath path{.sample = &read};
  for (auto answer = answers.begin(); answer != answers.end() && path.nodes.size() < needed;
       ++answer) {
    path.latency = answer->first;
    path.nodes.push_back(answer->second);
  }
  path.latency = path.nodes.size() < needed ? kNever : path.latency;
  return path;
}

ReadPath ByQuorum(const RequestSample& read, const DistancesMs& distances, const Samples& samples,
                  client::QuorumSize size, double hedge) {
  ReadPath all{.sample = &read};
  for (const auto& part : PartsOf(size, read, samples)) {
    const ReadPath path = ByOwners(read, distances, part.second, hedge,
                                   [&](uint64_t node) { return samples.IsIn(node, part.first); });
    all.latency = std::max(all.latency, path.latency);
    all.nodes.insert(all.nodes.end(), path.nodes.begin(), path.nodes.end());
  }
  return all;
}

// `turn` picks the replica for a client that goes to the leader now, and whose nearest is unknown.
const ReplicaSample* ServerOf(const RequestSample& read, const Policy& present, bool linearizable,
                              int turn) {
  if (read.routed() && client::ReadsSeeAllWrites(present) && !linearizable) {
    for (int i = 0; i < read.replicas_size(); ++i) {
      const ReplicaSample& replica = read.replicas((turn + i) % read.replicas_size());
      if (replica.has_answered_us()) {
        return &replica;
      }
    }
  }
  if (const auto* const known = ReplicaAt(read, linearizable ? read.leader() : read.node_id())) {
    return known;
  }
  // A node without a replica forwards all reads to the same one, whatever their mode.
  const auto used = std::ranges::find_if(read.replicas(), &ReplicaSample::used);
  return used == read.replicas().end() ? &read.replicas(0) : &*used;
}

ReadPath ByRaft(const RequestSample& read, const Policy& present, const Policy& policy, int turn) {
  const bool linearizable = client::ReadsSeeAllWrites(policy);
  const ReplicaSample* const server = ServerOf(read, present, linearizable, turn);
  ReadPath path{.sample = &read,
                .latency = read.routed() ? 0 : RoundTripMs(*server),
                .sees_all = linearizable,
                .nodes = {{server->node_id(), read.routed() ? 0 : Ms(server->arrived_us())}}};
  if (linearizable && !read.sees_all() && read.leader() == 0 &&
      server->node_id() == read.node_id()) {
    path.latency = kNever;  // the replica that has served it knew no leader
  }
  if (linearizable && policy.lease == client::LeaseUse::kOff) {
    std::vector<double> round_trips;
    for (const ReplicaSample& replica : read.replicas()) {
      round_trips.push_back(replica.read_replica() ? kNever : RoundTripMs(replica));
    }
    path.latency += NthSmallest(round_trips, (policy.replicas / 2) + 1);
  }
  return path;
}

std::vector<ReadPath> ReplayReads(const Samples& samples, const std::vector<RequestSample>& reads,
                                  const Policy& present, const Policy& policy) {
  const DistancesMs distances = DistancesIn(reads);
  Distribution round_trips;
  for (const RequestSample& read : reads) {
    for (const auto& [node, when] :
         ByQuorum(read, distances, samples, policy.read_quorum, kNever).nodes) {
      round_trips.Add(RoundTripMs(*ReplicaAt(read, node)) - distances.at({read.node_id(), node}),
                      read.weight());
    }
  }
  const double hedge = std::clamp<double>(round_trips.Percentile(0.95), kHedgeMsMin, kHedgeMsMax);
  std::vector<ReadPath> paths;
  paths.reserve(reads.size());
  for (const RequestSample& read : reads) {
    paths.push_back(HasQuorums(policy)
                        ? ByQuorum(read, distances, samples, policy.read_quorum, hedge)
                        : ByRaft(read, present, policy, static_cast<int>(paths.size())));
  }
  return paths;
}

// Stands in for sampled reads: one that begins at the write's `turn`-th replica in the region, over
// the links that the write has measured.
RequestSample AssumedRead(const RequestSample& write, size_t turn, const Samples& samples) {
  std::vector<const ReplicaSample*> starts;
  for (const ReplicaSample& replica : write.replicas()) {
    if (!replica.extra() && samples.IsIn(replica.node_id(), samples.region)) {
      starts.push_back(&replica);
    }
  }
  const ReplicaSample& own = starts.empty() ? write.replicas(0) : *starts[turn % starts.size()];
  RequestSample read;
  read.set_weight(write.weight());
  read.set_partition(write.partition());
  read.set_node_id(own.node_id());
  read.set_leader(write.node_id());
  read.set_routed(true);
  for (const ReplicaSample& replica : write.replicas()) {
    const ReplicaSample& link = replica.node_id() == write.node_id() ? own : replica;
    if (!replica.extra()) {
      ReplicaSample& asked = *read.add_replicas();
      asked.set_node_id(replica.node_id());
      asked.set_read_replica(replica.read_replica());
      // Replicas that all missed the write may be cut off together, and answer each other's reads.
      // If such reads counted as failures, the writes that they miss would drop out of the curve.
      const bool is_beside =
          &replica == &own || (!own.has_arrived_us() && !replica.has_arrived_us());
      if (is_beside || link.has_arrived_us()) {
        asked.set_arrived_us(is_beside ? 0 : link.arrived_us() - write.sent_us());
        asked.set_answered_us(2 * asked.arrived_us());
      }
    }
  }
  return read;
}

Distribution LatenciesOf(const std::vector<ReadPath>& paths) {
  Distribution latencies;
  for (const ReadPath& path : paths) {
    latencies.Add(path.latency, path.sample->weight());
  }
  return latencies;
}

// ---- Writes.

// Returns the time that a replica would save if it did not wait for its disk.
double SavedMs(const ReplicaSample& replica, const Policy& present, const Policy& policy) {
  return policy.durability != present.durability && replica.has_durable_us()
             ? Ms(replica.durable_us()) - Ms(replica.arrived_us())
             : 0;
}

// Returns when enough replicas have answered.
double QuorumMs(const RequestSample& write, const Samples& samples, const Policy& policy) {
  double slowest = 0;
  for (const auto& [region, needed] : PartsOf(policy.write_quorum, write, samples)) {
    std::vector<double> answers;
    for (const ReplicaSample& replica : write.replicas()) {
      const double way_back = Ms(replica.arrived_us()) - Ms(write.sent_us());
      const double answered = replica.has_answered_us()
                                  ? Ms(replica.answered_us())
                                  : Ms(replica.durable_us(), replica.has_durable_us()) + way_back;
      if (!replica.read_replica() && samples.IsIn(replica.node_id(), region)) {
        answers.push_back(answered - SavedMs(replica, samples.keyspace.policy, policy));
      }
    }
    slowest = std::max(slowest, NthSmallest(answers, needed));
  }
  return slowest;
}

double AcknowledgedMs(const RequestSample& write, const Samples& samples, const Policy& policy) {
  const double now = QuorumMs(write, samples, samples.keyspace.policy);
  const double change = std::isfinite(now) ? QuorumMs(write, samples, policy) - now : 0;
  return std::max(0.0, Ms(write.latency_us()) + change);
}

// ---- Pairs of a write and a read.

void AddPair(const RequestSample& write, const ReadPath& read, const Samples& samples,
             const Policy& policy, double weight, Behaviour* behaviour) {
  const Policy& present = samples.keyspace.policy;
  // With Raft, followers learn of a commit as much earlier as it is acknowledged.
  const Policy& timed = HasQuorums(policy) ? policy : present;
  const double acknowledged = AcknowledgedMs(write, samples, timed);
  if (!std::isfinite(acknowledged) || !std::isfinite(read.latency)) {
    return;  // one of them would fail
  }
  std::array<double, 3> waits{};
  waits.fill(read.sees_all ? 0 : kNever);
  for (const auto& [node, when] : read.nodes) {
    if (const ReplicaSample* const replica = ReplicaAt(write, node)) {
      const double zero = acknowledged + SavedMs(*replica, present, timed);
      waits[0] = std::min(waits[0], Ms(replica->visible_min_us()) - zero - read.latency);
      waits[1] =
          std::min(waits[1], Ms(replica->visible_us(), replica->has_visible_us()) - zero - when);
      waits[2] =
          std::min(waits[2], Ms(replica->visible_max_us(), replica->has_visible_max_us()) - zero);
    } else {
      waits[0] = 0;  // the write knew nothing of this node
    }
  }
  behaviour->wait_min.Add(waits[0], weight);
  behaviour->wait.Add(waits[1], weight);
  behaviour->wait_max.Add(waits[2], weight);
}

// Pairs each write with reads of its partition, else with reads that the same nodes have served,
// else with `assumed`, which has one for each write. Returns whether most had sampled reads.
bool AddPairs(const Samples& samples, const std::vector<ReadPath>& reads,
              const std::vector<ReadPath>& assumed, const Policy& policy, Behaviour* behaviour) {
  std::map<uint32_t, std::vector<const ReadPath*>> by_partition;
  std::vector<const ReadPath*> all;
  for (const ReadPath& read : reads) {
    by_partition[read.sample->partition()].push_back(&read);
    all.push_back(&read);
  }
  const size_t count = std::clamp<size_t>(kPairsMax / samples.writes.size(), 1, kReadsOfAWriteMax);
  size_t paired = 0;
  for (size_t i = 0; i < samples.writes.size(); ++i) {
    const RequestSample& write = samples.writes[i];
    const std::vector<const ReadPath*>& own = by_partition[write.partition()];
    const std::vector<const ReadPath*>& pool = own.empty() ? all : own;
    std::vector<const ReadPath*> chosen;
    for (size_t k = 0; k < std::min(count, pool.size()); ++k) {
      const ReadPath* const read = pool[((i * count) + k) % pool.size()];
      if (!own.empty() || std::ranges::all_of(read->nodes, [&write](const auto& node) {
            return ReplicaAt(write, node.first) != nullptr;
          })) {
        chosen.push_back(read);
      }
    }
    paired += chosen.empty() ? 0 : 1;
    chosen = chosen.empty() ? std::vector{&assumed[i]} : chosen;
    double total = 0;
    for (const ReadPath* const read : chosen) {
      total += read->sample->weight();
    }
    for (const ReadPath* const read : chosen) {
      AddPair(write, *read, samples, policy, write.weight() * read->sample->weight() / total,
              behaviour);
    }
  }
  return 2 * paired > samples.writes.size();
}

// The model has only round trips. What else the measured reads took is added at each percentile.
Behaviour::Latency ReadLatency(const Samples& samples, const std::vector<ReadPath>& measured,
                               const std::vector<ReadPath>& replayed, bool reads_alike) {
  const Policy& present = samples.keyspace.policy;
  const Distribution real = LatenciesOf(measured);
  const Distribution model =
      reads_alike ? real : LatenciesOf(ReplayReads(samples, samples.reads, present, present));
  const Distribution changed = LatenciesOf(replayed);
  const auto at = [&](double fraction) {
    return changed.Percentile(fraction) +
           std::max(0.0, real.Percentile(fraction) - model.Percentile(fraction));
  };
  return {.p50 = at(0.5), .p99 = std::max(at(0.5), at(0.99))};
}

Behaviour::Latency WriteLatency(const Samples& samples, const Policy& policy, double read_ms) {
  const Policy& present = samples.keyspace.policy;
  Distribution latencies;
  for (const RequestSample& write : samples.writes) {
    // An atomic write first reads the version.
    const double first_round = policy.atomic.value_or(false) == present.atomic.value_or(false) ? 0
                               : policy.atomic == true ? read_ms
                                                       : -Ms(write.sent_us());
    if (samples.IsIn(write.node_id(), samples.region)) {
      latencies.Add(AcknowledgedMs(write, samples, policy) + first_round, write.weight());
    }
  }
  return {latencies.empty()   ? Basis::kNoData
          : policy == present ? Basis::kMeasured
                              : Basis::kPredicted,
          latencies.Percentile(0.5), latencies.Percentile(0.99)};
}

}  // namespace

std::string_view NameOf(Basis basis) {
  constexpr std::array kNames = {"no data", "predicted", "measured", "guaranteed"};
  return kNames.at(static_cast<size_t>(basis));
}

Distribution WeightsOf(const std::vector<kv::v1::RequestSample>& samples) {
  Distribution weights;
  for (const kv::v1::RequestSample& sample : samples) {
    weights.Add(0, sample.weight());
  }
  return weights;
}

double ResolutionOf(const Samples& samples) {
  const double reads = samples.reads.empty() ? kNever : WeightsOf(samples.reads).EffectiveSize();
  return 3 / std::max(3.0, std::min(reads, WeightsOf(samples.writes).EffectiveSize()));
}

std::vector<Samples> ByRegion(const Samples& samples) {
  const Policy& policy = samples.keyspace.policy;
  std::vector<std::string> names;
  for (const auto* const regions : {&policy.regions, &policy.read_replicas}) {
    std::ranges::transform(*regions, std::back_inserter(names), &client::RegionCount::name);
  }
  for (const RequestSample& read : samples.reads) {
    const auto found = samples.regions.find(read.node_id());
    if (found != samples.regions.end() && IsRegionWord(found->second) &&
        std::ranges::count(names, found->second) == 0) {
      names.push_back(found->second);
    }
  }
  std::vector<Samples> all;
  for (const std::string& name : names) {
    Samples& own = all.emplace_back(samples);
    own.region = name;
    std::erase_if(own.reads, [&](const auto& read) { return !samples.IsIn(read.node_id(), name); });
  }
  return all;
}

Behaviour Replay(const Samples& samples, const Policy& policy) {
  const Policy& present = samples.keyspace.policy;
  const bool is_present = policy == present;
  std::vector<RequestSample> assumed_reads;
  assumed_reads.reserve(samples.writes.size());
  for (const RequestSample& write : samples.writes) {
    assumed_reads.push_back(AssumedRead(write, assumed_reads.size(), samples));
  }
  const std::vector<ReadPath> assumed = ReplayReads(samples, assumed_reads, policy, policy);
  std::vector<ReadPath> measured;
  std::ranges::transform(samples.reads, std::back_inserter(measured), AsMeasured);
  const bool reads_alike = policy.read == present.read && policy.lease == present.lease &&
                           client::OwnersIn(policy.read_quorum, policy) ==
                               client::OwnersIn(present.read_quorum, present);
  std::vector<ReadPath> reads =
      reads_alike ? measured : ReplayReads(samples, samples.reads, present, policy);
  for (ReadPath& read : reads) {  // its receipt has relied on the present write quorum
    read.sees_all = read.sees_all && (is_present || !HasQuorums(policy));
  }

  Behaviour behaviour;
  behaviour.read = ReadLatency(samples, measured, reads.empty() ? assumed : reads, reads_alike);
  behaviour.read.basis = reads.empty() ? Basis::kNoData
                         : is_present  ? Basis::kMeasured
                                       : Basis::kPredicted;
  behaviour.write = WriteLatency(samples, policy, behaviour.read.p50);
  // A client may ask for a weaker read mode than the keyspace's.
  const bool has_weaker_reads =
      is_present && !HasQuorums(policy) && !std::ranges::all_of(measured, &ReadPath::sees_all);
  if (client::ReadsSeeAllWrites(policy) && !has_weaker_reads) {
    behaviour.basis = Basis::kGuaranteed;
  } else if (!samples.writes.empty()) {
    const bool has_reads = AddPairs(samples, reads, assumed, policy, &behaviour);
    behaviour.basis = behaviour.wait.empty()    ? Basis::kNoData
                      : has_reads && is_present ? Basis::kMeasured
                                                : Basis::kPredicted;
  }
  return behaviour;
}

}  // namespace quorate::kvctl
