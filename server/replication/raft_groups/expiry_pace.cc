#include "server/replication/raft_groups/expiry_pace.h"

#include <algorithm>

#include "server/replication/applying/expiry_index.h"

namespace quorate {

void ExpiryPace::OnApplied(const Applied& applied, MonotonicTime now) {
  due_at_ = applied.due_at;
  if (!open_ || applied.index < open_->index) {
    return;
  }
  // Not earlier than now: groups that have waited go first.
  not_before_ = applied.due_left ? now : std::max(now, open_->at + kPause);
  open_.reset();
  rows_ = std::clamp(applied.due_left ? 4 * rows_ : rows_ / 2, kRowsMin, ExpiryIndex::kRowsMax);
}

size_t ExpiryPace::OnWritten(size_t rows, size_t value_bytes, MonotonicTime now) {
  // Even a leader that keeps up can be late by kPause.
  if (!due_at_ || now - *due_at_ <= kPause) {
    return 0;
  }
  commands_owed_ += 2 * std::max(static_cast<double>(rows) / ExpiryIndex::kRowsMax,
                                 static_cast<double>(value_bytes) / ExpiryIndex::kValueBytesMax);
  const auto commands = static_cast<size_t>(commands_owed_);
  commands_owed_ -= static_cast<double>(commands);
  return commands;
}

std::optional<ExpiryRequest> ExpiryPace::NextRequest(raft::Term term, MonotonicTime logged_at,
                                                     Membership membership,
                                                     MonotonicTime now) const {
  if (open_ && open_->term == term) {
    return ExpiryRequest{.rows = now < open_->at + kStuckAfter ? rows_ : 0, .inflight = true};
  }
  if (!due_at_) {
    return std::nullopt;
  }
  Duration interval = membership == Membership::kMoving ? kLogTimeEveryWhileMoving : kLogTimeEvery;
  if (membership == Membership::kSoleReplica) {
    interval =
        std::clamp((*due_at_ - logged_at) / kLogTimePartAlone, kLogTimeEveryWhileMoving, interval);
  }
  const MonotonicTime log_at = logged_at + interval;
  return ExpiryRequest{.at = std::max(not_before_, std::min(*due_at_, log_at)), .rows = rows_};
}

}  // namespace quorate
