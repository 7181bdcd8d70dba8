#include "server/replication/raft_groups/sampled_entries.h"

#include <algorithm>

namespace quorate {

using internal::v1::WriteNote;

void SampledEntries::Add(raft::LogIndex index, MonotonicTime now) {
  if (notes_ == nullptr || index <= committed_ ||
      std::ranges::contains(entries_, index, &Entry::index)) {
    return;
  }
  if (entries_.size() == kEntriesMax) {
    entries_.erase(entries_.begin());
  }
  entries_.push_back({.index = index});
  notes_->Visit(WriteNotes::IdOfEntry(group_, index),
                [now](WriteNote& note) { note.set_arrived_ns(NanosOf(now)); });
}

void SampledEntries::AddOwn(raft::LogIndex index, const raft::RaftStatus& status,
                            const ReplicaSpec& spec, MonotonicTime now) {
  Add(index, now);
  notes_->Visit(WriteNotes::IdOfEntry(group_, index), [&](WriteNote& note) {
    for (const auto& [member, node] : spec.members) {
      const auto follower =
          std::ranges::find(status.followers, member, &raft::FollowerProgress::replica);
      if (follower != status.followers.end()) {
        (*note.mutable_lag_entries())[node.value()] = index.value() - 1 - follower->match.value();
      }
    }
  });
}

internal::v1::RaftMessage SampledEntries::Flag(internal::v1::RaftMessage message) const {
  const uint64_t before = message.append_request().previous_index();
  const auto count = static_cast<uint64_t>(message.append_request().entries_size());
  for (const Entry& entry : entries_) {
    if (entry.index.value() > before && entry.index.value() <= before + count) {
      message.mutable_append_request()->add_sampled(entry.index.value());
    }
  }
  return message;
}

void SampledEntries::OnDurable(raft::LogIndex last, MonotonicTime now) {
  for (Entry& entry : entries_) {
    if (!entry.durable && entry.index <= last) {
      entry.durable = true;
      notes_->Visit(WriteNotes::IdOfEntry(group_, entry.index),
                    [now](WriteNote& note) { note.set_durable_ns(NanosOf(now)); });
    }
  }
}

void SampledEntries::OnReady(const raft::Ready& ready, MonotonicTime now) {
  if (ready.snapshot) {
    committed_ = ready.snapshot->index;  // it takes long to install, so its entries get no note
  }
  if (ready.committed_entries.empty()) {
    return;
  }
  const raft::LogIndex last = ready.committed_entries.back().index;
  for (const Entry& entry : entries_) {
    if (entry.index > committed_ && entry.index <= last) {
      notes_->Visit(WriteNotes::IdOfEntry(group_, entry.index), [now](WriteNote& note) {
        note.set_absent_ns(NanosOf(now));
        note.set_visible_ns(NanosOf(now));
      });
    }
  }
  committed_ = last;
}

}  // namespace quorate
