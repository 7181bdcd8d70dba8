#include "server/replication/raft_groups/inflight_writes.h"

#include <algorithm>
#include <utility>

namespace quorate {
namespace {

Refusal LeaderLost() {
  return {.reason = kv::v1::REASON_LEADER_LOST,
          .message = "leadership was lost after the write was proposed: it may or may not survive"};
}

}  // namespace

bool InflightWrites::Gather(const std::shared_ptr<WriteRequest>& write) {
  if (!gathered_.empty() && !gathered_.front()->Absorb(*write)) {
    return false;
  }
  gathered_.push_back(write);
  return true;
}

void InflightWrites::Add(std::shared_ptr<WriteRequest> write) {
  deadlines_->Add(write);
  ++open_;
  proposed_.push_back(std::move(write));
}

void InflightWrites::MarkDurable(raft::LogIndex last, MonotonicTime now) {
  const auto by_index = [](const std::shared_ptr<WriteRequest>& write, raft::LogIndex index) {
    return write->index() <= index;
  };
  for (auto write = std::lower_bound(proposed_.begin(), proposed_.end(), marked_durable_, by_index);
       write != proposed_.end() && (*write)->index() <= last; ++write) {
    (*write)->stages.Mark(RequestStage::kDurable, now);
  }
  marked_durable_ = std::max(marked_durable_, last);
}

std::vector<std::shared_ptr<WriteRequest>> InflightWrites::TakeCommitted(
    const std::vector<raft::Entry>& entries, MonotonicTime now) {
  std::vector<std::shared_ptr<WriteRequest>> committed;
  for (const raft::Entry& entry : entries) {
    while (!proposed_.empty() && proposed_.front()->index() <= entry.index) {
      if (proposed_.front()->index() != entry.index || proposed_.front()->term() != entry.term) {
        RefuseFirst(LeaderLost());
        continue;
      }
      proposed_.front()->stages.Mark(RequestStage::kCommitted, now);
      committed.push_back(std::move(proposed_.front()));
      proposed_.pop_front();
    }
  }
  return committed;
}

void InflightWrites::Finish(OpenRequest& write) {
  deadlines_->Remove(write);
  --open_;
}

void InflightWrites::OnRoleChanged(raft::Term led) {
  marked_durable_ = raft::LogIndex();  // a new term may overwrite indexes
  while (!proposed_.empty() && proposed_.front()->term() != led) {
    RefuseFirst(LeaderLost());
  }
}

void InflightWrites::RefuseFirst(const Refusal& refusal) {
  --open_;
  deadlines_->Refuse(*proposed_.front(), refusal);
  proposed_.pop_front();
}

void InflightWrites::RefuseAll(const Refusal& refusal) {
  for (const auto& write : TakeGathered()) {
    write->Refuse(refusal);
  }
  while (!proposed_.empty()) {
    RefuseFirst(refusal);
  }
}

}  // namespace quorate
