#include "server/maintenance/tombstone_purger.h"

#include <algorithm>
#include <set>
#include <utility>

#include "server/cluster/state/cluster_state_policy.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/cluster/state/replica_specs.h"
#include "server/replication/applying/sibling_set.h"
#include "server/runtime/log.h"
#include "server/storage/version.h"

namespace quorate {
namespace {

constexpr uint64_t kPurgePageEntries = 1024;
constexpr size_t kPurgePageBytes = size_t{1} << 20;
constexpr Duration kPurgePageTimeout = std::chrono::seconds(5);
// Between two pages, so that others get their turn.
constexpr Duration kPagePause = std::chrono::milliseconds(2);
// A node's purge request expires after this many polls.
constexpr int kRequestLifetimePolls = 3;
constexpr Duration kPurgeBeginTimeout = std::chrono::seconds(2);

}  // namespace

TombstonePurger::TombstonePurger(Parts parts, const PurgeOptions& options)
    : parts_(std::move(parts)),
      options_(options),
      purged_(
          parts_.metrics->GetCounter({.name = "quorate_purged_marks_total",
                                      .help = "Tombstones purged from quorum replicas here."})) {}

void TombstonePurger::Start() {
  ticker_.Start(parts_.control, parts_.clock, options_.poll_interval, [this] { Tick(); });
}

uint64_t TombstonePurger::FloorNow() const {
  const auto keep = std::chrono::duration_cast<std::chrono::microseconds>(options_.keep).count();
  return StampFromMicros(parts_.clock->WallNow() - keep);
}

void TombstonePurger::Tick() {
  requests_.ForgetBefore(parts_.clock->Now() - kRequestLifetimePolls * options_.poll_interval);
  if (const auto view = parts_.view->Get(); view != nullptr) {
    std::map<uint64_t, uint64_t> deletions;
    for (const ReplicaStats& replica : parts_.host->Stats().replicas) {
      deletions.emplace(replica.group.value(), replica.deletions);
    }
    std::map<uint64_t, LocalOwner> before = std::exchange(owned_, {});
    for (const kv::v1::Keyspace& keyspace : view->state().keyspaces()) {
      if (!IsQuorum(keyspace)) {
        continue;
      }
      // NeedsPurge must always run, because it carries the owners' state over.
      if (NeedsPurge(*view, keyspace, deletions, &before) && !keyspace.has_change()) {
        internal::v1::PolicyReport report;
        report.set_keyspace_id(keyspace.keyspace_id());
        report.set_purge_floor(FloorNow());
        requests_.Hear(view->self(), report, parts_.clock->Now());
        internal::v1::Envelope envelope;
        *envelope.mutable_policy_report() = report;
        parts_.meta->SendToLeader(std::move(envelope));
      }
      MaybeProposePurge(*view, keyspace);
    }
    if (scope_.empty()) {
      scope_.Spawn(PurgeOwners());
    }
  }
}

bool TombstonePurger::NeedsPurge(const ClusterView& view, const kv::v1::Keyspace& keyspace,
                                 const std::map<uint64_t, uint64_t>& deletions,
                                 std::map<uint64_t, LocalOwner>* before) {
  const MonotonicTime now = parts_.clock->Now();
  bool wanted = false;
  for (const kv::v1::PartitionPlacement& placement : keyspace.partitions()) {
    for (const kv::v1::ReplicaRef& replica : placement.replicas()) {
      if (NodeId(replica.node_id()) != view.self()) {
        continue;
      }
      LocalOwner& owned = owned_[replica.incarnation()] = (*before)[replica.incarnation()];
      const ReplicaId owner(replica.incarnation());
      const auto count = deletions.find(GroupOfOwner(owner).value());
      if (count == deletions.end()) {
        continue;  // it is still starting
      }
      owned.deletions_now = count->second;
      if (keyspace.purge_floor() > owned.floor) {
        continue;  // its purge is already due
      }
      if (!owned.left && count->second == owned.deletions &&
          owned.expiry_us > StampToMicros(FloorNow())) {
        owned.since.reset();
      } else {
        owned.since = owned.since.value_or(now);
        wanted = wanted || now - *owned.since >= options_.keep;
      }
    }
  }
  return wanted;
}

std::optional<TombstonePurger::Pass> TombstonePurger::NextPass() {
  std::optional<Pass> pass;
  const auto view = parts_.view->Get();
  LocalOwner* next = nullptr;
  for (const kv::v1::Keyspace& keyspace : view->state().keyspaces()) {
    for (const kv::v1::PartitionPlacement& placement : keyspace.partitions()) {
      for (const kv::v1::ReplicaRef& replica : placement.replicas()) {
        const auto owned = owned_.find(replica.incarnation());
        // Take turns, so that an unreadable owner does not block the others.
        if (owned == owned_.end() || keyspace.purge_floor() <= owned->second.floor ||
            (next != nullptr && next->tried <= owned->second.tried)) {
          continue;
        }
        next = &owned->second;
        // Count deletions before the pass, so that those during it count as new.
        pass = Pass{.owner = ReplicaId(replica.incarnation()),
                    .placement_epoch = placement.epoch(),
                    .floor = keyspace.purge_floor(),
                    .siblings = KeepsSiblings(keyspace.policy()),
                    .deletions = next->deletions_now};
      }
    }
  }
  if (next != nullptr) {
    next->tried = parts_.clock->Now();
  }
  return pass;
}

void TombstonePurger::OnEnvelope(internal::v1::Envelope envelope) {
  parts_.control->Post([this, envelope = std::move(envelope)] {
    requests_.Hear(NodeId(envelope.from_node()), envelope.policy_report(), parts_.clock->Now());
  });
}

void TombstonePurger::MaybeProposePurge(const ClusterView& view, const kv::v1::Keyspace& keyspace) {
  const std::optional<uint64_t> wanted =
      requests_.Floor(keyspace.keyspace_id(), std::min<size_t>(keyspace.policy().replicas(), 2));
  if (!wanted) {
    return;
  }
  const uint64_t floor = std::min(FloorNow(), *wanted);
  const std::set<NodeId> nodes = NodesOfChange(view.state(), keyspace);
  const bool all_alive = std::all_of(nodes.begin(), nodes.end(), [this](NodeId node_id) {
    return parts_.liveness->SeemsAlive(node_id);
  });
  const auto& partitions = keyspace.partitions();
  const bool moving = std::any_of(partitions.begin(), partitions.end(), [](const auto& placement) {
    return placement.coming_size() > 0;
  });
  // Measure the interval between floors, because the next leader knows those too.
  const std::chrono::microseconds risen(
      static_cast<int64_t>(StampToMicros(std::max(floor, keyspace.purge_floor())) -
                           StampToMicros(keyspace.purge_floor())));
  // With a node down or a move in progress the purge could not complete, and clients would refetch
  // the placement for nothing.
  if (proposing_ || !parts_.meta->IsLedHere() || keyspace.has_change() || moving || !all_alive ||
      risen < options_.interval) {
    return;
  }
  proposing_ = true;
  internal::v1::ClusterCommand command;
  command.mutable_begin_purge()->set_keyspace_id(keyspace.keyspace_id());
  command.mutable_begin_purge()->set_policy_epoch(keyspace.policy_epoch());
  command.mutable_begin_purge()->set_floor(floor);
  parts_.meta->Propose(std::move(command), parts_.clock->Now() + kPurgeBeginTimeout,
                       [this, name = keyspace.name()](const absl::Status& status) {
                         LogInfo("purge/begun",
                                 {{"keyspace", name}, {"status", status.ToString()}});
                         parts_.control->Post([this] { proposing_ = false; });
                       });
}

Coroutine<> TombstonePurger::PurgeOwners() {
  for (std::optional<Pass> pass = NextPass(); pass; pass = NextPass()) {
    CO_TRY(Purge(&*pass));
    const auto owned = owned_.find(pass->owner.value());
    if (owned == owned_.end()) {
      break;
    }
    owned->second.floor = pass->floor;
    owned->second.deletions = pass->deletions;
    owned->second.left = pass->left;
    owned->second.expiry_us = pass->expiry_us;
    owned->second.since.reset();
  }
  co_return absl::OkStatus();
}

Coroutine<> TombstonePurger::Purge(Pass* pass) {
  // Fence first: a delayed write from before the floor would find no tombstone to stop it.
  internal::v1::Command fence;
  fence.mutable_fence()->set_placement_epoch(pass->placement_epoch);
  CO_TRY(Write(pass->owner, std::move(fence)));
  PageQuery query{.begin = "", .end = "", .limit = kPurgePageEntries, .bytes_max = kPurgePageBytes};
  query.keys_only = !pass->siblings;  // the latest stamp of siblings is in the value
  while (true) {
    CO_ASSIGN(const PageAnswer page, Await<PageAnswer>([&](auto done) {
                parts_.host->ReadPage(GroupOfOwner(pass->owner), query,
                                      {.deadline = parts_.clock->Now() + kPurgePageTimeout},
                                      std::move(done));
              }));
    internal::v1::Command command = SelectPurgeable(page, pass);
    if (const auto count = static_cast<uint64_t>(command.forget().records_size()); count > 0) {
      CO_TRY(Write(pass->owner, std::move(command)));
      purged_.Add(count);
    }
    if (!page.more) {
      co_return absl::OkStatus();
    }
    query.begin = page.entries.back().key() + '\0';
    co_await SleepUntil(parts_.clock->Now() + kPagePause);
  }
}

Coroutine<WriteAnswer> TombstonePurger::Write(ReplicaId owner, internal::v1::Command command) {
  co_return co_await Await<WriteAnswer>([&](auto done) {
    parts_.host->Write(GroupOfOwner(owner), std::move(command),
                       {.deadline = parts_.clock->Now() + kPurgePageTimeout}, std::move(done));
  });
}

internal::v1::Command TombstonePurger::SelectPurgeable(const PageAnswer& page, Pass* pass) {
  internal::v1::Command command;
  for (uint32_t position = 0; position < page.entries.size(); ++position) {
    const kv::v1::ScanEntry& entry = page.entries[position];
    const bool deleted = std::binary_search(page.deleted.begin(), page.deleted.end(), position);
    if (!deleted && entry.expiry_us() == 0) {
      continue;
    }
    // Ignore the local clock, or this owner might keep what the others have removed.
    if (entry.expiry_us() > StampToMicros(pass->floor)) {
      pass->expiry_us = std::min(pass->expiry_us, entry.expiry_us());
      continue;
    }
    const uint64_t stamp = LatestStampIn(entry.version(), entry.value(), pass->siblings);
    if (stamp > pass->floor) {
      pass->left = true;
      continue;
    }
    internal::v1::ForgetCommand::Record& record = *command.mutable_forget()->add_records();
    record.set_key(entry.key());
    record.set_version(entry.version());
  }
  return command;
}

}  // namespace quorate
