// A node's service interfaces. Requests reach them through an IncomingRequest.
#ifndef SERVER_ENTRY_SERVICES_H_
#define SERVER_ENTRY_SERVICES_H_

#include <atomic>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "kv/v1/key_value.pb.h"
#include "proto/key_value_methods.h"
#include "proto/redis_method.h"
#include "server/replication/request_trace.h"
#include "server/runtime/runtime.h"

namespace internal::v1 {
class Caller;
}  // namespace internal::v1

namespace quorate {

class AdmissionTicket;

// The timeouts of requests whose callers give none.
inline constexpr Duration kTimeoutDefault = std::chrono::seconds(5);
inline constexpr Duration kAdminTimeoutDefault = std::chrono::seconds(30);

// Per-request information that is passed down through the layers.
struct CallContext {
  MonotonicTime deadline;  // when the caller gives up
  std::string trace_id;
  // Records the request's stages. It lives until the reply, and may be null.
  RequestTrace* trace = nullptr;
  // The request's admission reservation. It lives until the reply, and may be null.
  AdmissionTicket* ticket = nullptr;
  // A cancellation flag, set when the caller goes away or the service fails the request. It is null
  // if the caller cannot cancel.
  std::shared_ptr<std::atomic<bool>> given_up{};
  // Null means an anonymous caller without an address.
  std::shared_ptr<const internal::v1::Caller> caller{};
  // If set, it keeps the request alive for as long as its result lives, which saves a copy. It may
  // be called only before the service returns.
  std::function<std::shared_ptr<void>()> hold_request{};
};

template <class T>
using Reply = absl::AnyInvocable<void(absl::StatusOr<T>)>;

// The type of the function that serves one method.
template <class Request>
using MethodHandler = void(const CallContext& call, const Request& request,
                           Reply<ResponseOf<Request>> reply);

// Serves the methods of one table. Any thread may call it. The reply comes exactly once and by the
// deadline, either before the call returns or later on a loop. Errors carry an ErrorDetail
// (proto/error_detail.h).
template <class AnyRpc>
class RpcService {
 public:
  virtual ~RpcService() = default;
  virtual void Dispatch(const CallContext& call, const AnyRpc& rpc) = 0;

  template <class Request>
  void Call(const CallContext& call, const Request& request, Reply<ResponseOf<Request>> reply) {
    Dispatch(call, Rpc<Request>{request, reply});
  }
};

using KeyValueRpc = decltype(AnyRpcOf(
    std::tuple_cat(kKeyValueMethods, std::tuple(kMethodOf<internal::v1::ExecuteRequest>))));

// Serves the data API.
class KeyValueService : public RpcService<KeyValueRpc> {
 public:
  // The error with which any call of the node would refuse this caller, for a front that has not
  // read the request yet. `method` is for the audit log.
  [[nodiscard]] virtual absl::Status Authenticate(
      const std::shared_ptr<const internal::v1::Caller>& /*caller*/, std::string_view /*method*/) {
    return absl::OkStatus();
  }
  // The error with which Put would refuse this caller, for a front that has not read the value yet.
  [[nodiscard]] virtual absl::Status CheckPutCaller(const CallContext& /*context*/,
                                                    const kv::v1::PutRequest& /*request*/) {
    return absl::OkStatus();
  }
};

// One watch, as a port sees it. Destroying it ends the watch, and a pending reply still comes soon
// after. Any thread may call it, one at a time.
class WatchStream {
 public:
  virtual ~WatchStream() = default;
  // Delivers the next message within 5 s. Call it again, possibly from the reply, only once that is
  // sent, so that a slow watcher holds one message. The reply comes exactly once, on a loop or
  // before the call returns, and must not block. An error ends the stream.
  virtual void Next(Reply<kv::v1::WatchResponse> reply) = 0;
};

// Opens watches. It is thread-safe.
class WatchService {
 public:
  virtual ~WatchService() = default;
  // Never returns null: a rejection is the first reply. The context's deadline is ignored. The
  // stream must not outlive the service.
  [[nodiscard]] virtual std::unique_ptr<WatchStream> Watch(const CallContext& context,
                                                           const kv::v1::WatchRequest& request) = 0;
};

}  // namespace quorate

#endif  // SERVER_ENTRY_SERVICES_H_
