// Writes and reads the `code`, `message` and `error` fields of a BatchResult or PipelineAnswer.
#ifndef PROTO_RESULT_STATUS_H_
#define PROTO_RESULT_STATUS_H_

#include <cstdint>
#include <string>

#include "absl/status/status.h"
#include "proto/error_detail.h"

namespace quorate {

template <class Result>
void PutStatus(const absl::Status& status, Result* result) {
  result->set_code(static_cast<int32_t>(status.code()));
  result->set_message(std::string(status.message()));
  if (const auto detail = DetailOf(status)) {
    *result->mutable_error() = *detail;
  }
}

template <class Result>
[[nodiscard]] absl::Status StatusIn(const Result& result) {
  if (result.code() == 0) {
    return absl::OkStatus();
  }
  if (result.has_error()) {
    return MakeError(result.error(), result.message());
  }
  return {static_cast<absl::StatusCode>(result.code()), result.message()};
}

}  // namespace quorate

#endif  // PROTO_RESULT_STATUS_H_
