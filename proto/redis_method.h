// The method through which the Redis port reaches a keyspace. gRPC does not offer it.
#ifndef PROTO_REDIS_METHOD_H_
#define PROTO_REDIS_METHOD_H_

#include "internal/v1/redis.pb.h"
#include "proto/method.h"

namespace quorate {

[[nodiscard]] inline Permission PermissionForExecute(const internal::v1::ExecuteRequest& request) {
  return request.access() == internal::v1::REDIS_ACCESS_READ    ? Permission::kRead
         : request.access() == internal::v1::REDIS_ACCESS_WRITE ? Permission::kWrite
                                                                : Permission::kStore;
}

template <>
struct MethodLookup<internal::v1::ExecuteRequest> {
  static constexpr Method<internal::v1::ExecuteRequest, internal::v1::ExecuteResponse> kRow{
      "Execute",
      Permission::kStore,
      ServedAt::kPartition,
      {.permission_for = PermissionForExecute}};
};

}  // namespace quorate

#endif  // PROTO_REDIS_METHOD_H_
