#ifndef SERVER_REPLICATION_RAFT_GROUPS_WRITE_PAUSE_H_
#define SERVER_REPLICATION_RAFT_GROUPS_WRITE_PAUSE_H_

#include <chrono>
#include <optional>

#include "internal/v1/command.pb.h"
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

  void Take(const internal::v1::PauseCommand& step, MonotonicTime now) {
    using internal::v1::PauseCommand;
    if (step.kind() == PauseCommand::KIND_SETTLE) {
      settles_until_ = now + kLongest;
    } else if (step.kind() == PauseCommand::KIND_HOLD) {
      settles_until_ = now + kLongest;
      holds_until_ = holds_until_.value_or(settles_until_);
    } else if (step.kind() == PauseCommand::KIND_RELEASE) {
      *this = {};
    }
  }

  // Ends the hold and returns true if it has lasted too long.
  [[nodiscard]] bool TimesOut(MonotonicTime now) {
    const bool is_over = holds_until_ && now >= *holds_until_;
    if (is_over) {
      holds_until_.reset();
    }
    return is_over;
  }

  [[nodiscard]] bool RefusesPrepares(MonotonicTime now) const { return now < settles_until_; }
  [[nodiscard]] bool HoldsWrites() const { return holds_until_.has_value(); }

 private:
  MonotonicTime settles_until_{};
  std::optional<MonotonicTime> holds_until_;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_RAFT_GROUPS_WRITE_PAUSE_H_
