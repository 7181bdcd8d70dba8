// Sends a non-atomic batch that is too large for one request.
#ifndef CLIENT_SRC_BATCH_SPLIT_BATCH_H_
#define CLIENT_SRC_BATCH_SPLIT_BATCH_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string_view>
#include <vector>

#include "quorate/batch.h"

namespace quorate::client {

// Divides the operations into lanes: one partition that fills at least a request, or several that
// share one. Lanes run concurrently, so a leaderless partition does not block the others. A lane
// sends its parts one at a time, each as a batch with its own request ids, which keeps each key's
// order. After an operation fails, no more are sent for its key: they could overtake a write of
// unknown outcome, or a retry.
//
// It is owned by the parts in flight. Thread-safe: only a lane's current part touches that lane and
// its results.
class SplitBatch : public std::enable_shared_from_this<SplitBatch> {
 public:
  struct Spec {
    // Returns the group of the key's partition.
    std::function<uint64_t(std::string_view key)> group_of;
    // Sends a part, which fits one request or is a single write. It may call `done` inline.
    std::function<void(BatchOperations part, Handler<BatchResult> done)> send;
    // The client's limits, which this batch's parts alone must not exceed.
    size_t inflight_max = SIZE_MAX;
    size_t inflight_bytes_max = SIZE_MAX;
  };

  // `operations` must be validated.
  SplitBatch(Spec spec, BatchOperations operations, Handler<BatchResult> handler);

  // Call this once.
  void Start();

 private:
  struct Lane {
    // Indexes into the batch, in order within each partition.
    std::vector<size_t> positions;
    size_t bytes = 0;
    size_t next = 0;           // an index into `positions`
    std::vector<size_t> sent;  // the part under way
    // Keys on which an operation has failed, and the position of the first that did.
    std::map<std::string_view, size_t> failed;
  };

  [[nodiscard]] size_t BytesAt(size_t position) const;
  void Deal();
  [[nodiscard]] size_t LanesAtOnce() const;
  // Returns null if all lanes are taken.
  [[nodiscard]] Lane* TakeLane();
  // Works through this lane and then others, and returns where it would have to wait.
  void Work(Lane* lane);
  // Returns an empty batch when the lane is finished.
  [[nodiscard]] BatchOperations NextPart(Lane* lane);
  void TakeResults(Lane* lane, BatchResult part);

  const Spec spec_;
  const BatchOperations operations_;
  Handler<BatchResult> handler_;
  BatchResult result_;
  std::vector<Lane> lanes_;
  std::atomic<size_t> lanes_taken_{0};
  std::atomic<size_t> workers_{0};
};

}  // namespace quorate::client

#endif  // CLIENT_SRC_BATCH_SPLIT_BATCH_H_
