#include "proto/grpc_status.h"

#include <string>

#include "absl/strings/string_view.h"
#include "kv/v1/errors.pb.h"
#include "kv/v1/rpc_status.pb.h"
#include "proto/error_detail.h"

namespace quorate {
namespace {

// gRPC clients accept 8 KiB of metadata, including header names and the other headers.
constexpr size_t kErrorBytesMax = 7'900;

}  // namespace

grpc::Status ToGrpc(const absl::Status& status) {
  if (status.ok()) {
    return grpc::Status::OK;
  }
  const auto code = static_cast<grpc::StatusCode>(status.code());
  const std::string message(status.message());
  auto detail = DetailOf(status);
  if (!detail) {
    return {code, message};
  }
  kv::v1::RpcStatus wire;
  wire.set_code(static_cast<int32_t>(code));
  wire.set_message(message);
  wire.add_details()->PackFrom(*detail);
  if (const auto& entries = detail->session_token().entries();
      !entries.empty() && wire.ByteSizeLong() + message.size() > kErrorBytesMax) {
    // AddSeen appends, so the last entry is the newest. It goes into a separate detail, because
    // callers replace their own token with the one in the ErrorDetail.
    kv::v1::SessionToken addition;
    *addition.add_entries() = *entries.rbegin();
    wire.add_details()->PackFrom(addition);
    detail->clear_session_token();
    wire.mutable_details(0)->PackFrom(*detail);
  }
  return {code, message, wire.SerializeAsString()};
}

absl::Status FromGrpc(const grpc::Status& status) {
  if (status.ok()) {
    return absl::OkStatus();
  }
  const auto code = static_cast<absl::StatusCode>(status.error_code());
  kv::v1::RpcStatus wire;
  kv::v1::ErrorDetail detail;
  if (wire.ParseFromString(status.error_details()) && wire.details_size() > 0 &&
      wire.details(0).UnpackTo(&detail) && CodeOf(detail.reason()) == code) {
    return MakeError(detail, status.error_message());
  }
  return {code, status.error_message()};
}

}  // namespace quorate
