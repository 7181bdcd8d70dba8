#ifndef SERVER_ADMIN_REPLICA_SIZER_H_
#define SERVER_ADMIN_REPLICA_SIZER_H_

#include <atomic>
#include <cstdint>
#include <memory>

#include "kv/v1/admin.pb.h"
#include "server/entry/services.h"
#include "server/runtime/runtime.h"

namespace quorate {

class ClusterView;
class DataStore;

// Measures replicas at a bounded cost. Each background task reads the start of one replica, which
// counts a small one exactly and estimates a large one (DataStore::Sample).
//
// The admin service owns it, and it outlives the background loop. It is thread-safe.
class ReplicaSizer {
 public:
  // Limits on the bytes read for one response, in total and per replica.
  static constexpr uint64_t kAllBytes = uint64_t{64} << 20;
  static constexpr uint64_t kEachBytesMin = uint64_t{64} << 10;
  static constexpr uint64_t kEachBytesMax = uint64_t{4} << 20;
  static constexpr int kAnswersMax = 4;

  // The arguments must outlive the sizer.
  ReplicaSizer(const Clock* clock, Executor* background, const DataStore* data)
      : clock_(clock), background_(background), data_(data) {}

  // Adds the replicas' sizes to `response` and replies. Fails with DEADLINE, or with QUEUE_FULL if
  // kAnswersMax responses are already in progress.
  void Add(MonotonicTime deadline, std::shared_ptr<const ClusterView> view,
           kv::v1::ListReplicasResponse response, Reply<kv::v1::ListReplicasResponse> reply);

 private:
  struct Answer {
    MonotonicTime deadline;
    std::shared_ptr<const ClusterView> view;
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

#endif  // SERVER_ADMIN_REPLICA_SIZER_H_
