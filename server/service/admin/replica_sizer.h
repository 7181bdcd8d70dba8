// Tells how much replicas hold, at a cost that does not grow with it.
#ifndef SERVER_SERVICE_ADMIN_REPLICA_SIZER_H_
#define SERVER_SERVICE_ADMIN_REPLICA_SIZER_H_

#include <atomic>
#include <cstdint>
#include <memory>

#include "kv/v1/admin.pb.h"
#include "server/runtime/runtime.h"
#include "server/service/services.h"

namespace quorate {

class DataStore;

// Reads the beginning of each replica on the background loop, one replica a task: a small one is
// counted, a large one estimated (DataStore::Sample).
//
// Owned by the admin service, and outlives the loop. Any thread.
class ReplicaSizer {
 public:
  // What one answer reads: of all replicas together, and the least and the most of each.
  static constexpr uint64_t kAllBytes = uint64_t{64} << 20;
  static constexpr uint64_t kEachBytesMin = uint64_t{64} << 10;
  static constexpr uint64_t kEachBytesMax = uint64_t{4} << 20;
  static constexpr int kAnswersMax = 4;

  // All outlive it.
  ReplicaSizer(const Clock* clock, Executor* background, const DataStore* data)
      : clock_(clock), background_(background), data_(data) {}

  // Replies with `response` and the sizes of its replicas; DEADLINE, or QUEUE_FULL where
  // kAnswersMax are being made.
  void Add(MonotonicTime deadline, kv::v1::ListReplicasResponse response,
           Reply<kv::v1::ListReplicasResponse> reply);

 private:
  struct Answer {
    MonotonicTime deadline;
    kv::v1::ListReplicasResponse response;
    Reply<kv::v1::ListReplicasResponse> reply;
    int next = 0;
  };

  void Step(std::unique_ptr<Answer> answer);

  const Clock* const clock_;
  Executor* const background_;
  const DataStore* const data_;
  std::atomic<int> answers_{0};
};

}  // namespace quorate

#endif  // SERVER_SERVICE_ADMIN_REPLICA_SIZER_H_
