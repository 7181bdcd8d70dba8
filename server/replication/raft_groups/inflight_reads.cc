#include "server/replication/raft_groups/inflight_reads.h"

#include <iterator>
#include <utility>

#include "fmt/format.h"

namespace quorate {

std::optional<Refusal> InflightReads::WhyNoMore() const {
  if (open_ < kOpenMax) {
    return std::nullopt;
  }
  return QueueFull(fmt::format("{} reads are pending in this partition", open_));
}

void InflightReads::Accept(const std::shared_ptr<ReadRequest>& read) {
  deadlines_->Add(read);
  ++open_;
}

void InflightReads::Gather(std::shared_ptr<ReadRequest> read) {
  Accept(read);
  gathered_.push_back(std::move(read));
}

void InflightReads::ServeUnderLease(std::shared_ptr<ReadRequest> read) {
  Accept(read);
  read->served_by = kv::v1::SERVED_BY_LEADER_LEASE;
  servable_.push_back(std::move(read));
}

void InflightReads::ServeAsApplied(std::shared_ptr<ReadRequest> read) {
  Accept(read);
  read->served_by = kv::v1::SERVED_BY_REPLICA;
  confirmed_[*read->applied_from].push_back(std::move(read));
}

void InflightReads::ServeWithPass(std::shared_ptr<ReadRequest> read, const ReadPass& pass) {
  Accept(read);
  read->served_by = pass.served_by();
  confirmed_[pass.index].push_back(std::move(read));
}

uint64_t InflightReads::BeginRound() {
  if (gathered_.empty()) {
    return 0;
  }
  rounds_[++last_round_] = std::exchange(gathered_, {});
  return last_round_;
}

void InflightReads::Confirm(uint64_t round, raft::LogIndex index) {
  if (auto reads = rounds_.extract(round)) {
    Reads& waiting = confirmed_[index];
    std::move(reads.mapped().begin(), reads.mapped().end(), std::back_inserter(waiting));
  }
}

void InflightReads::RefuseRound(uint64_t round, const Refusal& refusal) {
  if (const auto reads = rounds_.extract(round)) {
    Refuse(reads.mapped(), refusal);
  }
}

std::vector<std::shared_ptr<ReadRequest>> InflightReads::TakeServable(raft::LogIndex handed_over,
                                                                      MonotonicTime now) {
  while (!confirmed_.empty() && confirmed_.begin()->first <= handed_over) {
    Reads& reads = confirmed_.begin()->second;
    std::move(reads.begin(), reads.end(), std::back_inserter(servable_));
    confirmed_.erase(confirmed_.begin());
  }
  for (const auto& read : servable_) {
    read->stages.Mark(RequestStage::kCommitted, now);
  }
  return std::exchange(servable_, {});
}

void InflightReads::Finish(OpenRequest& read) {
  deadlines_->Remove(read);
  --open_;
}

void InflightReads::Refuse(const Reads& reads, const Refusal& refusal) {
  for (const auto& read : reads) {
    --open_;
    deadlines_->Refuse(*read, refusal);
  }
}

void InflightReads::RefuseAll(const Refusal& refusal) {
  Refuse(std::exchange(gathered_, {}), refusal);
  Refuse(std::exchange(servable_, {}), refusal);
  for (const auto& [round, reads] : std::exchange(rounds_, {})) {
    Refuse(reads, refusal);
  }
  for (const auto& [index, reads] : std::exchange(confirmed_, {})) {
    Refuse(reads, refusal);
  }
}

}  // namespace quorate
