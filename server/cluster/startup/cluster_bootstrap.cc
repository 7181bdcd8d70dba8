#include "server/cluster/startup/cluster_bootstrap.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "common/random.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "server/cluster/startup/identity.h"
#include "server/cluster/state/cluster_state.h"
#include "server/cluster/state/replica_specs.h"
#include "server/runtime/log.h"

namespace quorate {
namespace {

constexpr Duration kFoundingProposalTimeout = std::chrono::seconds(2);
// Time reserved for the reply to reach the caller.
constexpr Duration kAnswerMarginMax = std::chrono::milliseconds(200);

}  // namespace

ClusterBootstrap::ClusterBootstrap(const Runtime& runtime, const Parts& parts,
                                   const std::vector<std::string>& join,
                                   const MembershipTiming& timing,
                                   kv::v1::ClusterSettings first_settings)
    : clock_(runtime.clock),
      control_(runtime.workers[0]),
      seed_(runtime.seed),
      parts_(parts),
      proposal_interval_(timing.founding_interval),
      first_settings_(std::move(first_settings)),
      bootstrap_probe_(runtime, parts.messenger, parts.own->address(), join, timing,
                       parts.own->identity().nonce) {}

void ClusterBootstrap::Init(bool force, MonotonicTime deadline, Callback<InitAnswer> done) {
  auto shared = std::make_shared<Callback<InitAnswer>>(std::move(done));
  const bool posted = control_->Post(
      [this, force, deadline, shared] { InitOnLoop(force, deadline, std::move(*shared)); });
  if (!posted) {
    (*shared)(
        MakeError(kv::v1::REASON_SHUTTING_DOWN, kv::v1::OUTCOME_NOT_DONE, "the node is stopping"));
  }
}

void ClusterBootstrap::InitOnLoop(bool force, MonotonicTime deadline, Callback<InitAnswer> done) {
  if (stopped_ || waiters_.size() >= kWaitersMax) {
    done(stopped_ ? MakeError(kv::v1::REASON_SHUTTING_DOWN, kv::v1::OUTCOME_NOT_DONE,
                              "the node is stopping")
                  : MakeError(kv::v1::REASON_QUEUE_FULL, kv::v1::OUTCOME_NOT_DONE,
                              "too many init requests are pending"));
    return;
  }
  const LocalMember& own = *parts_.own;
  const bool under_way = own.id() == kFounderNode && parts_.view->Get() == nullptr;
  if (own.IsMember() && !under_way) {
    done(InitAnswer{.cluster_id = own.identity().cluster_id, .node_id = own.id()});
    return;
  }
  const MonotonicTime now = clock_->Now();
  const Duration left = std::max(Duration::zero(), deadline - now);
  const MonotonicTime until = now + left - std::min(kAnswerMarginMax, left / 5);
  if (!own.IsUnjoined() || IsProbing()) {
    AddWaiter(false, until, std::move(done));
    if (force) {
      bootstrap_probe_.Force();
    }
    return;
  }
  AddWaiter(true, until, std::move(done));
  bootstrap_probe_.Ask(force, until, [this](const absl::Status& status) {
    if (status.ok()) {
      CreateCluster();
    } else {
      LogWarning("membership/init_refused", {{"why", std::string(status.message())}});
      Answer(status);
    }
  });
}

void ClusterBootstrap::AddWaiter(bool created, MonotonicTime deadline, Callback<InitAnswer> done) {
  const uint64_t number = ++next_waiter_;
  waiters_.emplace(number, Waiter{.created = created, .done = std::move(done)});
  control_->PostAt(deadline, [this, number] {
    const auto found = waiters_.find(number);
    // While probing, the probe times out at the same moment, and its error names the silent nodes.
    if (found == waiters_.end() || IsProbing()) {
      return;
    }
    Callback<InitAnswer> waiting = std::move(found->second.done);
    waiters_.erase(found);
    waiting(MakeError(kv::v1::REASON_DEADLINE, kv::v1::OUTCOME_UNKNOWN,
                      "the deadline passed, but cluster creation continues in the background"));
  });
}

void ClusterBootstrap::Answer(const absl::Status& status) {
  for (auto& [number, waiter] : std::exchange(waiters_, {})) {
    if (status.ok()) {
      waiter.done(InitAnswer{.cluster_id = parts_.own->identity().cluster_id,
                             .node_id = parts_.own->id(),
                             .created = waiter.created});
    } else {
      waiter.done(status);
    }
  }
}

void ClusterBootstrap::CreateCluster() {
  const std::string cluster_id = DrawId(MixSeed(MixSeed(seed_, 3), parts_.own->identity().boot));
  parts_.own->Join(
      cluster_id, kFounderNode, LocalMember::Announce::kAtOnce, [this](const absl::Status& saved) {
        if (!saved.ok()) {
          Answer(MakeError(
              kv::v1::REASON_STORE_POISONED, kv::v1::OUTCOME_UNKNOWN,
              fmt::format("the new cluster could not be saved to disk: {}", saved.ToString())));
          return;
        }
        LogInfo("membership/founded", {{"cluster_id", HexId(parts_.own->identity().cluster_id)}});
        StartMetaGroup();
      });
}

void ClusterBootstrap::StartMetaGroup() {
  parts_.host->SetReplicas({FounderMetaSpec()});
  Propose();
}

void ClusterBootstrap::Propose() {
  if (stopped_ || parts_.view->Get() != nullptr) {
    return;
  }
  internal::v1::ClusterCommand command;
  command.mutable_init()->set_cluster_id(parts_.own->identity().cluster_id);
  *command.mutable_init()->mutable_first_node() = parts_.own->Announcement();
  command.mutable_init()->set_meta_incarnation(kFounderMetaReplica.value());
  if (first_settings_.ByteSizeLong() > 0) {
    *command.mutable_init()->mutable_settings() = first_settings_;
  }
  // Retry until the state is published: the sole voter may still be electing itself.
  parts_.host->ProposeCluster(std::move(command), clock_->Now() + kFoundingProposalTimeout,
                              [this](const absl::Status& status) {
                                if (!status.ok()) {
                                  LogDebug("membership/founding", {{"status", status.ToString()}});
                                }
                                control_->PostAt(clock_->Now() + proposal_interval_,
                                                 [this] { Propose(); });
                              });
}

void ClusterBootstrap::Stop() {
  stopped_ = true;
  const absl::Status status =
      MakeError(kv::v1::REASON_SHUTTING_DOWN, kv::v1::OUTCOME_UNKNOWN, "the node is stopping");
  bootstrap_probe_.GiveUp(status);
  Answer(status);
}

}  // namespace quorate
