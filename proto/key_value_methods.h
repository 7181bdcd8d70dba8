// The method table for kv.v1.KeyValue. method.h explains a row.
#ifndef PROTO_KEY_VALUE_METHODS_H_
#define PROTO_KEY_VALUE_METHODS_H_

#include <algorithm>
#include <string>
#include <tuple>
#include <type_traits>

#include "kv/v1/key_value.pb.h"
#include "proto/method.h"

namespace quorate {

// A check counts as a write, because it goes through the log.
[[nodiscard]] inline Permission PermissionForBatch(const kv::v1::BatchRequest& request) {
  Permission needed = Permission::kRead;
  for (const kv::v1::BatchOperation& each : request.operations()) {
    if (each.has_put() || each.has_increment()) {
      return Permission::kStore;
    }
    if (!each.has_get() && each.kind_case() != kv::v1::BatchOperation::KIND_NOT_SET) {
      needed = Permission::kWrite;
    }
  }
  return needed;
}

// Checks need only the right to read, so that a reader can validate what it has read.
[[nodiscard]] inline Permission PermissionForStep(const kv::v1::BatchOperation& operation) {
  if (operation.has_put() || operation.has_increment()) {
    return Permission::kStore;
  }
  return operation.has_delete_() || operation.has_touch() ? Permission::kWrite : Permission::kRead;
}

// Returns the most that any of the keyspaces needs.
[[nodiscard]] inline Permission PermissionForTransact(const kv::v1::TransactRequest& request) {
  Permission needed = Permission::kRead;
  for (const kv::v1::BatchOperation& each : request.operations()) {
    needed = std::max(needed, PermissionForStep(each));
  }
  return needed;
}

[[nodiscard]] inline const std::string& KeyspaceOf(const kv::v1::TransactRequest& request,
                                                   const kv::v1::BatchOperation& operation) {
  return operation.keyspace().empty() ? request.header().keyspace() : operation.keyspace();
}

inline constexpr std::tuple kKeyValueMethods{
    Method<kv::v1::GetRequest, kv::v1::GetResponse>("Get", Permission::kRead, ServedAt::kPartition),
    Method<kv::v1::PutRequest, kv::v1::PutResponse>("Put", Permission::kStore,
                                                    ServedAt::kPartition),
    Method<kv::v1::DeleteRequest, kv::v1::DeleteResponse>("Delete", Permission::kWrite,
                                                          ServedAt::kPartition),
    Method<kv::v1::IncrementRequest, kv::v1::IncrementResponse>("Increment", Permission::kStore,
                                                                ServedAt::kPartition),
    Method<kv::v1::TouchRequest, kv::v1::TouchResponse>("Touch", Permission::kWrite,
                                                        ServedAt::kPartition),
    Method<kv::v1::BatchRequest, kv::v1::BatchResponse>(
        "Batch", Permission::kStore, ServedAt::kPartition, {.permission_for = PermissionForBatch}),
    Method<kv::v1::TransactRequest, kv::v1::BatchResponse>(
        "Transact", Permission::kStore, ServedAt::kPartition,
        {.permission_for = PermissionForTransact}),
    // One call returns one page. A stream asks for the next one when the network has taken it.
    Method<kv::v1::ScanRequest, kv::v1::ScanResponse>("Scan", Permission::kRead,
                                                      ServedAt::kAllPartitions),
};

template <class KeyValueRequest>
  requires(HasRow<KeyValueRequest>(kKeyValueMethods))
struct MethodLookup<KeyValueRequest> {
  static constexpr auto kRow = std::get<RowOf<KeyValueRequest>(kKeyValueMethods)>(kKeyValueMethods);
};

// A watch has no single response, so it is not in the table.
template <>
struct MethodLookup<kv::v1::WatchRequest> {
  static constexpr Method<kv::v1::WatchRequest, kv::v1::WatchResponse> kRow{
      "Watch", Permission::kRead, ServedAt::kAllPartitions};
};

// Returns the field for this method in a message that has one for each: an operation or answer of a
// pipeline, a forwarded request or its answer, or a log command.
template <class Request, class Holder>
[[nodiscard]] auto* FieldFor(Holder* holder) {
  if constexpr (std::is_same_v<Request, kv::v1::GetRequest>) {
    return holder->mutable_get();
  } else if constexpr (std::is_same_v<Request, kv::v1::PutRequest>) {
    return holder->mutable_put();
  } else if constexpr (std::is_same_v<Request, kv::v1::DeleteRequest>) {
    return holder->mutable_delete_();
  } else if constexpr (std::is_same_v<Request, kv::v1::IncrementRequest>) {
    return holder->mutable_increment();
  } else if constexpr (std::is_same_v<Request, kv::v1::TouchRequest>) {
    return holder->mutable_touch();
  } else if constexpr (std::is_same_v<Request, kv::v1::TransactRequest>) {
    return holder->mutable_transact();
  } else if constexpr (std::is_same_v<Request, kv::v1::BatchRequest>) {
    return holder->mutable_batch();
  } else {
    static_assert(kMethodOf<Request>.name == "Execute");
    return holder->mutable_execute();
  }
}

}  // namespace quorate

#endif  // PROTO_KEY_VALUE_METHODS_H_
