// A batch that is not atomic and too much for one request.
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

// The operations are dealt into lanes: one partition that fills a request or more, or several that
// share one. Some lanes go on at once, so that a partition without a leader holds up no other. In a
// lane each part is sent when the one before it has ended, as a batch of its own with request ids
// of its own; that keeps the order on each key. Behind an operation that failed, nothing on its key
// is sent any more: it could be done before one of unknown outcome, or before a repeat.
//
// Owned by the parts under way. Any thread; a lane, and the results of its operations, belong to
// the one part of it that is under way.
class SplitBatch : public std::enable_shared_from_this<SplitBatch> {
 public:
  struct Spec {
    // Of the key's partition.
    std::function<uint64_t(std::string_view key)> group_of;
    // A part fits one request, or is a single write. May answer at once.
    std::function<void(BatchOperations part, Handler<BatchResult> done)> send;
    // The client's, which the parts under way must not exceed by themselves.
    size_t inflight_max = SIZE_MAX;
    size_t inflight_bytes_max = SIZE_MAX;
  };

  // `operations` are checked.
  SplitBatch(Spec spec, BatchOperations operations, Handler<BatchResult> handler);

  // Once.
  void Start();

 private:
  struct Lane {
    // In the batch; those of one partition in their order.
    std::vector<size_t> positions;
    size_t bytes = 0;
    size_t next = 0;           // of `positions`
    std::vector<size_t> sent;  // the part under way
    // Keys on which an operation has failed, and the position of the first that did.
    std::map<std::string_view, size_t> failed;
  };

  [[nodiscard]] size_t BytesAt(size_t position) const;
  void Deal();
  [[nodiscard]] size_t LanesAtOnce() const;
  // Null: all are taken.
  [[nodiscard]] Lane* TakeLane();
  // Works through this lane and then others, and returns where it would have to wait.
  void Work(Lane* lane);
  // Empty: the lane has ended.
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
