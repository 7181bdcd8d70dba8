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

// Threads: any. A reply may come on the calling thread before the call returns, or later on a loop;
// it comes exactly once, by the deadline. Errors carry an ErrorDetail (proto/error_detail.h).
class KeyValueService {
 public:
  virtual ~KeyValueService() = default;
  virtual void Get(const CallContext& context, const kv::v1::GetRequest& request,
                   Reply<kv::v1::GetResponse> reply) = 0;
  virtual void Put(const CallContext& context, const kv::v1::PutRequest& request,
                   Reply<kv::v1::PutResponse> reply) = 0;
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
  virtual void Delete(const CallContext& context, const kv::v1::DeleteRequest& request,
                      Reply<kv::v1::DeleteResponse> reply) = 0;
  virtual void Increment(const CallContext& context, const kv::v1::IncrementRequest& request,
                         Reply<kv::v1::IncrementResponse> reply) = 0;
  virtual void Touch(const CallContext& context, const kv::v1::TouchRequest& request,
                     Reply<kv::v1::TouchResponse> reply) = 0;
  virtual void Batch(const CallContext& context, const kv::v1::BatchRequest& request,
                     Reply<kv::v1::BatchResponse> reply) = 0;
  // One page. The streaming adapter calls it again with next_page_token (and the limit reduced)
  // after the page was taken by the network, so a slow reader slows the scan.
  virtual void ScanPage(const CallContext& context, const kv::v1::ScanRequest& request,
                        Reply<kv::v1::ScanResponse> reply) = 0;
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
