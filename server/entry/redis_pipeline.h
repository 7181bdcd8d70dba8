#ifndef SERVER_ENTRY_REDIS_PIPELINE_H_
#define SERVER_ENTRY_REDIS_PIPELINE_H_

#include "internal/v1/redis.pb.h"

namespace quorate {

// Admission counts deep pipelines apart from their keyspace's other requests, so that thousands of
// them do not hold up a client that waits for each reply.
[[nodiscard]] inline bool IsDeepPipeline(const internal::v1::ExecuteRequest& request) {
  return request.commands_size() >= 8;
}

}  // namespace quorate

#endif  // SERVER_ENTRY_REDIS_PIPELINE_H_
