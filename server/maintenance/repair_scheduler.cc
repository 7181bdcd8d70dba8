#include "server/maintenance/repair_scheduler.h"

#include <algorithm>
#include <string_view>
#include <tuple>
#include <utility>

#include "proto/regions.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/cluster/state/replica_specs.h"
#include "server/cluster/state/state_lookup.h"
#include "server/quorum/owner_client.h"
#include "server/runtime/log.h"

namespace quorate {
namespace {

constexpr Duration kRepairTick = std::chrono::milliseconds(500);

uint64_t AppliedBy(uint64_t owner, const std::map<uint64_t, uint64_t>& applied) {
  const auto found = applied.find(GroupOfOwner(ReplicaId(owner)).value());
  return found == applied.end() ? 0 : found->second;
}

uint64_t MillisSince(MonotonicTime then, MonotonicTime now) {
  return static_cast<uint64_t>(
      std::chrono::duration_cast<std::chrono::milliseconds>(now - then).count());
}

// Returns "" for a node in this one's region, or if the keyspace names no regions.
std::string_view FarRegionOf(const ClusterView& view, const kv::v1::Keyspace& keyspace,
                             const internal::v1::NodeRecord* node) {
  const internal::v1::NodeRecord* const own = view.node(view.self());
  if (keyspace.policy().regions().empty() || own == nullptr || node == nullptr) {
    return "";
  }
  const std::string_view region = RegionOfZone(node->node().zone());
  return region == RegionOfZone(own->node().zone()) ? "" : region;
}

}  // namespace

RepairScheduler::RepairScheduler(Parts parts, const RepairOptions& options)
    : parts_(std::move(parts)),
      options_(options),
      clock_(parts_.tools.context->clock),
      keys_repaired_(parts_.metrics->GetCounter(
          {.name = "quorate_repair_keys_total",
           .help = "Keys that differed between two replicas and were repaired."})),
      bytes_(parts_.metrics->GetCounter(
          {.name = "quorate_repair_bytes_total",
           .help = "Approximate bytes that anti-entropy repair sent and received."})),
      region_behind_(parts_.metrics->GaugeFamily(
          {.name = "quorate_region_behind_seconds",
           .help = "Time for which all owners in another region may have lacked quorum writes "
                   "stored here, from the loss of contact until repair has caught up.",
           .labels = {"keyspace", "region"}})) {}

void RepairScheduler::Start() {
  ticker_.Start(parts_.tools.context->control, clock_, kRepairTick, [this] { Tick(); });
}

void RepairScheduler::Tick() {
  RefreshPairs();
  PublishRegionsBehind();
  if (scope_.empty() && !pairs_.empty()) {
    scope_.Spawn(SweepDuePairs());
  }
}

void RepairScheduler::RefreshPairs() {
  const auto view = parts_.view->Get();
  if (view == nullptr || view->epoch() == epoch_) {
    return;
  }
  epoch_ = view->epoch();
  Pairs pairs;
  for (const kv::v1::Keyspace& keyspace : view->state().keyspaces()) {
    // A copy removes keys without tombstones, so a repair would bring them back.
    if (!IsQuorum(keyspace) || IsCopyTarget(keyspace)) {
      continue;
    }
    for (const kv::v1::PartitionPlacement& placement : keyspace.partitions()) {
      // Also while owners change: a move can take long, or wait for a node that is down.
      AddPairs(*view, keyspace, placement, &pairs);
    }
  }
  pairs_ = std::move(pairs);
}

void RepairScheduler::AddPairs(const ClusterView& view, const kv::v1::Keyspace& keyspace,
                               const kv::v1::PartitionPlacement& placement, Pairs* pairs) const {
  for (const kv::v1::ReplicaRef& here : placement.replicas()) {
    if (NodeId(here.node_id()) != view.self()) {
      continue;
    }
    for (const kv::v1::ReplicaRef& other : placement.replicas()) {
      const internal::v1::NodeRecord* node = view.node(NodeId(other.node_id()));
      if (other.incarnation() == here.incarnation() ||
          (node != nullptr && node->node().removed())) {
        continue;
      }
      const Key key(here.incarnation(), other.incarnation());
      QuorumPartition partition{
          .self = view.self(),
          .keyspace = keyspace.name(),
          .partition = placement.partition(),
          .group = placement.group_id(),
          .placement_epoch = placement.epoch(),
          .era = EraOf(keyspace, placement),
          .owners = {{.replica = ReplicaId(here.incarnation()), .node = NodeId(here.node_id())},
                     {.replica = ReplicaId(other.incarnation()), .node = NodeId(other.node_id())}},
          // Whatever the policy says: an atomic read of both leaves both with the newer record.
          .read_quorum = 2,
          .write_quorum = 2,
          .atomic = true,
          .siblings = KeepsSiblings(keyspace.policy()),
          .purged = keyspace.purge_floor()};
      Pair& pair = (*pairs)[key];
      if (const auto known = pairs_.find(key); known != pairs_.end()) {
        pair = known->second;
      } else {
        // Spread the first sweeps, so that a starting node does not read all its data at once.
        const auto share = (here.incarnation() * 7919 + other.incarnation() * 104729) % 1000;
        pair.next_sweep = clock_->Now() + options_.interval * share / 1000;
      }
      pair.partition = std::move(partition);
      pair.far_region = FarRegionOf(view, keyspace, node);
      if (keyspace.change().catching_up() && pair.policy_epoch < keyspace.policy_epoch()) {
        pair.policy_epoch = keyspace.policy_epoch();
        pair.forced = pair.urgent = true;
        pair.next_sweep = clock_->Now();
      }
    }
  }
}

std::map<uint64_t, uint64_t> RepairScheduler::AppliedHere() const {
  std::map<uint64_t, uint64_t> applied;
  for (const ReplicaStats& replica : parts_.tools.host->Stats().replicas) {
    applied.emplace(replica.group.value(), replica.applied_index);
  }
  return applied;
}

void RepairScheduler::PublishRegionsBehind() {
  const MonotonicTime now = clock_->Now();
  std::optional<std::map<uint64_t, uint64_t>> applied;
  // A region has a partition's writes once any of its owners has them.
  std::map<std::pair<std::vector<std::string>, uint64_t /*owner here*/>, Duration> least;
  for (auto& [key, pair] : pairs_) {
    if (pair.far_region.empty()) {
      continue;
    }
    if (!parts_.tools.context->owners->SeemsAlive(pair.partition.owners[1].node)) {
      if (!applied) {
        applied = AppliedHere();
      }
      pair.missed_through = AppliedBy(key.first, *applied);
    }
    pair.missed_since = pair.missed_through > pair.equal_at
                            ? std::optional(pair.missed_since.value_or(now))
                            : std::nullopt;
    const Duration behind = now - pair.missed_since.value_or(now);
    Duration& lowest =
        least.try_emplace({{pair.partition.keyspace, pair.far_region}, key.first}, behind)
            .first->second;
    lowest = std::min(lowest, behind);
  }
  for (auto& [labels, seconds] : behind_) {
    seconds = 0;
  }
  for (const auto& [place, behind] : least) {
    int64_t& seconds = behind_[place.first];
    seconds = std::max<int64_t>(seconds, std::chrono::ceil<std::chrono::seconds>(behind).count());
  }
  for (const auto& [labels, seconds] : behind_) {
    region_behind_.With(labels).Set(seconds);
  }
  std::erase_if(behind_, [](const auto& each) { return each.second == 0; });
}

bool RepairScheduler::IsDue(const Pair& pair, uint64_t applied, MonotonicTime now) const {
  return now >= pair.next_sweep && (pair.forced || applied != pair.equal_at) &&
         parts_.tools.context->owners->SeemsAlive(pair.partition.owners[1].node);
}

Coroutine<> RepairScheduler::SweepDuePairs() {
  while (true) {
    // Read before the sweep, so that writes during it cause another one.
    const std::map<uint64_t, uint64_t> applied = AppliedHere();
    const MonotonicTime now = clock_->Now();
    auto next = pairs_.end();
    for (auto pair = pairs_.begin(); pair != pairs_.end(); ++pair) {
      if (IsDue(pair->second, AppliedBy(pair->first.first, applied), now) &&
          (next == pairs_.end() || pair->second.next_sweep < next->second.next_sweep)) {
        next = pair;
      }
    }
    if (next == pairs_.end()) {
      co_return absl::OkStatus();
    }
    CO_TRY(Sweep(next->first, AppliedBy(next->first.first, applied)));
  }
}

Coroutine<> RepairScheduler::Sweep(Key key, uint64_t applied) {
  sweep_key_ = key;
  Pair& pair = pairs_.at(key);  // a new view may remove it during the sweep
  const SweepStart start{.policy_epoch = pair.policy_epoch,
                         .placement_epoch = pair.partition.placement_epoch,
                         .urgent = std::exchange(pair.urgent, false)};
  pair.tracked_from = pair.tracked_from.value_or(applied);
  sweep_.emplace(parts_.tools, pair.partition, start.urgent ? nullptr : pair.tracker);
  const absl::Status status = co_await sweep_->Run();
  const RepairSweep::Result result = sweep_->result();
  sweep_.reset();
  keys_repaired_.Add(result.keys);
  bytes_.Add(result.bytes);
  if (const auto found = pairs_.find(key); found != pairs_.end()) {
    found->second.status = status;
    RecordSweep(start, result, &found->second);
    if (result.keys > 0) {
      const QuorumPartition& partition = found->second.partition;
      LogInfo("repair/mended", {{"keyspace", partition.keyspace},
                                {"partition", partition.partition},
                                {"node", partition.owners[1].node.value()},
                                {"keys", result.keys},
                                {"bytes", result.bytes}});
    }
  }
  co_return absl::OkStatus();
}

void RepairScheduler::RecordSweep(const SweepStart& start, const RepairSweep::Result& result,
                                  Pair* pair) {
  pair->total.keys += result.keys;
  pair->total.bytes += result.bytes;
  // An operator or a policy change may have requested a sweep since this one began.
  const bool asked_since = pair->urgent || pair->policy_epoch != start.policy_epoch;
  // If the placement changed meanwhile, other owners than these two may have answered.
  const ClusterView::Group group = parts_.view->Get()->group(pair->partition.group);
  const bool valid = pair->status.ok() && group.placement != nullptr &&
                     group.placement->epoch() == start.placement_epoch;
  // Each owner now has all that the other had when the sweep began.
  const bool made_equal = valid && (result.equal || start.urgent);
  pair->forced = !result.equal || asked_since || !valid;
  pair->urgent = pair->urgent || (start.urgent && !made_equal);
  // A sweep under an old placement does not count for a policy change, which must not wait a whole
  // interval for the next one.
  pair->next_sweep = clock_->Now() + (asked_since    ? Duration(0)
                                      : pair->forced ? options_.retry_interval
                                                     : options_.interval);
  if (made_equal && !asked_since) {
    pair->equal_since = clock_->Now();
  }
  if (result.equal) {
    // A part counts as equal from its first match, so later writes to it were not compared.
    pair->equal_at = *pair->tracked_from;
  }
  if (made_equal) {
    pair->made_equal_for = start.policy_epoch;
  }
  if (result.equal || result.searched) {
    pair->tracker = std::make_shared<DigestTracker>();
    pair->tracked_from.reset();
  }
}

bool RepairScheduler::IsRepaired(const kv::v1::Keyspace& keyspace) {
  // Refresh first, or owners that are missing from pairs_ would count as equal.
  RefreshPairs();
  const auto view = parts_.view->Get();
  for (const kv::v1::PartitionPlacement& placement : keyspace.partitions()) {
    const kv::v1::ReplicaRef* here = ReplicaOn(view->self(), placement.replicas());
    if (here == nullptr && ReplicaOn(view->self(), placement.coming()) == nullptr) {
      continue;
    }
    if (!placement.coming().empty()) {
      return false;  // a coming owner first copies the data, and is compared afterwards
    }
    for (auto pair = pairs_.lower_bound(Key(here->incarnation(), 0));
         pair != pairs_.end() && pair->first.first == here->incarnation(); ++pair) {
      if (pair->second.made_equal_for < keyspace.policy_epoch()) {
        return false;
      }
    }
  }
  return true;
}

void RepairScheduler::RunNow(std::string keyspace, absl::AnyInvocable<void(uint32_t due)> done) {
  parts_.tools.context->control->Post(
      [this, keyspace = std::move(keyspace), done = std::move(done)]() mutable {
        RefreshPairs();
        uint32_t due = 0;
        for (auto& [key, pair] : pairs_) {
          if (keyspace.empty() || pair.partition.keyspace == keyspace) {
            pair.forced = pair.urgent = true;
            pair.next_sweep = clock_->Now();
            ++due;
          }
        }
        done(due);
      });
}

void RepairScheduler::ListProgress(std::string keyspace, absl::AnyInvocable<void(Progress)> done) {
  parts_.tools.context->control->Post(
      [this, keyspace = std::move(keyspace), done = std::move(done)]() mutable {
        RefreshPairs();
        const std::map<uint64_t, uint64_t> applied = AppliedHere();
        const MonotonicTime now = clock_->Now();
        Progress all;
        for (const auto& [key, pair] : pairs_) {
          if (!keyspace.empty() && pair.partition.keyspace != keyspace) {
            continue;
          }
          kv::v1::RepairProgress& progress = all.emplace_back();
          progress.set_keyspace(pair.partition.keyspace);
          progress.set_partition(pair.partition.partition);
          progress.set_peer_node(pair.partition.owners[1].node.value());
          progress.set_running(sweep_.has_value() && sweep_key_ == key);
          progress.set_due(!progress.running() &&
                           (pair.forced || AppliedBy(key.first, applied) != pair.equal_at));
          if (pair.equal_since) {
            progress.set_equal_since_ms(MillisSince(*pair.equal_since, now));
          }
          progress.set_keys_mended(pair.total.keys);
          progress.set_bytes(pair.total.bytes);
          progress.set_percent(progress.running() ? sweep_->percent() : 0);
          progress.set_failure(std::string(pair.status.message()));
        }
        std::sort(all.begin(), all.end(), [](const auto& a, const auto& b) {
          return std::forward_as_tuple(a.keyspace(), a.partition(), a.peer_node()) <
                 std::forward_as_tuple(b.keyspace(), b.partition(), b.peer_node());
        });
        done(std::move(all));
      });
}

}  // namespace quorate
