#ifndef SERVER_REPLICATION_RAFT_GROUPS_WRITE_PAUSE_H_
#define SERVER_REPLICATION_RAFT_GROUPS_WRITE_PAUSE_H_

#include <chrono>
#include <optional>
#include <utility>

#include "internal/v1/command.pb.h"
#include "server/replication/host_metrics.h"
#include "server/runtime/runtime.h"

namespace quorate {

// Tells what a leader holds back while a snapshot is taken across partitions
// (docs/internals/backups.md). Nothing here is replicated. It only makes success likely: the
// coordinator sees from the log indexes whether anything got through.
//
// The Group owns it and uses it on its thread.
class WritePause {
 public:
  // A pause ends by itself after this, since its coordinator may be gone.
  static constexpr Duration kLongest = std::chrono::seconds(1);

  // `metrics` must outlive it.
  explicit WritePause(HostMetrics* metrics) : metrics_(metrics) {}

  void Take(const internal::v1::PauseCommand& step, MonotonicTime now) {
    using internal::v1::PauseCommand;
    if (step.kind() == PauseCommand::KIND_RELEASE) {
      settles_until_ = now;
      EndHold(now);
    } else if (step.kind() != PauseCommand::KIND_PROBE) {
      settles_until_ = now + kLongest;
    }
    if (step.kind() == PauseCommand::KIND_HOLD && !holds_since_) {
      holds_since_ = now;
    }
  }

  // A fence needs a partition without locks, too.
  void Take(const internal::v1::CopyCommand& step, MonotonicTime now) {
    using internal::v1::CopyCommand;
    if (step.kind() == CopyCommand::KIND_SETTLE || step.kind() == CopyCommand::KIND_FENCE) {
      settles_until_ = now + kLongest;
    }
  }

  // Ends the hold and returns true if it has lasted too long.
  [[nodiscard]] bool TimesOut(MonotonicTime now) {
    const bool is_over = holds_since_ && now - *holds_since_ >= kLongest;
    if (is_over) {
      EndHold(now);
    }
    return is_over;
  }

  [[nodiscard]] bool RefusesPrepares(MonotonicTime now) const { return now < settles_until_; }
  [[nodiscard]] bool HoldsWrites() const { return holds_since_.has_value(); }

 private:
  void EndHold(MonotonicTime now) {
    if (const auto since = std::exchange(holds_since_, std::nullopt)) {
      metrics_->CountPause(now - *since);
    }
  }

  HostMetrics* const metrics_;
  MonotonicTime settles_until_{};
  std::optional<MonotonicTime> holds_since_;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_RAFT_GROUPS_WRITE_PAUSE_H_
