// How the client library reaches one node: the seam between its logic (routing, retries, deadlines)
// and gRPC. The simulator implements it on virtual time.
#ifndef CLIENT_SRC_TRANSPORT_TRANSPORT_H_
#define CLIENT_SRC_TRANSPORT_TRANSPORT_H_

#include <memory>
#include <string>
#include <tuple>

#include "absl/functional/any_invocable.h"
#include "absl/status/statusor.h"
#include "common/executor.h"
#include "kv/v1/admin.pb.h"
#include "kv/v1/key_value.pb.h"
#include "proto/admin_methods.h"
#include "proto/key_value_methods.h"

namespace quorate::client {

template <class T>
using Done = absl::AnyInvocable<void(absl::StatusOr<T>)>;

using ClientRpc = decltype(AnyRpcOf(std::tuple_cat(kKeyValueMethods, kAdminMethods)));

// One call of KeyValue.Watch. Destroying it breaks the call off, from within `done` too; a `done`
// that is open then may still be called, or be dropped. Any thread, one call at a time.
class WatchChannel {
 public:
  virtual ~WatchChannel() = default;
  // The next message, however long that takes; one at a time. Nothing is read ahead but what the
  // network holds. An error is the last one.
  virtual void Next(Done<kv::v1::WatchResponse> done) = 0;
};

// Threads: any. `done` is called exactly once, on any thread, also when the deadline passes without
// an answer. Errors from the server carry an ErrorDetail (proto/error_detail.h); errors of the
// transport itself carry none, except that a request which certainly never left carries outcome
// NOT_DONE.
class Transport {
 public:
  virtual ~Transport() = default;

  // The connections to `address` may lead to another node than the one meant. Later calls resolve
  // the name again and use new connections; calls under way continue.
  virtual void Reconnect(const std::string& /*address*/) {}

  template <class Request>
  void Call(const std::string& address, const Request& request, MonotonicTime deadline,
            Done<ResponseOf<Request>> done) {
    Dispatch(address, deadline, Rpc<Request>{request, done});
  }
  // Never null: a failure is the first answer.
  [[nodiscard]] virtual std::unique_ptr<WatchChannel> Watch(
      const std::string& address, const kv::v1::WatchRequest& request) = 0;

 private:
  virtual void Dispatch(const std::string& address, MonotonicTime deadline,
                        const ClientRpc& rpc) = 0;
};

}  // namespace quorate::client

#endif  // CLIENT_SRC_TRANSPORT_TRANSPORT_H_
