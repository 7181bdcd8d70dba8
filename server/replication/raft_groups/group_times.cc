// Group: the times that its commands carry, and the commands that time brings about.
#include <algorithm>
#include <utility>

#include "server/replication/raft_groups/group.h"

namespace quorate {

absl::StatusOr<raft::LogIndex> Group::Propose(WriteRequest& request, MonotonicTime now) {
  const uint64_t stamp = times_.Stamp(context_->runtime.clock->WallNow());
  const auto position = node_.Propose(request.TakePayload(stamp, times_.ElapsedMicros(now)), now);
  if (!position.ok()) {
    return position.status();
  }
  times_.Proposed(stamp, now);
  context_->SawStamp(stamp);
  request.MarkProposed(position->term, position->index);
  return position->index;
}

// Past the bounds on waiting writes and on the log, which must not keep records alive.
absl::StatusOr<raft::LogIndex> Group::ProposeExpire(uint32_t rows, MonotonicTime now) {
  internal::v1::Command command;
  command.mutable_expire()->set_rows_max(rows);
  WriteRequest request(spec_.group, std::move(command), {}, [](const auto& /*never*/) {});
  node_.Wake(now);
  return Propose(request, now);
}

std::optional<ExpiryWish> Group::WishToExpire(MonotonicTime now) const {
  return InService() && IsLeader() ? expiry_.Wish(node_.term(), times_.last_at(), spec_.moving, now)
                                   : std::nullopt;
}

void Group::Expire(MonotonicTime now) {
  if (const auto index = ProposeExpire(expiry_.rows(), now); index.ok()) {
    expiry_.OnProposed(node_.term(), *index, now);
  } else {
    expiry_.OnRefused(now);
  }
}

void Group::LogTime(MonotonicTime now) {
  if (IsLeader() && expiry_.HasRows()) {
    ProposeExpire(0, now).IgnoreError();  // records only go later for it
  }
}

void Group::NoteReceived(const raft::Ready& ready, MonotonicTime now) {
  const raft::Term led = IsLeader() ? node_.term() : raft::Term();
  const auto is_anothers = [led](const raft::Entry& entry) {
    return entry.kind == raft::EntryKind::kCommand && entry.term != led;
  };
  if (ready.snapshot || std::any_of(ready.entries.begin(), ready.entries.end(), is_anothers)) {
    times_.Received(now);
  }
}

}  // namespace quorate
