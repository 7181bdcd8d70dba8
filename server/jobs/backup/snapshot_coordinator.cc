#include "server/jobs/backup/snapshot_coordinator.h"

#include <algorithm>
#include <chrono>
#include <functional>
#include <utility>

#include "common/backoff.h"
#include "fmt/format.h"
#include "server/replication/raft_groups/write_pause.h"

namespace quorate {
namespace {

using internal::v1::PauseCommand;

constexpr size_t kStepsAtOnceMax = 1024;
constexpr Duration kProbeTimeout = std::chrono::seconds(10);
// Long enough for the recovery of a transaction whose coordinator has crashed.
constexpr Duration kSettleMax = std::chrono::milliseconds(1500);
constexpr Backoff kSettleBackoff{std::chrono::milliseconds(2), std::chrono::milliseconds(128)};
constexpr Backoff kSnapshotBackoff{std::chrono::milliseconds(200), std::chrono::milliseconds(3200)};
constexpr size_t kSlowestNamed = 3;

}  // namespace

SnapshotCoordinator::SnapshotCoordinator(const Clock* clock, PartitionClient* partition_client,
                                         Random* random, const std::vector<GroupId>& groups)
    : clock_(clock), partition_client_(partition_client), random_(random) {
  for (const GroupId group : groups) {
    partitions_.push_back({.group = group});
  }
}

Coroutine<std::string> SnapshotCoordinator::Take(MonotonicTime deadline) {
  for (int attempt = 0;; ++attempt) {
    // Probe first, so that no partition pauses while another is down.
    const absl::Status probed = co_await Round(PauseCommand::KIND_PROBE, kProbeTimeout);
    if (!probed.ok()) {
      co_return probed;
    }
    const absl::Status taken = co_await Attempt();
    if (taken.ok()) {
      co_return std::string();
    }
    const MonotonicTime next = clock_->Now() + kSnapshotBackoff.JitteredDelay(attempt, *random_);
    if (attempt + 1 == kAttemptsMax || next >= deadline) {
      co_return fmt::format("{} attempts at a snapshot failed; the last one at {}", attempt + 1,
                            std::string(taken.message()));
    }
    co_await SleepUntil(next);
  }
}

Coroutine<> SnapshotCoordinator::Attempt() {
  absl::Status status = co_await Settle();
  if (status.ok()) {
    status = co_await Round(PauseCommand::KIND_HOLD, WritePause::kLongest);
  }
  status = status.ok() ? CheckNoIntent() : status;
  const std::string slowest = SlowestText();
  for (Partition& partition : partitions_) {
    partition.held = partition.answer.value_or(internal::v1::AppliedResult());
  }
  const absl::Status released = co_await Round(PauseCommand::KIND_RELEASE, kProbeTimeout);
  status.Update(released);
  status = status.ok() ? CheckUnchanged() : status;
  co_return status.ok() ? status : absl::UnavailableError(std::string(status.message()) + slowest);
}

Coroutine<> SnapshotCoordinator::Settle() {
  const MonotonicTime until = clock_->Now() + kSettleMax;
  for (int round = 0;; ++round) {
    CO_TRY(Round(PauseCommand::KIND_SETTLE, WritePause::kLongest));
    const absl::Status settled = CheckNoIntent();
    if (settled.ok() || clock_->Now() >= until) {
      co_return settled;
    }
    co_await SleepUntil(clock_->Now() + kSettleBackoff.Delay(round));
  }
}

Coroutine<> SnapshotCoordinator::Round(Kind kind, Duration timeout) {
  const MonotonicTime deadline = clock_->Now() + timeout;
  CO_TRY(ForEachIndex(partitions_.size(), kStepsAtOnceMax,
                      [&](size_t i) { return Step(&partitions_[i], kind, deadline); }));
  for (const Partition& partition : partitions_) {
    if (!partition.answer.ok()) {
      co_return partition.answer.status();
    }
  }
  co_return absl::OkStatus();
}

Coroutine<> SnapshotCoordinator::Step(Partition* partition, Kind kind, MonotonicTime deadline) {
  internal::v1::Command command;
  command.mutable_pause()->set_kind(kind);
  const MonotonicTime began = clock_->Now();
  partition->answer =
      co_await partition_client_->Send(partition->group, std::move(command), deadline);
  partition->took = clock_->Now() - began;
  co_return absl::OkStatus();
}

absl::Status SnapshotCoordinator::CheckNoIntent() const {
  for (const Partition& partition : partitions_) {
    if (HasIntent(*partition.answer)) {
      return absl::UnavailableError(partition_client_->NameOf(partition.group) +
                                    ": it has an unfinished transaction; see `kvctl tasks`");
    }
  }
  return absl::OkStatus();
}

absl::Status SnapshotCoordinator::CheckUnchanged() const {
  for (const Partition& partition : partitions_) {
    if (partition.answer->index() != partition.held.index() + 1 ||
        partition.answer->position().era() != partition.held.position().era()) {
      return absl::UnavailableError(partition_client_->NameOf(partition.group) +
                                    ": it resumed writes before all others had paused");
    }
  }
  return absl::OkStatus();
}

std::string SnapshotCoordinator::SlowestText() const {
  std::vector<std::pair<Duration, GroupId>> times;
  times.reserve(partitions_.size());
  for (const Partition& partition : partitions_) {
    times.emplace_back(partition.took, partition.group);
  }
  const auto end = times.begin() + static_cast<ptrdiff_t>(std::min(times.size(), kSlowestNamed));
  std::partial_sort(times.begin(), end, times.end(), std::greater());
  std::string text;
  for (auto each = times.begin(); each != end; ++each) {
    text += fmt::format("{} {} ({} ms)", text.empty() ? ". The slowest were" : ",",
                        partition_client_->NameOf(each->second),
                        each->first / std::chrono::milliseconds(1));
  }
  return text;
}

}  // namespace quorate
