// The field of a pipeline's messages that belongs to a type of request or response.
#ifndef PROTO_PIPELINE_FIELDS_H_
#define PROTO_PIPELINE_FIELDS_H_

#include <type_traits>

#include "kv/v1/key_value.pb.h"

namespace quorate {

template <class Request>
[[nodiscard]] Request* RequestIn(kv::v1::PipelineOperation* operation) {
  if constexpr (std::is_same_v<Request, kv::v1::GetRequest>) {
    return operation->mutable_get();
  } else if constexpr (std::is_same_v<Request, kv::v1::PutRequest>) {
    return operation->mutable_put();
  } else if constexpr (std::is_same_v<Request, kv::v1::DeleteRequest>) {
    return operation->mutable_delete_();
  } else if constexpr (std::is_same_v<Request, kv::v1::TouchRequest>) {
    return operation->mutable_touch();
  } else {
    static_assert(std::is_same_v<Request, kv::v1::IncrementRequest>);
    return operation->mutable_increment();
  }
}

template <class Response>
[[nodiscard]] Response* ResponseIn(kv::v1::PipelineAnswer* answer) {
  if constexpr (std::is_same_v<Response, kv::v1::GetResponse>) {
    return answer->mutable_get();
  } else if constexpr (std::is_same_v<Response, kv::v1::PutResponse>) {
    return answer->mutable_put();
  } else if constexpr (std::is_same_v<Response, kv::v1::DeleteResponse>) {
    return answer->mutable_delete_();
  } else if constexpr (std::is_same_v<Response, kv::v1::TouchResponse>) {
    return answer->mutable_touch();
  } else {
    static_assert(std::is_same_v<Response, kv::v1::IncrementResponse>);
    return answer->mutable_increment();
  }
}

}  // namespace quorate

#endif  // PROTO_PIPELINE_FIELDS_H_
