#include "raft/raft_node.h"

#include <utility>

#include "raft/raft_core.h"

namespace quorate::raft {

RaftNode::RaftNode(const RaftConfig& config, const LogStorage* storage, LogIndex applied,
                   MonotonicTime now)
    : core_(std::make_unique<RaftCore>(config, storage, applied, now)) {}
RaftNode::~RaftNode() = default;

void RaftNode::Step(const Message& message, MonotonicTime now) { core_->Step(message, now); }
void RaftNode::Tick(MonotonicTime now) { core_->Tick(now); }
void RaftNode::Campaign(MonotonicTime now) { core_->Campaign(now); }

absl::StatusOr<ProposalPosition> RaftNode::Propose(std::shared_ptr<const std::string> payload,
                                                   MonotonicTime now) {
  return ProposeChunks({&payload, 1}, now);
}
absl::StatusOr<ProposalPosition> RaftNode::ProposeChunks(
    std::span<const std::shared_ptr<const std::string>> chunks, MonotonicTime now) {
  return core_->Propose(chunks, now);
}
void RaftNode::ReleaseChunks() { core_->ReleaseChunks(); }
void RaftNode::SlowChunksBy(uint32_t factor) { core_->SlowChunksBy(factor); }
absl::StatusOr<ProposalPosition> RaftNode::ProposeConfiguration(const Configuration& target,
                                                                MonotonicTime now) {
  return core_->ProposeConfiguration(target, now);
}
absl::Status RaftNode::ReadIndex(uint64_t context, MonotonicTime now) {
  return core_->ReadIndex(context, now);
}
absl::Status RaftNode::TransferLeadership(ReplicaId target, MonotonicTime now) {
  return core_->TransferLeadership(target, now);
}
ReplicaId RaftNode::TransferCandidate() const { return core_->TransferCandidate(); }
bool RaftNode::quiet() const { return core_->quiet(); }
bool RaftNode::awaits_leader() const { return core_->awaits_leader(); }
void RaftNode::Wake(MonotonicTime now) { core_->Wake(now); }
void RaftNode::SuspectLeader(MonotonicTime now) { core_->SuspectLeader(now); }
void RaftNode::StepDown(MonotonicTime now) { core_->StepDown(now); }

void RaftNode::AllowAppends(ReplicaId follower, size_t bytes) {
  core_->replication().AllowAppends(follower, bytes);
}
std::vector<InflightAppends> RaftNode::UnderWay() const { return core_->replication().UnderWay(); }

bool RaftNode::HasReady() const { return core_->HasReady(); }
Ready RaftNode::TakeReady() { return core_->TakeReady(); }
void RaftNode::OnPersisted(uint64_t persist_token, MonotonicTime now) {
  core_->OnPersisted(persist_token, now);
}
void RaftNode::OnApplied(LogIndex index) { core_->OnApplied(index); }

bool RaftNode::CompactTo(LogIndex index) { return core_->CompactTo(index); }
SnapshotOutcome RaftNode::InstallSnapshot(const SnapshotMeta& snapshot, ReplicaId leader,
                                          Term leader_term, MonotonicTime now) {
  return core_->InstallSnapshot(snapshot, leader, leader_term, now);
}
void RaftNode::ReportSnapshot(ReplicaId follower, std::optional<LogIndex> installed,
                              MonotonicTime now) {
  core_->ReportSnapshot(follower, installed, now);
}

void RaftNode::InvalidateLease() { core_->rounds().InvalidateLease(); }
void RaftNode::EnableLease(bool enabled) { core_->rounds().EnableLease(enabled); }
void RaftNode::ExpectLateMessages(bool expected) { core_->ExpectLateMessages(expected); }

void RaftNode::SetRoundTrip(Duration round_trip) { core_->SetRoundTrip(round_trip); }
std::optional<Lease> RaftNode::CurrentLease(MonotonicTime now) const {
  return core_->CurrentLease(now);
}
bool RaftNode::HasAppliedOwnTerm() const { return core_->HasAppliedOwnTerm(); }
bool RaftNode::LearnCommit(LogIndex index, Term term) {
  RaftLog& log = core_->log();
  if (role() == Role::kFollower && index > log.commit() && log.Matches(index, term)) {
    log.CommitTo(index);
  }
  return index <= log.commit();
}
Role RaftNode::role() const { return core_->role_state().role(); }
bool RaftNode::DiskLagsBehind() const { return core_->DiskLagsBehind(); }
Term RaftNode::term() const { return core_->role_state().term(); }
ReplicaId RaftNode::leader() const { return core_->role_state().leader(); }
bool RaftNode::returning() const { return core_->IsReturning(); }
const Configuration& RaftNode::configuration() const { return core_->configuration(); }
RaftStatus RaftNode::Status() const { return core_->Status(); }

}  // namespace quorate::raft
