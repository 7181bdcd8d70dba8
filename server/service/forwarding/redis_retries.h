#ifndef SERVER_SERVICE_FORWARDING_REDIS_RETRIES_H_
#define SERVER_SERVICE_FORWARDING_REDIS_RETRIES_H_

#include <cstdint>
#include <map>
#include <string>

#include "common/mutex.h"
#include "server/entry/services.h"
#include "server/service/forwarding/forwarding_context.h"

namespace quorate {

// Does for Redis clients what the libraries do for theirs: it gives each write a request id, and
// sends it to the leader until its outcome is known or its deadline has passed. So an election is
// only a pause. An attempt begins only when the one before has ended.
//
// The ForwardingService owns it. See services.h for threads and replies.
class RedisRetries {
 public:
  // The pointers must outlive it. `nonce` identifies this run of the node.
  RedisRetries(KeyValueService* here, ForwardingContext* context, uint64_t nonce);

  MethodHandler<internal::v1::ExecuteRequest> Execute;

 private:
  class Call;
  struct LeaderTime {
    uint64_t time_us = 0;
    MonotonicTime heard{};
  };

  void AssignId(GroupId group, kv::v1::RequestHeader* header);
  void NoteTime(GroupId group, uint64_t time_us);

  KeyValueService* const here_;
  ForwardingContext* const context_;
  const std::string client_id_;

  Mutex mutex_;
  uint64_t sequence_ ABSL_GUARDED_BY(mutex_);
  // The time for request ids, by partition. It comes from the leader, as this node's may be wrong.
  std::map<GroupId, LeaderTime> times_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_SERVICE_FORWARDING_REDIS_RETRIES_H_
