#include "server/replication/raft_groups/stop_counter.h"

#include <algorithm>
#include <functional>
#include <variant>
#include <vector>

#include "proto/feature_level.h"
#include "server/replication/clock_skew.h"

namespace quorate {
namespace {

uint64_t WallMsAfter(WallMicros wall_us, Duration passed) {
  return static_cast<uint64_t>(
      std::max<int64_t>(0, wall_us + passed / std::chrono::microseconds(1)) / 1000);
}

}  // namespace

std::optional<WallBounds> BoundsOfMajority(std::span<WallBounds> known, size_t voters) {
  const size_t last_of_majority = voters / 2;
  if (known.size() <= last_of_majority) {
    return std::nullopt;
  }
  std::ranges::sort(known, std::greater(), &WallBounds::min_us);
  const WallMicros min_us = known[last_of_majority].min_us;
  std::ranges::sort(known, std::less(), &WallBounds::max_us);
  return WallBounds{.min_us = min_us, .max_us = known[last_of_majority].max_us};
}

void StopCounter::Notice(const raft::Message& message) {
  if (std::holds_alternative<raft::TimeoutNowRequest>(message.body)) {
    transferred_from_ = message.term;
  }
}

bool StopCounter::Follow(MonotonicTime now) {
  if (node_->role() != raft::Role::kLeader || !context_->wall_clock_of || spec_->owner ||
      spec_->group.IsZero() || context_->feature_level < kStopsCountFrom) {
    lags_ = false;
    return false;
  }
  if (term_ != node_->term()) {
    term_ = node_->term();
    elected_at_ = now;
    lags_ = transferred_from_.IsZero() || transferred_from_.value() + 1 != term_.value();
    awaits_clocks_ = lags_;
    at_election_.reset();
    applied_at_.reset();
    expire_.reset();
    has_proposed_ = has_waited_ = false;
  }
  if (awaits_clocks_) {
    latest_ = at_election_ = ReadClocks(now);
    awaits_clocks_ = !at_election_ && now < elected_at_ + kWaitMax;
  }
  return true;
}

std::optional<StopCounter::Reading> StopCounter::ReadClocks(MonotonicTime now) const {
  const std::vector<ReplicaId>& voters = node_->configuration().voters;
  std::vector<WallBounds> known;
  for (const ReplicaId voter : voters) {
    if (voter == spec_->self) {
      const WallMicros own_us = context_->runtime.clock->WallNow();
      known.push_back({.min_us = own_us, .max_us = own_us});
    } else if (const auto heard = context_->wall_clock_of(NodeOfMember(*spec_, voter))) {
      known.push_back(*heard);
    }
  }
  return BoundsOfMajority(known, voters.size()).transform([now](const WallBounds& bounds) {
    return Reading{.bounds = bounds, .at = now};
  });
}

uint64_t StopCounter::MsAtLeast(MonotonicTime now) const {
  if (!at_election_ || has_proposed_) {
    return 0;
  }
  // The earlier bound may be of another clock, which was behind by the skew and a heartbeat's
  // delay.
  const Duration margin = node_->configuration().voters.size() == 1 ? Duration() : kClockSkewMax;
  return WallMsAfter(at_election_->bounds.min_us, now - at_election_->at - margin);
}

absl::StatusOr<CommandWallTimes> StopCounter::TimesOfNext(MonotonicTime now) {
  if (!Follow(now)) {
    return CommandWallTimes();
  }
  if (awaits_clocks_) {
    return absl::UnavailableError("the new leader has not heard the other replicas' clocks yet");
  }
  if (!latest_ || now >= latest_->at + kReadClocksEvery) {
    latest_ = ReadClocks(now).or_else([this] { return latest_; });
  }
  if (!latest_) {
    return CommandWallTimes();
  }
  // While too few voters are heard, the last reading stands, and the own clock may only raise it.
  const Duration age = now - latest_->at;
  const auto drift = std::chrono::ceil<Duration>(age * context_->options.clock_drift_max);
  const uint64_t own_ms =
      age < kReadClocksEvery ? 0 : WallMsAfter(context_->runtime.clock->WallNow(), {});
  return CommandWallTimes{
      .ms_min = MsAtLeast(now),
      .ms_max = std::max(WallMsAfter(latest_->bounds.max_us, age + drift), own_ms) + 1};
}

void StopCounter::OnProposed(const internal::v1::Command& command, raft::LogIndex index) {
  has_proposed_ = true;
  if (command.has_expire() && !expire_) {
    expire_ = index;
  }
}

void StopCounter::OnApplied(const AppliedNotice& notice) {
  applied_ = notice.index;
  applied_ms_max_ = notice.wall_ms_max;
  has_rows_ = notice.due_at.has_value();
}

void StopCounter::Update(MonotonicTime counted_from, MonotonicTime now) {
  if (!Follow(now) || !lags_ || !node_->HasAppliedOwnTerm()) {
    return;
  }
  applied_at_ = applied_at_.value_or(now);
  has_waited_ = now >= *applied_at_ + kWaitMax;
  if (!has_rows_ || applied_ms_max_ == 0) {
    lags_ = false;
  } else if (has_proposed_) {
    lags_ = !expire_ || applied_ < *expire_;
  } else if (!awaits_clocks_) {
    const auto counted_ms = (now - counted_from) / std::chrono::milliseconds(1);
    lags_ = MsAtLeast(now) > applied_ms_max_ + static_cast<uint64_t>(counted_ms);
  }
}

}  // namespace quorate
