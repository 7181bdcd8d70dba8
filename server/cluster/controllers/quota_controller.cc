#include "server/cluster/controllers/quota_controller.h"

#include <algorithm>
#include <chrono>
#include <utility>
#include <vector>

#include "server/cluster/controllers/known_sizes.h"
#include "server/cluster/state/access.h"
#include "server/cluster/state/cluster_state_hidden.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/cluster/state/state_lookup.h"
#include "server/runtime/log.h"

namespace quorate {
namespace {

constexpr Duration kQuotaPollInterval = std::chrono::seconds(1);
constexpr Duration kQuotaProposalTimeout = std::chrono::seconds(5);

std::vector<StoredBytesCounter::Replica> ReplicasToCount(const ClusterView& view) {
  std::vector<StoredBytesCounter::Replica> replicas;
  for (const kv::v1::Keyspace& keyspace : view.state().keyspaces()) {
    if (!RuleFor(view.access(), keyspace.name()).has_stored_bytes()) {
      continue;
    }
    for (const kv::v1::PartitionPlacement& placement : keyspace.partitions()) {
      if (const kv::v1::ReplicaRef* here = ReplicaOn(view.self(), placement.replicas())) {
        replicas.push_back(
            {.id = ReplicaId(here->incarnation()), .keeps_expired = IsQuorum(keyspace)});
      }
    }
  }
  return replicas;
}

}  // namespace

void QuotaController::Tick(const ClusterView& view) {
  if (!view.state().has_access() || parts_.data == nullptr || clock_->Now() < next_poll_) {
    return;
  }
  next_poll_ = clock_->Now() + kQuotaPollInterval;
  count_.Count(ReplicasToCount(view));
  ReplicaBytes counted = count_.Counted();
  if (parts_.meta->IsLedHere()) {
    reported_[view.self()] = std::move(counted);
    UpdateFullKeyspaces(view);
    return;
  }
  reported_.clear();
  Publish({});
  if (!counted.empty()) {
    internal::v1::Envelope envelope;
    *envelope.mutable_stored_report() = EncodeReplicaSizes(counted);
    parts_.meta->SendToLeader(std::move(envelope));
  }
}

void QuotaController::OnReport(const internal::v1::Envelope& envelope) {
  reported_[NodeId(envelope.from_node())] = DecodeReplicaSizes(envelope.stored_report());
}

void QuotaController::AddSize(const kv::v1::Keyspace& keyspace, Sum* sum) const {
  for (const kv::v1::PartitionPlacement& placement : keyspace.partitions()) {
    std::vector<uint64_t> sizes;
    bool has_live_replica = false;
    for (const kv::v1::ReplicaRef& replica : placement.replicas()) {
      const NodeId node(replica.node_id());
      if (!parts_.liveness->SeemsAlive(node)) {
        continue;
      }
      has_live_replica = true;
      const auto reported = reported_.find(node);
      if (reported != reported_.end() && reported->second.contains(replica.incarnation())) {
        sizes.push_back(reported->second.at(replica.incarnation()));
      }
    }
    std::sort(sizes.begin(), sizes.end());
    sum->bytes += sizes.empty() ? 0 : sizes[(sizes.size() - 1) / 2];
    sum->complete = sum->complete && (!sizes.empty() || !has_live_replica);
  }
}

void QuotaController::UpdateFullKeyspaces(const ClusterView& view) {
  const auto& before = view.state().full_keyspaces();
  std::vector<uint64_t> full;
  std::map<uint64_t, uint64_t> stored;
  const auto kept = KeptForUsers(view.state());
  for (const kv::v1::Keyspace& keyspace : view.state().keyspaces()) {
    const uint64_t quota = RuleFor(view.access(), keyspace.name()).stored_bytes();
    if (quota == 0) {
      continue;
    }
    Sum sum;
    AddSize(keyspace, &sum);
    for (const kv::v1::Keyspace* const dropped : kept) {
      if (RulesOf(keyspace).holds_name && dropped->dropped_name() == RealName(keyspace.name())) {
        AddSize(*dropped, &sum);
      }
    }
    if (sum.complete) {
      stored[keyspace.keyspace_id()] = sum.bytes;
    }
    if (sum.bytes >= quota || (!sum.complete && std::binary_search(before.begin(), before.end(),
                                                                   keyspace.keyspace_id()))) {
      full.push_back(keyspace.keyspace_id());
    }
  }
  Publish(std::move(stored));
  std::sort(full.begin(), full.end());
  if (std::equal(full.begin(), full.end(), before.begin(), before.end()) ||
      proposing_.exchange(true)) {
    return;
  }
  internal::v1::ClusterCommand command;
  command.mutable_set_full_keyspaces()->mutable_keyspace_ids()->Assign(full.begin(), full.end());
  parts_.meta->Propose(std::move(command), clock_->Now() + kQuotaProposalTimeout,
                       [this, count = full.size()](const absl::Status& status) {
                         LogInfo("quota/full",
                                 {{"keyspaces", count}, {"status", status.ToString()}});
                         proposing_.store(false);
                       });
}

void QuotaController::Publish(std::map<uint64_t, uint64_t> stored) {
  const MutexLock lock(&mutex_);
  stored_.swap(stored);
}

std::optional<uint64_t> QuotaController::StoredBytes(uint64_t keyspace_id) const {
  const MutexLock lock(&mutex_);
  const auto found = stored_.find(keyspace_id);
  return found == stored_.end() ? std::nullopt : std::optional(found->second);
}

}  // namespace quorate
