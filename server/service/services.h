// The requests that a node takes, decoded: what gRPC handlers call in production and what the
// simulator calls directly.
#ifndef SERVER_SERVICE_SERVICES_H_
#define SERVER_SERVICE_SERVICES_H_

#include <atomic>
#include <memory>
#include <string>
#include <string_view>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "kv/v1/key_value.pb.h"
#include "proto/key_value_methods.h"
#include "server/replication/request_trace.h"
#include "server/runtime/runtime.h"

namespace internal::v1 {
class Caller;
}  // namespace internal::v1

namespace quorate {

class AdmissionTicket;

// What every lower call knows of its caller.
struct CallContext {
  MonotonicTime deadline;  // when the caller gives up
  std::string trace_id;
  // Where the request's way is noted; lives until the reply. May be null.
  RequestTrace* trace = nullptr;
  // What the request holds of the front door's bounds; lives until the reply. May be null.
  AdmissionTicket* ticket = nullptr;
  // Set when nobody waits for the reply any more: by the caller that goes away, and by the service
  // where it ends the request with an error. Null: nobody would tell.
  std::shared_ptr<std::atomic<bool>> given_up{};
  // Null: nobody, from nowhere.
  std::shared_ptr<const internal::v1::Caller> caller{};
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

// One watch, for who carries it to its client. Destroying it ends the watch; a reply that is open
// then still comes, soon. Any thread, one call at a time.
class WatchStream {
 public:
  virtual ~WatchStream() = default;
  // The next message, within 5 s. To be called again only when the network has taken it, from
  // within the reply too: a watcher that is slow holds one. The reply comes exactly once, on a loop
  // or before the call returns, and must not block. An error is the last one.
  virtual void Next(Reply<kv::v1::WatchResponse> reply) = 0;
};

// Any thread.
class WatchService {
 public:
  virtual ~WatchService() = default;
  // Never null: a refusal is the first reply. The context's deadline has no say. The stream must
  // not outlive the service.
  [[nodiscard]] virtual std::unique_ptr<WatchStream> Watch(const CallContext& context,
                                                           const kv::v1::WatchRequest& request) = 0;
};

}  // namespace quorate

#endif  // SERVER_SERVICE_SERVICES_H_
