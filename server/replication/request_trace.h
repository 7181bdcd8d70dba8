// Records where a request spent its time on this node, for the slow-request log.
#ifndef SERVER_REPLICATION_REQUEST_TRACE_H_
#define SERVER_REPLICATION_REQUEST_TRACE_H_

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "server/runtime/runtime.h"

namespace quorate {

// A request passes the stages in this order, except that kDurable may come last: a majority of
// other nodes can be faster than the local disk.
enum class RequestStage : uint8_t {
  kHandedOver,  // to the replica's worker
  kTaken,       // by the worker; a write is proposed now
  kDurable,     // writes: in this node's own log
  kCommitted,   // writes: a majority has it; reads: leadership is confirmed
};
constexpr size_t kRequestStages = 4;

// When a request passed its stages. Several loops may mark stages of one request, and read it, at
// the same time.
class StageTimes {
 public:
  void Mark(RequestStage stage, MonotonicTime when) {
    times_[static_cast<size_t>(stage)].store(when.time_since_epoch().count(),
                                             std::memory_order_relaxed);
  }
  // Returns nullopt if the request has not reached the stage.
  [[nodiscard]] std::optional<MonotonicTime> At(RequestStage stage) const {
    const int64_t ns = times_[static_cast<size_t>(stage)].load(std::memory_order_relaxed);
    return ns == 0 ? std::nullopt : std::optional(MonotonicTime(Duration(ns)));
  }
  void CopyFrom(const StageTimes& other) {
    for (size_t i = 0; i < kRequestStages; ++i) {
      times_[i].store(other.times_[i].load(std::memory_order_relaxed), std::memory_order_relaxed);
    }
  }

 private:
  std::array<std::atomic<int64_t>, kRequestStages> times_{};  // nanoseconds; 0: not passed
};

// Each layer that a request passes fills in its part, always before answering. The code that
// replies to the client owns the trace.
struct RequestTrace {
  bool routed = false;  // `group` and `partition` are set
  GroupId group;
  uint32_t partition = 0;
  StageTimes stages;
};

// The options common to all replica requests.
struct CallOptions {
  MonotonicTime deadline;
  RequestTrace* trace = nullptr;  // null: not traced
  // All replicas keep a note of such a write (WriteNotes). Such a read only looks for one.
  bool sampled = false;
  // A get may be answered at once, or on a thread that receives messages. Such an answer has no
  // ReadAnswer::partition_version.
  bool in_place = false;
  // A follower may serve a linearizable get. If it cannot do that soon, it refuses with NOT_LEADER.
  bool at_follower = false;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_REQUEST_TRACE_H_
