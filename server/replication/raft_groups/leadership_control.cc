#include "server/replication/raft_groups/leadership_control.h"

#include <algorithm>
#include <string>
#include <utility>

#include "fmt/format.h"
#include "server/runtime/log.h"

namespace quorate {
namespace {

bool Leads(const raft::RaftNode& node) { return node.role() == raft::Role::kLeader; }

// False: nobody can take over, or another transfer is under way.
bool TransferToBestVoter(raft::RaftNode* node, MonotonicTime now) {
  const ReplicaId next = node->TransferCandidate();
  return !next.IsZero() && node->TransferLeadership(next, now).ok();
}

}  // namespace

void LeadershipControl::Claim(raft::RaftNode* node, MonotonicTime now) {
  claims_until_ = now + context_->options.election_timeout_max;
  node->Campaign(now);
}

void LeadershipControl::ClaimAgain(raft::RaftNode* node, MonotonicTime now) {
  if (now < claims_until_ && node->leader().IsZero() && node->role() != raft::Role::kCandidate) {
    node->Campaign(now);
  }
}

void LeadershipControl::StepDown(const ReplicaSpec& spec, std::string_view why,
                                 raft::RaftNode* node, MonotonicTime now) {
  if (Leads(*node)) {
    node->StepDown(now);
    ReportStepDown(spec, why);
  }
}

void LeadershipControl::ReportStepDown(const ReplicaSpec& spec, std::string_view why) {
  context_->metrics.step_downs.Add();
  LogWarning("replica/steps_down", {{"group", spec.group.value()}, {"why", std::string(why)}});
}

void LeadershipControl::HandOver(std::shared_ptr<void> under_way, raft::RaftNode* node,
                                 MonotonicTime now) {
  if (TransferToBestVoter(node, now)) {
    handing_over_ = std::move(under_way);
  }
}

void LeadershipControl::Transfer(std::shared_ptr<TransferRequest> request, const ReplicaSpec& spec,
                                 raft::RaftNode* node, MonotonicTime now) {
  const auto member = std::find_if(spec.members.begin(), spec.members.end(), [&](const auto& each) {
    return each.second == request->to_node();
  });
  absl::Status asked = absl::InvalidArgumentError("it holds no replica of this partition");
  if (member != spec.members.end()) {
    asked = transferring_ == nullptr && handing_over_ == nullptr
                ? node->TransferLeadership(member->first, now)
                : absl::UnavailableError("another transfer is under way");
  }
  if (!asked.ok()) {
    request->Refuse(
        {.reason = kv::v1::REASON_INVALID_FIELD,
         .message = fmt::format("to_node: node {} cannot take over now: {}",
                                request->to_node().value(), std::string(asked.message()))});
    return;
  }
  deadlines_->Add(request);
  transferring_ = std::move(request);
}

void LeadershipControl::Check(const raft::RaftNode& node) {
  if (handing_over_ == nullptr && transferring_ == nullptr) {
    return;
  }
  if (Leads(node) && !node.Status().transfer_target.IsZero()) {
    return;
  }
  handing_over_.reset();
  const auto request = std::exchange(transferring_, nullptr);
  if (request == nullptr) {
    return;
  }
  if (Leads(node)) {
    deadlines_->Refuse(
        *request, {.reason = kv::v1::REASON_DEADLINE,
                   .message = fmt::format("node {} did not take over within an election time-out",
                                          request->to_node().value())});
  } else {
    deadlines_->Remove(*request);
    request->Answer();
  }
}

void LeadershipControl::YieldIfDamaged(const ReplicaSpec& spec, raft::RaftNode* node,
                                       MonotonicTime now) {
  const uint64_t on_node = context_->damaged.Times();
  if (std::exchange(damage_seen_on_node_, on_node) == on_node) {
    return;
  }
  const uint64_t here = context_->damaged.TimesIn(spec.group);
  if (std::exchange(damage_seen_, here) < here && TransferToBestVoter(node, now)) {
    ReportStepDown(spec, "its data is damaged");
  }
}

void LeadershipControl::ReturnToPreferred(const ReplicaSpec& spec, raft::RaftNode* node,
                                          MonotonicTime now, absl::FunctionRef<void()> before) {
  const ReplicaId wanted = spec.members.empty() ? ReplicaId() : spec.members.front().first;
  if (!Leads(*node) || wanted == spec.self || handing_over_ != nullptr || spec.moving) {
    preferred_.Restart();
    return;
  }
  const raft::RaftStatus status = node->Status();
  const bool fit = std::any_of(status.followers.begin(), status.followers.end(),
                               [&](const raft::FollowerProgress& member) {
                                 return member.replica == wanted && member.recently_active &&
                                        !member.log_unavailable && member.match >= status.commit;
                               });
  if (!preferred_.IsDue(fit, now)) {
    return;
  }
  before();
  if (node->TransferLeadership(wanted, now).ok()) {
    LogDebug("replica/returns_leadership",
             {{"group", spec.group.value()}, {"to", spec.members.front().second.value()}});
  }
}

void LeadershipControl::Stop(const Refusal& refusal) {
  handing_over_.reset();
  if (const auto request = std::exchange(transferring_, nullptr)) {
    deadlines_->Refuse(*request, refusal);
  }
}

}  // namespace quorate
