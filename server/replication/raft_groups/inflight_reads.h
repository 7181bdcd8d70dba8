// Reads that a replica has accepted and that have no answer yet.
#ifndef SERVER_REPLICATION_RAFT_GROUPS_INFLIGHT_READS_H_
#define SERVER_REPLICATION_RAFT_GROUPS_INFLIGHT_READS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <vector>

#include "raft/types.h"
#include "server/replication/applying/deadline_queue.h"
#include "server/replication/applying/request.h"

namespace quorate {

// A read goes through these in order: gathered, with all others of a worker's turn; in a round, in
// which a majority confirms that its leader leads; confirmed, with the index that it must see;
// servable, once all up to there was handed to the apply loop. That serves reads behind the entries
// that it has, so nobody waits for what is applied.
//
// Owned by Group, which asks the core; same thread. A read that enters is in the worker's deadlines
// until it is answered.
class InflightReads {
 public:
  explicit InflightReads(DeadlineQueue* deadlines) : deadlines_(deadlines) {}

  // Accepted and not finished, wherever they are.
  [[nodiscard]] size_t size() const { return open_; }
  // None may enter.
  [[nodiscard]] bool IsFull() const { return open_ >= kOpenMax; }

  // ---- Where a read enters.
  // It needs a round.
  void Gather(std::shared_ptr<ReadRequest> read);
  // The leader has a lease, so what is applied here is enough (lease_view.h).
  void ServeUnderLease(std::shared_ptr<ReadRequest> read);
  // Any replica serves it that has applied `applied_from`, which it names.
  void ServeAsApplied(std::shared_ptr<ReadRequest> read);

  // ---- How it goes on.
  // What has gathered waits for one round from now on. That one's context, which is never given
  // again; zero: nothing has gathered.
  [[nodiscard]] uint64_t BeginRound();
  void Confirm(uint64_t round, raft::LogIndex index);
  void RefuseRound(uint64_t round, const Refusal& refusal);
  // For the apply loop, which was handed all entries up to `handed_over`.
  [[nodiscard]] std::vector<std::shared_ptr<ReadRequest>> TakeServable(raft::LogIndex handed_over,
                                                                       MonotonicTime now);
  // One that was taken has ended.
  void Finish(OpenRequest& read);
  void RefuseAll(const Refusal& refusal);

 private:
  using Reads = std::vector<std::shared_ptr<ReadRequest>>;

  static constexpr size_t kOpenMax = 16384;

  void Accept(const std::shared_ptr<ReadRequest>& read);
  void Refuse(const Reads& reads, const Refusal& refusal);

  DeadlineQueue* const deadlines_;
  size_t open_ = 0;
  Reads gathered_;
  std::map<uint64_t /*context*/, Reads> rounds_;
  std::map<raft::LogIndex, Reads> confirmed_;
  Reads servable_;
  uint64_t last_round_ = 0;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_RAFT_GROUPS_INFLIGHT_READS_H_
