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

  void Dispatch(const CallContext& call, const KeyValueRpc& rpc) override;

 private:
  // Returns the reply for the local service, which forwards the request if that refuses it.
  template <class Request, class Response>
  [[nodiscard]] Reply<Response> OrForwarded(const CallContext& call, const Request& request,
                                            Reply<Response> reply);

  KeyValueService* const here_;
  ForwardingContext context_;
};

}  // namespace quorate

#endif  // SERVER_SERVICE_FORWARDING_FORWARDING_SERVICE_H_
