#ifndef RAFT_READS_H_
#define RAFT_READS_H_

#include <cstdint>
#include <deque>
#include <vector>

#include "absl/status/status.h"
#include "raft/ready.h"
#include "raft/types.h"

namespace quorate::raft {

// Queues linearizable reads (ReadIndex; Raft thesis, section 6.4). A read is served at a commit
// index taken after it arrived, once a heartbeat round sent after it arrived is confirmed. All
// reads that arrive during one round share the next. Owned by RaftCore; same thread.
class ReadQueue {
 public:
  explicit ReadQueue(size_t reads_max) : reads_max_(reads_max) {}

  // Returns kResourceExhausted, and adds nothing, if the queue is full.
  absl::Status Add(uint64_t context);
  // Returns true if reads are waiting for a round and no earlier batch is in flight.
  [[nodiscard]] bool WantsRound() const { return !waiting_.empty() && batches_.empty(); }
  // Assigns all waiting reads to `round`, which is about to be sent. They will read at `index`,
  // which must cover everything that was committed before they arrived.
  void AssignRound(uint64_t round, LogIndex index);
  // Moves the reads of all rounds up to `round` to `served`.
  void Confirm(uint64_t round, std::vector<ReadState>* served);
  // Moves all reads to `refused` when leadership is lost.
  void RefuseAll(std::vector<uint64_t>* refused);

  [[nodiscard]] size_t size() const { return size_; }

 private:
  struct Batch {
    uint64_t round;
    LogIndex index;
    std::vector<uint64_t> contexts;
  };

  const size_t reads_max_;
  size_t size_ = 0;
  std::vector<uint64_t> waiting_;
  std::deque<Batch> batches_;
};

}  // namespace quorate::raft

#endif  // RAFT_READS_H_
