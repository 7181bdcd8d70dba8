#include "server/replication/raft_groups/leadership_control.h"

#include <algorithm>
#include <iterator>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "fmt/format.h"
#include "server/runtime/log.h"

namespace quorate {
namespace {

bool Leads(const raft::RaftNode& node) { return node.role() == raft::Role::kLeader; }

// A transfer that fails has refused writes for an election timeout, so the next waits this many.
constexpr int kTimeoutsBetweenYields = 8;
// A leader that cannot apply its log serves nothing anyway.
constexpr int kTimeoutsBetweenYieldsIfStuck = 2;
constexpr Duration kFollowerWriteTime = std::chrono::milliseconds(50);
constexpr Duration kFitnessCheckInterval = std::chrono::seconds(1);

auto RankOf(ReplicaId replica, const ReplicaSpec& spec, const ImpairedNodes& impaired) {
  const NodeId node = NodeOfMember(spec, replica);
  return (node.IsZero() ? Impairment{.dead = true} : ImpairmentOf(impaired, node)).Rank();
}

// Returns the members that should lead rather than this one if they are as healthy, the best first.
auto PreferredTo(const ReplicaSpec& spec) {
  const bool is_first = spec.members.empty() || spec.members.front().first == spec.self;
  return std::span(spec.members)
      .first(is_first ? 0 : std::max<size_t>(spec.members_in_better_regions, 1));
}

}  // namespace

bool HasBetterLeader(const ReplicaSpec& spec, const raft::Configuration& members,
                     const ImpairedNodes& impaired) {
  const auto own = RankOf(spec.self, spec, impaired);
  return !spec.members.empty() && std::ranges::any_of(members.voters, [&](ReplicaId voter) {
    const auto rank = RankOf(voter, spec, impaired);
    return rank < own ||
           (rank == own && std::ranges::count(PreferredTo(spec), voter,
                                              &std::pair<ReplicaId, NodeId>::first) != 0);
  });
}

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

void LeadershipControl::HandOver(const ReplicaSpec& spec, std::shared_ptr<void> under_way,
                                 raft::RaftNode* node, MonotonicTime now) {
  if (TransferToBestVoter(spec, node, now)) {
    handing_over_ = std::move(under_way);
  }
}

void LeadershipControl::Transfer(std::shared_ptr<TransferRequest> request, const ReplicaSpec& spec,
                                 raft::RaftNode* node, MonotonicTime now) {
  const auto member = std::find_if(spec.members.begin(), spec.members.end(), [&](const auto& each) {
    return each.second == request->to_node();
  });
  absl::Status asked = absl::InvalidArgumentError("it holds no voting replica of this partition");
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
  if (std::exchange(damage_seen_, here) < here && TransferToBestVoter(spec, node, now)) {
    ReportStepDown(spec, "its data is damaged");
  }
}

ReplicaId LeadershipControl::LeastImpaired(const ReplicaSpec& spec, const raft::RaftNode& node,
                                           std::span<const ReplicaId> except) const {
  ReplicaId best;
  if (impaired_->empty()) {
    return best;
  }
  const raft::RaftStatus status = node.Status();
  for (size_t i = 0; i < status.followers.size(); ++i) {
    // Each group begins elsewhere, so that the leaders spread.
    const raft::FollowerProgress& each =
        status.followers[(i + spec.group.value()) % status.followers.size()];
    // What is in flight to it counts, or under load only the fastest follower would be up to date.
    if (each.recently_active && !each.returning && !each.awaits_snapshot &&
        each.next > status.commit && std::ranges::count(except, each.replica) == 0 &&
        std::ranges::count(node.configuration().voters, each.replica) > 0 &&
        RankOf(each.replica, spec, *impaired_) < RankOf(best, spec, *impaired_)) {
      best = each.replica;
    }
  }
  return best;
}

ReplicaId LeadershipControl::LessImpaired(const ReplicaSpec& spec,
                                          const raft::RaftNode& node) const {
  if (!HasBetterLeader(spec, node.configuration(), *impaired_)) {
    return {};
  }
  const ReplicaId best = LeastImpaired(spec, node);
  return RankOf(best, spec, *impaired_) < RankOf(spec.self, spec, *impaired_) ? best : ReplicaId();
}

ReplicaId LeadershipControl::NextToTry(const ReplicaSpec& spec, const raft::RaftNode& node) {
  if (!node.Status().transfer_target.IsZero()) {
    return {};
  }
  ReplicaId next = LeastImpaired(spec, node, tried_);
  if (next.IsZero()) {
    tried_.clear();
    next = LeastImpaired(spec, node);
  }
  return tried_.emplace_back(next);
}

bool LeadershipControl::TransferToBestVoter(const ReplicaSpec& spec, raft::RaftNode* node,
                                            MonotonicTime now) const {
  ReplicaId next = node->TransferCandidate();
  if (const ReplicaId least = LeastImpaired(spec, *node);
      !least.IsZero() && RankOf(least, spec, *impaired_) < RankOf(next, spec, *impaired_)) {
    next = least;
  }
  return !next.IsZero() && node->TransferLeadership(next, now).ok();
}

void LeadershipControl::YieldIfImpaired(const ReplicaSpec& spec, bool is_stuck,
                                        raft::RaftNode* node, MonotonicTime now,
                                        absl::FunctionRef<void()> before) {
  const Duration timeout = context_->options.election_timeout_min;
  if (!is_stuck) {
    tried_.clear();
  }
  if (!Leads(*node)) {
    // Whoever hands over to an impaired node may be about to stop, and must not get the lead back.
    next_yield_ = std::max(next_yield_, now + (kTimeoutsBetweenYields / 2 * timeout));
    return;
  }
  if (now < next_yield_ || impaired_->empty()) {
    return;
  }
  if (const ReplicaId next = is_stuck ? NextToTry(spec, *node) : LessImpaired(spec, *node);
      !next.IsZero()) {
    next_yield_ =
        now + ((is_stuck ? kTimeoutsBetweenYieldsIfStuck : kTimeoutsBetweenYields) * timeout);
    before();
    node->TransferLeadership(next, now).IgnoreError();
  }
}

void LeadershipControl::ReturnToPreferred(const ReplicaSpec& spec, raft::RaftNode* node,
                                          MonotonicTime now, absl::FunctionRef<void()> before) {
  std::vector<std::pair<ReplicaId, NodeId>> wanted;
  if (Leads(*node) && handing_over_ == nullptr && !spec.moving) {
    std::ranges::copy_if(PreferredTo(spec), std::back_inserter(wanted), [&](const auto& member) {
      return RankOf(member.first, spec, *impaired_) <= RankOf(spec.self, spec, *impaired_);
    });
  }
  if (wanted.empty()) {
    preferred_.Restart();
    expected_match_.reset();
    return;
  }
  if (now < next_fitness_check_) {
    return;
  }
  const raft::RaftStatus status = node->Status();
  // Under writes, a distant follower has at best the commit index of one round trip ago.
  Duration round_trip = Duration::zero();
  for (const auto& [member, its_node] : wanted) {
    round_trip = std::max(round_trip, context_->round_trips->To(its_node));
  }
  if (!expected_match_ && round_trip > Duration::zero()) {
    expected_match_ = status.commit;
    next_fitness_check_ = now + round_trip + kFollowerWriteTime;
    return;
  }
  const raft::LogIndex expected = std::exchange(expected_match_, {}).value_or(status.commit);
  next_fitness_check_ = now + kFitnessCheckInterval;
  const auto fit = std::ranges::find_if(wanted, [&](const auto& each) {
    return std::ranges::any_of(status.followers, [&](const raft::FollowerProgress& member) {
      return member.replica == each.first && member.recently_active && !member.log_unavailable &&
             member.match >= expected;
    });
  });
  if (!preferred_.IsDue(fit != wanted.end(), now)) {
    return;
  }
  before();
  if (node->TransferLeadership(fit->first, now).ok()) {
    LogDebug("replica/returns_leadership",
             {{"group", spec.group.value()}, {"to", fit->second.value()}});
  }
}

void LeadershipControl::Stop(const Refusal& refusal) {
  handing_over_.reset();
  if (const auto request = std::exchange(transferring_, nullptr)) {
    deadlines_->Refuse(*request, refusal);
  }
}

}  // namespace quorate
