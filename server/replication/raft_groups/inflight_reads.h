#ifndef SERVER_REPLICATION_RAFT_GROUPS_INFLIGHT_READS_H_
#define SERVER_REPLICATION_RAFT_GROUPS_INFLIGHT_READS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "raft/types.h"
#include "server/replication/applying/deadline_queue.h"
#include "server/replication/applying/request.h"

namespace quorate {

// Tracks the reads that a replica has accepted and not yet answered. The reads of one turn are
// gathered into one ReadIndex round. Once a majority confirms the leader, they have a read index.
// They become servable when the entries up to it have been handed to the apply loop. That loop
// works in order, so the worker need not wait until they are applied.
//
// The Group owns it, uses it on its thread, and makes the Raft calls. An accepted read stays in the
// worker's DeadlineQueue until it is answered.
class InflightReads {
 public:
  explicit InflightReads(DeadlineQueue* deadlines) : deadlines_(deadlines) {}

  // Counts unfinished reads, including those handed to the apply loop.
  [[nodiscard]] size_t size() const { return open_; }
  // Returns the refusal of a further read, if there are too many.
  [[nodiscard]] std::optional<Refusal> WhyNoMore() const;

  // Accepts a read that needs a ReadIndex round.
  void Gather(std::shared_ptr<ReadRequest> read);
  // Accepts a read under the leader's lease, which needs no round (lease_view.h).
  void ServeUnderLease(std::shared_ptr<ReadRequest> read);
  // Accepts a read that only waits until this replica has applied its `applied_from`.
  void ServeAsApplied(std::shared_ptr<ReadRequest> read);
  // Accepts a read that the ReadBarrier has confirmed.
  void ServeWithPass(std::shared_ptr<ReadRequest> read, const ReadPass& pass);

  // Moves the gathered reads into a new round. Returns the round's unique ReadIndex context, or
  // zero if there are no reads.
  [[nodiscard]] uint64_t BeginRound();
  void Confirm(uint64_t round, raft::LogIndex index);
  void RefuseRound(uint64_t round, const Refusal& refusal);
  // Takes the reads that the apply loop can serve, given that it has entries up to `handed_over`.
  [[nodiscard]] std::vector<std::shared_ptr<ReadRequest>> TakeServable(raft::LogIndex handed_over,
                                                                       MonotonicTime now);
  // Call this when a read from TakeServable has ended.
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
