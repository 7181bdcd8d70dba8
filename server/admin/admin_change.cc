#include "server/admin/admin_change.h"

#include <algorithm>
#include <string>
#include <utility>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "server/cluster/peers/liveness.h"
#include "server/cluster/state/cluster_state.h"
#include "server/cluster/state/state_lookup.h"
#include "server/service/routing.h"
#include "server/service/validate.h"

namespace quorate {
namespace {

// How often to check whether a change has reached this node's view.
constexpr Duration kChangePollInterval = std::chrono::milliseconds(10);

// An error counts too: the change was made, and the state has changed again since.
bool HasNothingToPropose(
    const absl::StatusOr<std::optional<internal::v1::ClusterCommand>>& planned) {
  return !planned.ok() || !planned->has_value();
}

// A distant node hears of a change, pulls it and stores it. Until then it would tell its clients
// that a new keyspace does not exist, so the answer waits that long.
Duration TimeToSpread(const Liveness* liveness) {
  const Duration round_trip = liveness == nullptr ? Duration() : liveness->round_trips().Longest();
  return round_trip == Duration() ? round_trip : 2 * (round_trip + RoundTrips::kStep);
}

}  // namespace

absl::StatusOr<const kv::v1::Keyspace*> RequirePlaced(const ClusterView& view,
                                                      const std::string& name) {
  const kv::v1::Keyspace* const found = FindKeyspace(view.state(), name);
  return found != nullptr ? found : RequireKeyspace(view, name);
}

absl::StatusOr<kv::v1::PartitionPlacement> RequirePartition(const ClusterView& view,
                                                            const std::string& keyspace_name,
                                                            uint32_t partition) {
  ASSIGN_OR_RETURN(const auto keyspace, RequirePlaced(view, keyspace_name));
  if (partition >= static_cast<uint32_t>(keyspace->partitions_size())) {
    return InvalidField("partition",
                        fmt::format("keyspace {} has partitions 0 to {}, not {}", keyspace_name,
                                    keyspace->partitions_size() - 1, partition));
  }
  return keyspace->partitions(static_cast<int>(partition));
}

absl::StatusOr<std::optional<internal::v1::ClusterCommand>> IfItChanges(
    internal::v1::ClusterState state, const internal::v1::ClusterCommand& command) {
  const uint64_t epoch = state.epoch();
  RETURN_IF_ERROR(ApplyClusterCommand(&state, command));
  return state.epoch() == epoch ? std::nullopt : std::optional(command);
}

void AdminChanges::Run(const std::shared_ptr<AdminChange>& change) const {
  const auto view = ViewOfLeader();
  if (!view.ok()) {
    change->done(view.status(), false);
    return;
  }
  auto planned = change->plan(**view);
  if (!planned.ok()) {
    change->done(planned.status(), false);
    return;
  }
  if (!planned->has_value()) {
    // Without a proposal, nothing detects a stale view. A leader that was just deposed would report
    // a drain as done although it has been undone since.
    if (change->dry_run || change->caught_up) {
      change->done((*view)->state(), false);
    } else {
      CatchUp(change);
    }
    return;
  }
  if (change->dry_run) {
    // A dry run proposes nothing, so check here: a node may believe that it leads long after the
    // other voters are gone.
    if (!meta_->CanChange()) {
      change->done(MakeError(kv::v1::REASON_NO_LEADER, kv::v1::OUTCOME_NOT_DONE,
                             "the meta group has no leader that can make changes"),
                   false);
      return;
    }
    internal::v1::ClusterState state = (*view)->state();
    absl::Status tried = meta_->CheckUpgradeAllows(**view, **planned);
    if (tried.ok()) {
      tried = ApplyClusterCommand(&state, **planned);
    }
    change->done(tried.ok() ? absl::StatusOr<internal::v1::ClusterState>(std::move(state)) : tried,
                 true);
    return;
  }
  meta_->Propose(*std::move(*planned), change->deadline,
                 [this, change](const absl::Status& status) {
                   const MonotonicTime next_poll = context_->clock->Now() + kChangePollInterval;
                   if (status.ok()) {
                     context_->control->PostAt(next_poll, [this, change] { AwaitVisible(change); });
                   } else if (status.code() != absl::StatusCode::kAborted) {
                     change->done(WithLeader(status), false);
                   } else if (next_poll < change->deadline) {
                     // The plan used a stale state. Plan again on the next view.
                     context_->control->PostAt(next_poll, [this, change] { Run(change); });
                   } else {
                     change->done(MakeError(kv::v1::REASON_DEADLINE, kv::v1::OUTCOME_NOT_DONE,
                                            "the cluster state changed during every attempt: " +
                                                std::string(status.message())),
                                  false);
                   }
                 });
}

void AdminChanges::CatchUp(const std::shared_ptr<AdminChange>& change) const {
  context_->host->Get(kMetaGroup, /*key=*/"", {.deadline = change->deadline},
                      [this, change](const absl::StatusOr<ReadAnswer>& read) {
                        if (!read.ok()) {
                          change->done(WithLeader(read.status()), false);
                          return;
                        }
                        context_->control->Post([this, change, epoch = applied_epoch_->load()] {
                          AwaitEpoch(epoch, change);
                        });
                      });
}

void AdminChanges::AwaitEpoch(uint64_t epoch, const std::shared_ptr<AdminChange>& change) const {
  const MonotonicTime now = context_->clock->Now();
  if (context_->view->Get()->epoch() >= epoch) {
    change->caught_up = true;
    Run(change);
  } else if (now >= change->deadline) {
    change->done(MakeError(kv::v1::REASON_DEADLINE, kv::v1::OUTCOME_NOT_DONE,
                           "this node has not stored the newest cluster state yet"),
                 false);
  } else {
    context_->control->PostAt(now + kChangePollInterval,
                              [this, epoch, change] { AwaitEpoch(epoch, change); });
  }
}

void AdminChanges::AwaitVisible(const std::shared_ptr<AdminChange>& change) const {
  // Avoid ViewOfLeader: after a leader change or during shutdown it would report a committed change
  // as "not done".
  const View view = context_->view->Get();
  const MonotonicTime now = context_->clock->Now();
  if (change->is_visible ? change->is_visible(*view) : HasNothingToPropose(change->plan(*view))) {
    const Duration wait = std::min(TimeToSpread(context_->liveness), (change->deadline - now) / 2);
    if (wait > Duration::zero()) {
      context_->control->PostAt(now + wait, [change, view] { change->done(view->state(), true); });
    } else {
      change->done(view->state(), true);
    }
    return;
  }
  // This node's view is behind. Proposing again could undo somebody else's later change.
  if (now >= change->deadline) {
    change->done(
        MakeError(
            kv::v1::REASON_DEADLINE, kv::v1::OUTCOME_UNKNOWN,
            "the change was made, and perhaps cancelled since: this node has not applied it yet"),
        false);
    return;
  }
  context_->control->PostAt(now + kChangePollInterval, [this, change] { AwaitVisible(change); });
}

absl::StatusOr<AdminChanges::View> AdminChanges::ViewOfLeader() const {
  ASSIGN_OR_RETURN(auto view, context_->view->Current());
  if (meta_->IsLedHere()) {
    return view;
  }
  const NodeId leader = meta_->leader();
  kv::v1::ErrorDetail detail;
  detail.set_outcome(kv::v1::OUTCOME_NOT_DONE);
  // An isolated former leader still has itself as its leader hint, and the hint outlives a leader
  // that has no successor.
  if (leader.IsZero() || leader == view->self() ||
      (context_->liveness != nullptr && !context_->liveness->SeemsAlive(leader))) {
    detail.set_reason(kv::v1::REASON_NO_LEADER);
    return MakeError(detail, "the meta group has no leader that this node knows of");
  }
  detail.set_reason(kv::v1::REASON_NOT_LEADER);
  *detail.mutable_leader() = NodeRefOf(*view, leader);
  return MakeError(detail, fmt::format("node {} leads the meta group; ask it at {}", leader.value(),
                                       detail.leader().address()));
}

absl::Status AdminChanges::WithLeader(const absl::Status& status) const {
  const View view = context_->view->Get();
  return view == nullptr ? status : WithLeaderAddress(status, *view);
}

}  // namespace quorate
