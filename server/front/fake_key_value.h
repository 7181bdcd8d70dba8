// A KeyValueService for tests of what stands in front of it.
#ifndef SERVER_FRONT_FAKE_KEY_VALUE_H_
#define SERVER_FRONT_FAKE_KEY_VALUE_H_

#include <functional>
#include <string>
#include <utility>

#include "proto/error_detail.h"
#include "server/entry/services.h"

namespace quorate {

// Answers with what the request says; a test may put its own functions in place.
class FakeKeyValue : public KeyValueService {
 public:
  std::function<void(const CallContext&, const kv::v1::GetRequest&, Reply<kv::v1::GetResponse>)>
      get = [](const auto&, const auto& request, auto reply) {
        kv::v1::GetResponse response;
        response.set_value("value of " + request.key());
        reply(std::move(response));
      };
  std::function<void(const CallContext&, const kv::v1::PutRequest&, Reply<kv::v1::PutResponse>)>
      put = [](const auto&, const auto&, auto reply) { reply(kv::v1::PutResponse()); };
  std::function<void(const CallContext&, const kv::v1::ScanRequest&, Reply<kv::v1::ScanResponse>)>
      scan;
  std::function<MethodHandler<internal::v1::ExecuteRequest>> execute;
  absl::Status authentication;

  absl::Status Authenticate(const std::shared_ptr<const internal::v1::Caller>& /*caller*/,
                            std::string_view /*method*/) override {
    return authentication;
  }
  void Dispatch(const CallContext& call, const KeyValueRpc& rpc) override {
    VisitRpc(rpc,
             [&](const auto& request, auto reply) { Handle(call, request, std::move(reply)); });
  }
  void Handle(const CallContext& context, const kv::v1::GetRequest& request,
              Reply<kv::v1::GetResponse> reply) {
    get(context, request, std::move(reply));
  }
  void Handle(const CallContext& context, const kv::v1::PutRequest& request,
              Reply<kv::v1::PutResponse> reply) {
    put(context, request, std::move(reply));
  }
  void Handle(const CallContext& context, const internal::v1::ExecuteRequest& request,
              Reply<internal::v1::ExecuteResponse> reply) {
    execute(context, request, std::move(reply));
  }
  void Handle(const CallContext&, const kv::v1::DeleteRequest&,
              Reply<kv::v1::DeleteResponse> reply) {
    reply(MakeError(kv::v1::REASON_NOT_LEADER, kv::v1::OUTCOME_NOT_DONE, "ask node 2"));
  }
  void Handle(const CallContext&, const kv::v1::IncrementRequest& request,
              Reply<kv::v1::IncrementResponse> reply) {
    kv::v1::IncrementResponse response;
    response.set_value(request.delta());
    reply(std::move(response));
  }
  void Handle(const CallContext&, const kv::v1::TouchRequest& request,
              Reply<kv::v1::TouchResponse> reply) {
    kv::v1::TouchResponse response;
    response.mutable_header()->set_version(request.key());
    reply(std::move(response));
  }
  void Handle(const CallContext&, const kv::v1::BatchRequest& request,
              Reply<kv::v1::BatchResponse> reply) {
    kv::v1::BatchResponse response;
    for (const auto& operation : request.operations()) {
      response.add_results()->set_value("value of " + operation.get().key());
    }
    reply(std::move(response));
  }
  void Handle(const CallContext&, const kv::v1::TransactRequest& request,
              Reply<kv::v1::BatchResponse> reply) {
    kv::v1::BatchResponse response;
    for (const auto& operation : request.operations()) {
      response.add_results()->set_value(operation.keyspace() + "/" + operation.get().key());
    }
    reply(std::move(response));
  }
  void Handle(const CallContext& context, const kv::v1::ScanRequest& request,
              Reply<kv::v1::ScanResponse> reply) {
    scan(context, request, std::move(reply));
  }
};

}  // namespace quorate

#endif  // SERVER_FRONT_FAKE_KEY_VALUE_H_
