// The interface between the load generator and each kind of server.
#ifndef TOOLS_KVBENCH_TARGET_GRPC_H_
#define TOOLS_KVBENCH_TARGET_GRPC_H_

#include <grpcpp/grpcpp.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "client/src/transport/grpc_event.h"
#include "tools/kvbench/options.h"
#include "tools/kvbench/workload.h"

namespace quorate::kvbench {

using client::GrpcEvent;

// Runs the queue's events until the condition holds or `until` passes.
template <class Condition>
void Poll(grpc::CompletionQueue* queue, std::chrono::system_clock::time_point until,
          const Condition& condition) {
  void* tag = nullptr;
  bool ok = false;
  while (!condition() && std::chrono::system_clock::now() < until) {
    const auto soon = std::chrono::system_clock::now() + std::chrono::milliseconds(10);
    if (queue->AsyncNext(&tag, &ok, soon) == grpc::CompletionQueue::GOT_EVENT) {
      static_cast<GrpcEvent*>(tag)->Happened(ok);
    }
  }
}

// The outcome of one attempt.
enum class Outcome : uint8_t {
  kDone,
  kTryAgain,  // a transient error; the retry may go to another server
  kConflict,  // a transaction lost to another one, and wrote nothing
  kFailed,
};

// Sends one request at a time, and reuses its memory as an efficient application would.
class Operation {
 public:
  Operation() = default;
  virtual ~Operation() = default;
  Operation(const Operation&) = delete;
  Operation& operator=(const Operation&) = delete;

  // Sends the request. `answered` runs on the polling thread when the response
  // arrives. With `repeated`, it retries the same write instead of making a new one.
  virtual void Start(const Request& request, bool repeated, grpc::CompletionQueue* queue,
                     GrpcEvent* answered) = 0;
  // Returns the outcome, once `answered` has run.
  virtual Outcome End() = 0;
  // Why the last attempt was not done.
  [[nodiscard]] virtual std::string error() const = 0;
  // Returns how long the server has asked to wait before the next attempt.
  [[nodiscard]] virtual std::chrono::milliseconds retry_delay() const { return {}; }
  // Returns the version that was read or written; empty if the operation has none.
  [[nodiscard]] virtual std::string version() const { return {}; }
};

// The servers under test. It must outlive its operations, and is not thread-safe.
class Target {
 public:
  Target() = default;
  virtual ~Target() = default;
  Target(const Target&) = delete;
  Target& operator=(const Target&) = delete;

  // These run before the first operation and after the last, to manage long-lived streams.
  virtual void Open(grpc::CompletionQueue* /*queue*/) {}
  virtual void Close(grpc::CompletionQueue* /*queue*/) {}
  // `client` is the index, below Options.clients, of the client that will use the operation.
  virtual std::unique_ptr<Operation> NewOperation(RequestKind kind, size_t client) = 0;
  // Returns whether two keys are in different partitions, or merely differ if there is only one.
  [[nodiscard]] virtual bool AreApart(size_t key, size_t other_key) const {
    return key != other_key;
  }
};

// Connects; an error says which server or keyspace is not there.
absl::StatusOr<std::unique_ptr<Target>> ConnectQuorate(const Options& options);
absl::StatusOr<std::unique_ptr<Target>> ConnectEcho(const Options& options);
absl::StatusOr<std::unique_ptr<Target>> ConnectEtcd(const Options& options);
absl::StatusOr<std::unique_ptr<Target>> Connect(const Options& options);

// ---- For the targets.

// Returns a key of 16 bytes.
[[nodiscard]] std::string KeyName(size_t number);
// The connections to one server.
[[nodiscard]] std::vector<std::shared_ptr<grpc::Channel>> OpenChannels(const Options& options,
                                                                       const std::string& address,
                                                                       size_t count);
void SetDeadline(grpc::ClientContext* context, std::chrono::seconds timeout);
// Returns whether the server was temporarily unavailable or too slow. A retry is safe, since a
// write carries a request id or the same value.
[[nodiscard]] bool IsTransient(const grpc::Status& status);
[[nodiscard]] std::chrono::milliseconds RetryDelayIn(const grpc::Status& status);

// All targets share this client code, so that only the server differs.
template <class Stub, class Message, class Response>
class UnaryOperation : public Operation {
 public:
  using Reader = grpc::ClientAsyncResponseReader<Response>;
  using Method = std::unique_ptr<Reader> (Stub::*)(grpc::ClientContext*, const Message&,
                                                   grpc::CompletionQueue*);

  explicit UnaryOperation(Method method) : method_(method) {}

  [[nodiscard]] std::string error() const override { return status_.error_message(); }
  [[nodiscard]] std::chrono::milliseconds retry_delay() const override {
    return RetryDelayIn(status_);
  }

 protected:
  void Send(Stub* stub, const Message& request, grpc::CompletionQueue* queue, GrpcEvent* answered) {
    constexpr std::chrono::seconds kTimeout{10};
    reader_.reset();
    context_.emplace();
    SetDeadline(&*context_, kTimeout);
    reader_ = (stub->*method_)(&*context_, request, queue);
    reader_->Finish(&response_, &status_, answered);
  }
  // Stores a response that did not come from Send.
  void Receive(grpc::Status status, Response response) {
    status_ = std::move(status);
    response_ = std::move(response);
  }
  [[nodiscard]] const grpc::Status& status() const { return status_; }
  [[nodiscard]] const Response& response() const { return response_; }

 private:
  const Method method_;
  std::optional<grpc::ClientContext> context_;
  std::unique_ptr<Reader> reader_;
  Response response_;
  grpc::Status status_;
};

}  // namespace quorate::kvbench

#endif  // TOOLS_KVBENCH_TARGET_GRPC_H_
