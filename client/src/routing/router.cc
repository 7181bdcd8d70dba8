#include "client/src/routing/router.h"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <span>
#include <tuple>
#include <utility>

#include "fmt/format.h"
#include "proto/error_detail.h"

namespace quorate::client {
namespace {

constexpr Duration kSuspicionFirst = std::chrono::seconds(1);
// Behind it, unless the node has answered since.
constexpr Duration kDoubt = std::chrono::seconds(5);
constexpr Duration kSuspicionOfTheCareful = std::chrono::seconds(30);
constexpr int kSuspicionFactorMax = 2;
// In a sloppy keyspace, a round tries this many nodes beyond the number of owners.
constexpr size_t kOthersMax = 3;
// One in this many replica reads goes to another node of the nearest tier.
constexpr uint64_t kReadsPerExploration = 32;
// What a new round trip weighs against the earlier ones.
constexpr int kRoundTripsSmoothed = 8;

// Returns 0 for a malformed cluster id.
uint64_t ClusterNumber(std::string_view cluster_id) {
  constexpr size_t kIdDigits = 32;
  constexpr size_t kDigits = 16;
  uint64_t number = 0;
  if (cluster_id.size() != kIdDigits) {
    return 0;
  }
  const char* const end = cluster_id.data() + kDigits;
  return std::from_chars(cluster_id.data(), end, number, kDigits).ptr == end ? number : 0;
}

}  // namespace

Router::Lookup Router::FindKey(const std::string& keyspace, std::string_view key,
                               Route* route) const {
  MutexLock lock(&mutex_);
  if (epoch_ == 0) {
    return Lookup::kNoState;
  }
  const KnownKeyspaces::Entry* const found = keyspaces_.Find(keyspace);
  if (found == nullptr) {
    return Lookup::kNoKeyspace;
  }
  const KnownKeyspaces::Entry& entry = *found;
  // A server may only name a power of two; anything else would be its defect, not our crash.
  const auto count = static_cast<uint32_t>(entry.partitions.size());
  route->hash = HashOfKey(key, entry.rule);
  const uint32_t number =
      (count & (count - 1)) == 0 ? PartitionOfHash(route->hash, count) : uint32_t{0};
  const KnownKeyspaces::Partition& partition = entry.partitions[number];
  route->partition = number;
  route->group = partition.group;
  route->placement_epoch = partition.epoch;
  route->policy_epoch = entry.policy_epoch;
  route->cluster = cluster_;
  route->nodes = partition.nodes;
  route->read_nodes = partition.read_nodes;
  route->quorum = entry.quorum;
  route->sloppy = entry.sloppy;
  route->cache = entry.cache;
  route->read = entry.read;
  route->leader_only = !entry.quorum;
  route->outdated = entry.IsOutdated(epoch_);
  return Lookup::kFound;
}

Router::Lookup Router::FindKeyspace(const std::string& keyspace, uint64_t turn,
                                    Route* route) const {
  MutexLock lock(&mutex_);
  if (epoch_ == 0) {
    return Lookup::kNoState;
  }
  const KnownKeyspaces::Entry* const found = keyspaces_.Find(keyspace);
  if (found == nullptr) {
    return Lookup::kNoKeyspace;
  }
  route->policy_epoch = found->policy_epoch;
  route->partitions = found->partitions.size();
  route->cluster = cluster_;
  route->leader_only = false;
  route->outdated = found->IsOutdated(epoch_);
  AllNodes(route);
  if (!route->nodes.empty()) {
    const size_t first = turn % route->nodes.size();
    std::rotate(route->nodes.begin(), route->nodes.begin() + static_cast<ptrdiff_t>(first),
                route->nodes.end());
  }
  return Lookup::kFound;
}

Router::Lookup Router::FindMeta(Route* route) const {
  MutexLock lock(&mutex_);
  if (epoch_ == 0) {
    return Lookup::kNoState;
  }
  route->group = kMetaGroup;
  route->leader_only = true;
  AllNodes(route);
  return Lookup::kFound;
}

void Router::AllNodes(Route* route) const {
  for (const auto& [node_id, address] : addresses_) {
    route->nodes.push_back(node_id);
  }
}

bool Router::Suspect(const std::string& address, MonotonicTime now, bool once) const {
  const auto found = suspicions_.find(address);
  return found != suspicions_.end() &&
         now < found->second.until + (once ? kSuspicionOfTheCareful : Duration(0));
}

bool Router::Doubtful(const std::string& address, MonotonicTime now) const {
  const auto found = suspicions_.find(address);
  return found != suspicions_.end() && now < found->second.until + kDoubt;
}

const std::string* Router::AddressOf(uint64_t node_id) const {
  const auto found = addresses_.find(node_id);
  return found == addresses_.end() ? nullptr : &found->second;
}

std::optional<Target> Router::Pick(const Route& route, const Tried& tried, MonotonicTime now,
                                   bool once) const {
  MutexLock lock(&mutex_);
  absl::InlinedVector<uint64_t, 8> order;
  const auto leader = leaders_.find(route.group);
  const bool knows_leader = route.leader_only && leader != leaders_.end();
  if (knows_leader) {
    order.push_back(leader->second);
  }
  order.insert(order.end(), route.nodes.begin(), route.nodes.end());
  std::optional<Target> doubtful;
  std::optional<Target> suspect;
  bool all_suspect = true;
  bool live_left = false;
  for (const uint64_t node_id : order) {
    const std::string* address = AddressOf(node_id);
    if (address == nullptr) {
      continue;
    }
    const bool is_suspect = Suspect(*address, now, once);
    all_suspect = all_suspect && is_suspect;
    const bool is_doubtful = Doubtful(*address, now);
    live_left = live_left || !is_doubtful;
    if (std::ranges::contains(tried, *address)) {
      continue;
    }
    const Target target{.node_id = node_id, .address = *address};
    if (!is_suspect && !is_doubtful) {
      return target;
    }
    std::optional<Target>& later = is_suspect ? suspect : doubtful;
    if (!later) {
      later = target;
    }
  }
  if (auto other = route.sloppy ? PickOther(route, tried, now, once) : std::nullopt) {
    return other;
  }
  // One that was silent when it was asked last may cost an attempt's whole time again. So those
  // that answer are asked first, and it only where they say that it leads, or where there are none.
  if (doubtful && (!live_left || (knows_leader && doubtful->node_id == order.front()))) {
    return doubtful;
  }
  // With a live node left, the next round asks it again rather than waits for one that is silent.
  return all_suspect ? suspect : std::nullopt;
}

std::optional<Target> Router::PickOther(const Route& route, const Tried& tried, MonotonicTime now,
                                        bool once) const {
  std::optional<Target> other;
  for (size_t i = 0; i < undrained_.size() && tried.size() < route.nodes.size() + kOthersMax; ++i) {
    // Each partition starts at a different node, to spread the load of lost owners.
    const uint64_t node_id = undrained_[(i + route.group) % undrained_.size()];
    const std::string& address = addresses_.at(node_id);
    if (!std::ranges::contains(route.nodes, node_id) && !std::ranges::contains(tried, address) &&
        !Suspect(address, now, once) && !Doubtful(address, now)) {
      if (!other || (distances_.IsInRegion(node_id) && !distances_.IsInRegion(other->node_id))) {
        other = Target{.node_id = node_id, .address = address};
      }
    }
  }
  return other;
}

std::optional<Target> Router::PickAny(const Tried& tried, MonotonicTime now, uint64_t turn) const {
  MutexLock lock(&mutex_);
  std::vector<Target> all;
  for (const auto& [node_id, address] : addresses_) {
    all.push_back({.node_id = node_id, .address = address});
  }
  for (const std::string& endpoint : endpoints_) {
    const bool known =
        std::any_of(all.begin(), all.end(), [&](const Target& t) { return t.address == endpoint; });
    if (!known) {
      all.push_back({.node_id = 0, .address = endpoint});
    }
  }
  std::optional<Target> suspect;
  for (size_t i = 0; i < all.size(); ++i) {
    const Target& target = all[(i + turn) % all.size()];
    if (std::ranges::contains(tried, target.address)) {
      continue;
    }
    if (!Suspect(target.address, now)) {
      return target;
    }
    if (!suspect) {
      suspect = target;
    }
  }
  return suspect;
}

std::optional<Target> Router::PickForwarder(MonotonicTime now, Route* route) const {
  MutexLock lock(&mutex_);
  if (state_from_.empty() || Doubtful(state_from_, now)) {
    return std::nullopt;
  }
  route->cluster = cluster_;
  route->leader_only = false;
  return Target{.node_id = 0, .address = state_from_};
}

void Router::NoteStateFrom(const std::string& address) {
  MutexLock lock(&mutex_);
  state_from_ = address;
}

absl::Status Router::Install(const kv::v1::GetClusterStateResponse& state,
                             const KeyspaceNames& asked) {
  MutexLock lock(&mutex_);
  if (!cluster_id_.empty() && state.cluster_id() != cluster_id_) {
    return MakeError(kv::v1::REASON_WRONG_CLUSTER, kv::v1::OUTCOME_NOT_DONE,
                     fmt::format("it belongs to cluster {}, and this client began with cluster {}",
                                 state.cluster_id(), cluster_id_));
  }
  if (!state.unchanged()) {
    keyspaces_.Take(state, asked);
  }
  if (!state.unchanged() && state.epoch() > epoch_) {
    cluster_id_ = state.cluster_id();
    cluster_ = ClusterNumber(cluster_id_);
    epoch_ = state.epoch();
    distances_.SetNodes(state);
    addresses_.clear();
    undrained_.clear();
    for (const auto& node : state.nodes()) {
      addresses_[node.node_id()] = node.address();
      if (!node.drained()) {
        undrained_.push_back(node.node_id());
      }
    }
  }
  for (const auto& hint : state.leaders()) {
    if (hint.node_id() != 0) {
      leaders_.try_emplace(hint.group_id(), hint.node_id());
    }
  }
  return absl::OkStatus();
}

uint64_t Router::KnownEpoch(const KeyspaceNames& keyspaces) const {
  MutexLock lock(&mutex_);
  uint64_t epoch = epoch_;
  for (const std::string& name : keyspaces) {
    epoch = std::min(epoch, keyspaces_.AsOf(name));
  }
  return epoch;
}

std::vector<std::string> Router::EndpointsOutside(const kv::v1::GetClusterStateResponse& state,
                                                  MonotonicTime now) const {
  MutexLock lock(&mutex_);
  std::vector<std::string> outside;
  for (const std::string& endpoint : endpoints_) {
    const bool is_node = std::any_of(state.nodes().begin(), state.nodes().end(),
                                     [&](const auto& node) { return node.address() == endpoint; });
    if (endpoints_.size() > 1 && !is_node && !Suspect(endpoint, now)) {
      outside.push_back(endpoint);
    }
  }
  return outside;
}

uint64_t Router::epoch() const {
  MutexLock lock(&mutex_);
  return epoch_;
}

std::string Router::cluster_id() const {
  MutexLock lock(&mutex_);
  return cluster_id_;
}

uint64_t Router::cluster() const {
  MutexLock lock(&mutex_);
  return cluster_;
}

void Router::AddKeyspace(const kv::v1::Keyspace& keyspace) {
  MutexLock lock(&mutex_);
  keyspaces_.Add(keyspace, epoch_);
}

void Router::RemoveKeyspace(const kv::v1::Keyspace& dropped, uint64_t asked_at) {
  MutexLock lock(&mutex_);
  const KnownKeyspaces::Entry* const known = keyspaces_.Find(dropped.name());
  if (known != nullptr && !dropped.partitions().empty() &&
      known->partitions.front().group != dropped.partitions(0).group_id()) {
    return;
  }
  const uint64_t as_of = asked_at == 0 ? epoch_ : asked_at;
  keyspaces_.Remove(dropped.name(), std::max(as_of, keyspaces_.AsOf(dropped.name())));
}

bool Router::TakeRenewal(const std::string& keyspace) {
  MutexLock lock(&mutex_);
  return keyspaces_.TakeRenewal(keyspace, epoch_);
}

void Router::NotePlacement(const std::string& keyspace,
                           const kv::v1::PartitionPlacement& placement) {
  MutexLock lock(&mutex_);
  keyspaces_.NotePlacement(keyspace, placement);
}

void Router::SortByDistance(Route* route, std::optional<uint64_t> turn) const {
  route->nearest = true;
  MutexLock lock(&mutex_);
  const auto nearest = std::span(route->nodes).first(distances_.Sort(route->nodes));
  if (turn && !nearest.empty()) {
    std::ranges::sort(nearest);
    std::ranges::rotate(nearest, nearest.begin() + static_cast<ptrdiff_t>(*turn % nearest.size()));
  }
}

void Router::PreferNearest(Route* route, bool explores) {
  route->nodes.insert(route->nodes.end(), route->read_nodes.begin(), route->read_nodes.end());
  route->leader_only = false;
  route->nearest = true;
  MutexLock lock(&mutex_);
  // Unmeasured nodes come first, in endpoint order, since users often list the nearest first.
  // Untimed requests try them last, in placement order, which spreads clients.
  const Duration unmeasured = explores ? Duration::zero() : Duration::max();
  std::vector<std::tuple<Duration, size_t, size_t, uint64_t>> order;
  for (const uint64_t node_id : route->nodes) {
    const auto measured = round_trips_.find(node_id);
    const std::string* const address = AddressOf(node_id);
    const auto named = address == nullptr
                           ? endpoints_.end()
                           : std::find(endpoints_.begin(), endpoints_.end(), *address);
    order.emplace_back(measured == round_trips_.end() ? unmeasured : measured->second,
                       explores ? named - endpoints_.begin() : 0, order.size(), node_id);
  }
  std::sort(order.begin(), order.end());
  for (size_t i = 0; i < order.size(); ++i) {
    route->nodes[i] = std::get<3>(order[i]);
  }
  const std::span<uint64_t> near(route->nodes.data(), distances_.Sort(route->nodes));
  if (explores && ++near_reads_ % kReadsPerExploration == 0 && near.size() > 1) {
    const size_t first = 1 + near_reads_ / kReadsPerExploration % (near.size() - 1);
    std::ranges::rotate(near, near.begin() + static_cast<ptrdiff_t>(first));
  }
}

void Router::NoteRoundTrip(uint64_t node_id, Duration took, MonotonicTime now, bool explored) {
  MutexLock lock(&mutex_);
  distances_.NoteAnswer(node_id, took, now);
  if (!explored) {
    return;
  }
  const auto [known, is_new] = round_trips_.try_emplace(node_id, took);
  if (!is_new) {
    known->second += (took - known->second) / kRoundTripsSmoothed;
  }
}

std::vector<Target> Router::TakeProbes(const Route& route, uint64_t chosen, MonotonicTime now) {
  MutexLock lock(&mutex_);
  const auto is_silent = [suspicions = &suspicions_](const std::string& address) {
    return suspicions->contains(address);
  };
  std::vector<Target> targets;
  for (const uint64_t node_id : distances_.TakeProbes(route.nodes, chosen, now, is_silent)) {
    targets.push_back({.node_id = node_id, .address = addresses_.at(node_id)});
  }
  return targets;
}

void Router::NoteProbe(const Target& target, bool answered, MonotonicTime asked,
                       MonotonicTime now) {
  MutexLock lock(&mutex_);
  distances_.NoteProbe(target.node_id, answered ? std::optional(now - asked) : std::nullopt, now);
  if (answered) {
    suspicions_.erase(target.address);
  } else if (const auto found = suspicions_.find(target.address); found != suspicions_.end()) {
    // It stays doubtful, so that no request has to find out that it is still silent.
    found->second.until = std::max(found->second.until, now);
  }
}

void Router::NoteLeader(uint64_t group, const kv::v1::NodeRef& leader, const std::string& by) {
  if (leader.node_id() == 0) {
    return;
  }
  MutexLock lock(&mutex_);
  leaders_[group] = leader.node_id();
  if (!leader.address().empty()) {
    // Of a node that has joined since our state.
    addresses_.try_emplace(leader.node_id(), leader.address());
  }
  const auto leaderless = leaderless_.find(group);
  if (leaderless == leaderless_.end() || !leaderless->second.contains(by)) {
    return;
  }
  const MonotonicTime knew_none = leaderless->second[by];
  leaderless_.erase(leaderless);
  const std::string* const address = AddressOf(leader.node_id());
  const auto suspicion = address == nullptr ? suspicions_.end() : suspicions_.find(*address);
  if (suspicion != suspicions_.end() && suspicion->second.asked <= knew_none) {
    suspicions_.erase(suspicion);
  }
}

void Router::NoteServed(const Route& route, const Target& target) {
  MutexLock lock(&mutex_);
  if (!suspicions_.empty()) {
    suspicions_.erase(target.address);
  }
  if (route.leader_only && target.node_id != 0) {
    leaders_[route.group] = target.node_id;
    leaderless_.erase(route.group);
  }
}

void Router::ForgetLeader(uint64_t group, uint64_t node_id) {
  MutexLock lock(&mutex_);
  const auto found = leaders_.find(group);
  if (found != leaders_.end() && (node_id == 0 || found->second == node_id)) {
    leaders_.erase(found);
  }
}

void Router::NoteNoAnswer(const std::string& address, MonotonicTime asked, MonotonicTime now) {
  MutexLock lock(&mutex_);
  Suspicion& suspicion = suspicions_[address];
  if (now < suspicion.until) {
    return;  // many operations find out at once; that is one finding
  }
  suspicion.failures = std::min(suspicion.failures + 1, kSuspicionFactorMax);
  suspicion.asked = asked;
  suspicion.until = now + kSuspicionFirst * suspicion.failures;
}

void Router::NoteNoLeader(uint64_t group, const std::string& by, MonotonicTime now) {
  MutexLock lock(&mutex_);
  leaderless_[group][by] = now;
  const auto leader = leaders_.find(group);
  const std::string* const address = leader == leaders_.end() ? nullptr : AddressOf(leader->second);
  if (address != nullptr && suspicions_.contains(*address)) {
    leaders_.erase(leader);
  }
}

void Router::NoteAnswer(const std::string& address) {
  MutexLock lock(&mutex_);
  if (!suspicions_.empty()) {
    suspicions_.erase(address);
  }
}

}  // namespace quorate::client
