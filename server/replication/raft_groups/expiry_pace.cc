#include "server/replication/raft_groups/expiry_pace.h"

#include <algorithm>

#include "server/replication/applying/due_index.h"

namespace quorate {

void ExpiryPace::OnApplied(const Applied& applied, MonotonicTime now) {
  due_at_ = applied.due_at;
  if (!open_ || applied.index < open_->index) {
    return;
  }
  // Not earlier than now: groups that have waited go first.
  not_before_ = applied.due_left ? now : std::max(now, open_->at + kPause);
  open_.reset();
  rows_ = std::clamp(applied.due_left ? 4 * rows_ : rows_ / 2, kRowsMin, DueIndex::kRowsMax);
}

std::optional<ExpiryWish> ExpiryPace::Wish(raft::Term term, MonotonicTime logged_at, bool moving,
                                           MonotonicTime now) const {
  if (open_ && open_->term == term) {
    return ExpiryWish{.rows = now < open_->at + kStuckAfter ? rows_ : 0, .under_way = true};
  }
  if (!due_at_) {
    return std::nullopt;
  }
  const MonotonicTime log_at = logged_at + (moving ? kLogTimeEveryWhileMoving : kLogTimeEvery);
  return ExpiryWish{.at = std::max(not_before_, std::min(*due_at_, log_at)), .rows = rows_};
}

}  // namespace quorate
