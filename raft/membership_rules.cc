#include "raft/membership_rules.h"

#include <algorithm>
#include <string_view>

#include "fmt/format.h"
#include "raft/configuration.h"
#include "raft/quorum.h"

namespace quorate::raft {
namespace {

// Fails unless `lacks` is false for a majority of the target's voters.
template <class Lacks>
absl::Status CheckMajority(const Configuration& target, const Replication& replication,
                           const Lacks& lacks, std::string_view what) {
  const auto lacking =
      std::count_if(target.voters.begin(), target.voters.end(), [&](ReplicaId voter) {
        const Progress* progress = replication.Find(voter);
        return progress != nullptr && lacks(*progress);
      });
  if (static_cast<size_t>(lacking) <= (target.voters.size() - 1) / 2) {
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(
      fmt::format("voters: {} of {} {}", lacking, target.voters.size(), what));
}

// Where too many voters are returning nothing is committed, so none of them would ever be cured.
absl::Status CheckMajorityIntact(const Configuration& target, const Replication& replication) {
  return CheckMajority(
      target, replication, [](const Progress& progress) { return progress.returning(); },
      "lost power and have not recovered yet");
}

// Every commit from the change on needs a majority of the target. Without one the group would
// stall, although most current voters are up, and could not even undo the change. A new leader
// assumes that all followers are alive, so they must also have acknowledged an append.
absl::Status CheckMajorityAlive(const Configuration& target, const MembersView& seen) {
  return CheckMajority(
      target, seen.replication,
      [&seen](const Progress& progress) {
        return progress.match().IsZero() || progress.last_heard() <= seen.alive_since;
      },
      "are not responding");
}

// A voter that lacks much of the log could leave the group without a majority that can commit.
absl::Status CheckPromotion(ReplicaId learner, const MembersView& seen, uint64_t lag_max) {
  const Progress* progress = seen.replication.Find(learner);
  if (progress == nullptr) {
    return absl::FailedPreconditionError(
        fmt::format("voters: {} is not a learner yet", learner.value()));
  }
  if (progress->returning()) {
    return absl::FailedPreconditionError(
        fmt::format("voters: {} lost power and has not recovered yet", learner.value()));
  }
  const bool heard = progress->last_heard() > seen.alive_since;
  const uint64_t lag = seen.last_index.value() - progress->match().value();
  if (heard && progress->state() == Progress::State::kReplicate && lag <= lag_max) {
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(
      fmt::format("voters: {} has not caught up: it lacks {} entries{}", learner.value(), lag,
                  heard ? "" : " and is not responding"));
}

}  // namespace

absl::Status CheckTarget(const Configuration& target) {
  if (absl::Status valid = CheckConfiguration(target); !valid.ok()) {
    return valid;
  }
  if (target.outgoing.empty()) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError("outgoing: must be empty in a target configuration");
}

absl::Status CheckMembershipChange(const MembershipChange& change, const MembersView& seen,
                                   uint64_t lag_max) {
  const auto& [from, to] = change;
  if (to.epoch < from.epoch) {
    return absl::FailedPreconditionError(
        fmt::format("epoch: {} is older than the current epoch {}", to.epoch, from.epoch));
  }
  if (to == from) {
    return absl::AlreadyExistsError("the group already has this membership");
  }
  if (absl::Status refused = CheckMajorityIntact(to, seen.replication); !refused.ok()) {
    return refused;
  }
  for (ReplicaId voter : to.voters) {
    if (IsVoter(from, voter)) {
      continue;
    }
    if (absl::Status refused = CheckPromotion(voter, seen, lag_max); !refused.ok()) {
      return refused;
    }
  }
  return CheckMajorityAlive(to, seen);
}

}  // namespace quorate::raft
