// The data API as clients meet it: any node serves any request.
#ifndef SERVER_SERVICE_FORWARDING_FORWARDING_SERVICE_H_
#define SERVER_SERVICE_FORWARDING_FORWARDING_SERVICE_H_

#include "internal/v1/peer.pb.h"
#include "kv/v1/key_value.pb.h"
#include "server/service/forwarding/forwarding_context.h"
#include "server/service/services.h"

namespace quorate {

// Every request is first tried here, which checks it and counts it against the bounds. What this
// node refuses as not its own is passed on, unless the client has routed it: that one wants to
// learn of the better node (docs/decisions/0015-requests-are-passed-on.md).
//
// Owned by the node. Threads and replies as in services.h.
class ForwardingService final : public KeyValueService {
 public:
  // `here` serves what this node can, and outlives it.
  ForwardingService(KeyValueService* here, const ForwardingContext::Parts& parts)
      : here_(here), context_(parts) {}

  void Get(const CallContext& call, const kv::v1::GetRequest& request,
           Reply<kv::v1::GetResponse> reply) override;
  void Put(const CallContext& call, const kv::v1::PutRequest& request,
           Reply<kv::v1::PutResponse> reply) override;
  void Delete(const CallContext& call, const kv::v1::DeleteRequest& request,
              Reply<kv::v1::DeleteResponse> reply) override;
  void Increment(const CallContext& call, const kv::v1::IncrementRequest& request,
                 Reply<kv::v1::IncrementResponse> reply) override;
  void Touch(const CallContext& call, const kv::v1::TouchRequest& request,
             Reply<kv::v1::TouchResponse> reply) override;
  void Batch(const CallContext& call, const kv::v1::BatchRequest& request,
             Reply<kv::v1::BatchResponse> reply) override;
  // Scans fetch their pages from other nodes by themselves.
  void ScanPage(const CallContext& call, const kv::v1::ScanRequest& request,
                Reply<kv::v1::ScanResponse> reply) override;

 private:
  // Where a call's request and response stand in the messages between nodes.
  template <class Request, class Response>
  struct Places {
    Request* (internal::v1::PassedRequest::*request)();
    Response* (internal::v1::PassedAnswer::*response)();
  };

  // What this node's own service is to answer to: `reply`, or what first passes the request on.
  template <class Request, class Response>
  [[nodiscard]] Reply<Response> Passing(const CallContext& call, const Request& request,
                                        Places<Request, Response> places, Reply<Response> reply);

  KeyValueService* const here_;
  ForwardingContext context_;
};

}  // namespace quorate

#endif  // SERVER_SERVICE_FORWARDING_FORWARDING_SERVICE_H_
