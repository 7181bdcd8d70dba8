// Converts the final status of a gRPC call or stream.
#ifndef CLIENT_SRC_TRANSPORT_GRPC_ERROR_H_
#define CLIENT_SRC_TRANSPORT_GRPC_ERROR_H_

#include <grpcpp/grpcpp.h>

#include "absl/status/status.h"
#include "client/src/transport/node_error.h"
#include "kv/v1/errors.pb.h"
#include "kv/v1/rpc_status.pb.h"
#include "proto/grpc_status.h"

namespace quorate::client {

// Like FromGrpc, but keeps the detail of a reason that this version does not know.
[[nodiscard]] inline absl::Status StatusOfCall(const grpc::Status& status) {
  kv::v1::RpcStatus wire;
  kv::v1::ErrorDetail detail;
  if (!status.ok() && wire.ParseFromString(status.error_details()) && wire.details_size() > 0 &&
      wire.details(0).UnpackTo(&detail) && !kv::v1::Reason_IsValid(detail.reason())) {
    return ErrorOfUnknownReason(status.error_code(), detail, status.error_message());
  }
  return FromGrpc(status);
}

}  // namespace quorate::client

#endif  // CLIENT_SRC_TRANSPORT_GRPC_ERROR_H_
