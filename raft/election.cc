#include "raft/election.h"

#include <algorithm>
#include <utility>

namespace quorate::raft {

Election::Election(const RaftConfig& config, bool promised_before, const WaitClock& clock)
    : timeout_min_(config.election_timeout_min),
      timeout_max_(config.election_timeout_max),
      // The id is mixed in so that one seed given to a whole group still spreads its time-outs.
      random_(config.seed ^ Random(config.self.value()).Next()),
      promise_until_(promised_before ? clock.now() + config.election_timeout_min : clock.now()) {
  RestartTimer(clock);
}

void Election::HeardLeader(const WaitClock& clock) {
  promise_until_ = std::max(promise_until_, clock.now() + timeout_min_);
  awaits_leader_ = false;
  RestartTimer(clock);
}

void Election::AwaitLeader(const WaitClock& clock) {
  awaits_leader_ = true;
  awaits_until_ = clock.now() + timeout_min_;
  RestartTimer(clock);
}

void Election::RestartTimer(const WaitClock& clock) {
  deadline_ = clock.for_waits() + timeout_min_ + Draw(timeout_max_ - timeout_min_);
  gave_way_ = false;
}

Duration Election::Draw(Duration below) {
  return Duration(static_cast<int64_t>(
      random_.Below(static_cast<uint64_t>(std::max(below, Duration(0)).count()))));
}

void Election::RestartShortly(const WaitClock& clock, Duration grace, Duration spread) {
  deadline_ = clock.for_waits() + grace + Draw(spread);
  gave_way_ = false;
  awaits_leader_ = false;
}

void Election::AwaitVotes(const WaitClock& clock, const DiskLatency& latency) {
  deadline_ = clock.for_waits() + timeout_min_ + latency.Wait(clock.for_waits()) +
              Draw(timeout_max_ - timeout_min_ + 2 * round_trip_);
  gave_way_ = false;
}

void Election::GiveWay(const WaitClock& clock, const DiskLatency& latency) {
  if (std::exchange(gave_way_, true)) {
    return;
  }
  deadline_ = std::max(deadline_, clock.for_waits() + latency.Wait(clock.for_waits()));
}

void Election::Record(ReplicaId voter, bool granted) { votes_.emplace(voter, granted); }

VoteResult Election::Result(const Configuration& configuration) const {
  return CountVotes(configuration, [this](ReplicaId voter) {
    const auto vote = votes_.find(voter);
    if (vote == votes_.end()) {
      return VoteResult::kPending;
    }
    return vote->second ? VoteResult::kWon : VoteResult::kLost;
  });
}

}  // namespace quorate::raft
