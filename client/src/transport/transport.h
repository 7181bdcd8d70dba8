// How the client library reaches one node: the seam between its logic (routing, retries, deadlines)
// and gRPC. The simulator implements it on virtual time.
#ifndef CLIENT_SRC_TRANSPORT_TRANSPORT_H_
#define CLIENT_SRC_TRANSPORT_TRANSPORT_H_

#include <cstdint>
#include <functional>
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

// One KeyValue.Watch stream. Destroying it cancels the stream, even from within `done`; a pending
// `done` may then run or be dropped. Use it from one thread at a time.
class WatchChannel {
 public:
  virtual ~WatchChannel() = default;
  // Reads the next message, with no timeout. Only one read may be pending, and only the network
  // buffers ahead. An error ends the stream.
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
  // Makes admin calls name their cluster, as the header of a data request does. `cluster` returns
  // 0 while that is unknown, and runs on any thread. Call this before the first request.
  virtual void TieAdminCalls(const std::function<uint64_t()>& /*cluster*/) {}

  template <class Request>
  void Call(const std::string& address, const Request& request, MonotonicTime deadline,
            Done<ResponseOf<Request>> done) {
    Dispatch(address, deadline, Rpc<Request>{request, done});
  }
  // Never returns null. The first Next reports a failure to connect.
  [[nodiscard]] virtual std::unique_ptr<WatchChannel> Watch(
      const std::string& address, const kv::v1::WatchRequest& request) = 0;

 private:
  virtual void Dispatch(const std::string& address, MonotonicTime deadline,
                        const ClientRpc& rpc) = 0;
};

}  // namespace quorate::client

#endif  // CLIENT_SRC_TRANSPORT_TRANSPORT_H_
