#ifndef SERVER_CACHE_REDIS_KEYS_H_
#define SERVER_CACHE_REDIS_KEYS_H_

#include "absl/status/statusor.h"
#include "server/storage/data_store.h"

namespace quorate {

// Reads the next keys of a Redis cache, without their values. It leaps over the owners and pages of
// collections. Instead, the `value_bytes` of a header include about the size of its pages.
[[nodiscard]] absl::StatusOr<DataPage> ReadRedisKeys(const DataStore& data, ReplicaId replica,
                                                     DataPageRequest request);

}  // namespace quorate

#endif  // SERVER_CACHE_REDIS_KEYS_H_
