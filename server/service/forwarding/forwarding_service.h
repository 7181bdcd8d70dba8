#ifndef SERVER_SERVICE_FORWARDING_FORWARDING_SERVICE_H_
#define SERVER_SERVICE_FORWARDING_FORWARDING_SERVICE_H_

#include "internal/v1/peer.pb.h"
#include "kv/v1/key_value.pb.h"
#include "server/entry/services.h"
#include "server/service/forwarding/forwarding_context.h"
#include "server/service/forwarding/redis_retries.h"

namespace quorate {

// Lets any node serve any data request. It first tries the local service, which validates and
// admits it, and forwards it if it belongs elsewhere. A client that does its own routing gets the
// redirect instead (docs/decisions/0015-requests-are-forwarded.md).
//
// The node owns it. See services.h for threads and replies.
class ForwardingService final : public KeyValueService {
 public:
  // `here` is the local service, and must outlive this one. `nonce` identifies this run of the
  // node.
  ForwardingService(KeyValueService* here, const ForwardingContext::Parts& parts,
                    uint64_t nonce = 0)
      : here_(here), context_(parts), redis_(here, &context_, nonce) {}

  void Dispatch(const CallContext& call, const KeyValueRpc& rpc) override;

 private:
  // Returns the reply for the local service, which forwards the request if that refuses it.
  template <class Request, class Response>
  [[nodiscard]] Reply<Response> OrForwarded(const CallContext& call, const Request& request,
                                            Reply<Response> reply);

  KeyValueService* const here_;
  ForwardingContext context_;
  RedisRetries redis_;
};

}  // namespace quorate

#endif  // SERVER_SERVICE_FORWARDING_FORWARDING_SERVICE_H_
