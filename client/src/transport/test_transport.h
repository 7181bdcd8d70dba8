// A Transport for tests: the test says how each node answers.
#ifndef CLIENT_SRC_TRANSPORT_TEST_TRANSPORT_H_
#define CLIENT_SRC_TRANSPORT_TEST_TRANSPORT_H_

#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "client/src/transport/transport.h"
#include "common/testing/manual_loops.h"
#include "proto/error_detail.h"

namespace quorate::client {

// An answer of a node: a response, an error, or silence, which ends at the attempt's deadline.
template <class Response>
struct Behaviour {
  absl::StatusOr<Response> answer = Response{};
  bool silent = false;
  Duration after = std::chrono::milliseconds(1);
};

// The node's end of a watch.
struct TestLine {
  // Answers the open Next, or else the coming one, before that returns. Even when it is closed.
  void Say(absl::StatusOr<kv::v1::WatchResponse> answer) {
    if (open) {
      std::exchange(open, nullptr)(std::move(answer));
    } else {
      waiting.push_back(std::move(answer));
    }
  }

  std::string address;
  kv::v1::WatchRequest request;
  std::deque<absl::StatusOr<kv::v1::WatchResponse>> waiting;
  Done<kv::v1::WatchResponse> open;
  bool closed = false;
};

// One thread, on virtual time. Calls that a test expects none of answer UNIMPLEMENTED.
class TestTransport final : public Transport {
 public:
  explicit TestTransport(ManualScheduler* time) : time_(time), loop_(time) {}

  template <class Request, class Response>
  using Rule = std::function<Behaviour<Response>(const std::string& address, const Request&)>;

  Rule<kv::v1::GetRequest, kv::v1::GetResponse> get;
  Rule<kv::v1::PutRequest, kv::v1::PutResponse> put;
  Rule<kv::v1::DeleteRequest, kv::v1::DeleteResponse> remove;
  Rule<kv::v1::TouchRequest, kv::v1::TouchResponse> touch;
  Rule<kv::v1::IncrementRequest, kv::v1::IncrementResponse> increment;
  Rule<kv::v1::BatchRequest, kv::v1::BatchResponse> batch;
  Rule<kv::v1::ScanRequest, kv::v1::ScanResponse> scan;
  Rule<kv::v1::GetClusterStateRequest, kv::v1::GetClusterStateResponse> state;
  Rule<kv::v1::CreateKeyspaceRequest, kv::v1::CreateKeyspaceResponse> create;
  Rule<kv::v1::AlterKeyspaceRequest, kv::v1::AlterKeyspaceResponse> alter;
  Rule<kv::v1::DropKeyspaceRequest, kv::v1::DropKeyspaceResponse> drop;
  Rule<kv::v1::InitRequest, kv::v1::InitResponse> init;
  Rule<kv::v1::GetNodeStatusRequest, kv::v1::GetNodeStatusResponse> status;
  // Is shown each new line. Without it they are silent.
  std::function<void(TestLine& line)> watch;

  void Reconnect(const std::string& address) override { reconnected.push_back(address); }
  std::vector<std::string> reconnected;

  // What was sent.
  struct Sent {
    std::string address;
    kv::v1::RequestId id;
    uint32_t timeout_ms = 0;
  };
  std::vector<Sent> puts;
  std::vector<kv::v1::IncrementRequest> increments;
  struct SentBatch {
    std::string address;
    kv::v1::BatchRequest request;
  };
  std::vector<SentBatch> batches;
  std::vector<std::string> states;
  std::vector<std::shared_ptr<TestLine>> lines;

  std::unique_ptr<WatchChannel> Watch(const std::string& address,
                                      const kv::v1::WatchRequest& request) override {
    const auto line = std::make_shared<TestLine>();
    line->address = address;
    line->request = request;
    lines.push_back(line);
    if (watch) {
      watch(*line);
    }
    return std::make_unique<ClientEnd>(line);
  }

 private:
  class ClientEnd final : public WatchChannel {
   public:
    explicit ClientEnd(std::shared_ptr<TestLine> line) : line_(std::move(line)) {}
    ~ClientEnd() override { line_->closed = true; }

    void Next(Done<kv::v1::WatchResponse> done) override {
      if (line_->waiting.empty()) {
        line_->open = std::move(done);
        return;
      }
      auto answer = std::move(line_->waiting.front());
      line_->waiting.pop_front();
      done(std::move(answer));
    }

   private:
    const std::shared_ptr<TestLine> line_;
  };

  void Dispatch(const std::string& address, MonotonicTime deadline, const ClientRpc& rpc) override {
    VisitRpc(rpc, [&](const auto& request, auto done) {
      Send(address, request, deadline, std::move(done));
    });
  }

  void Record(const std::string& address, const kv::v1::PutRequest& request) {
    puts.push_back({.address = address,
                    .id = request.header().request_id(),
                    .timeout_ms = request.header().timeout_ms()});
  }
  void Record(const std::string&, const kv::v1::IncrementRequest& request) {
    increments.push_back(request);
  }
  void Record(const std::string& address, const kv::v1::BatchRequest& request) {
    batches.push_back({.address = address, .request = request});
  }
  void Record(const std::string& address, const kv::v1::GetClusterStateRequest&) {
    states.push_back(address);
  }
  void Record(const std::string&, const google::protobuf::Message&) {}

  // Returns the first of these rules that has the wanted type.
  template <class Wanted, class First, class... Rest>
  static const Wanted& Pick(const First& first, const Rest&... rest) {
    if constexpr (std::is_same_v<Wanted, First>) {
      return first;
    } else {
      return Pick<Wanted>(rest...);
    }
  }

  template <class Request, class Response>
  void Send(const std::string& address, const Request& request, MonotonicTime deadline,
            Done<Response> done) {
    Record(address, request);
    const Rule<Request, Response> none;
    const auto& rule =
        Pick<Rule<Request, Response>>(get, put, remove, touch, increment, batch, scan, state,
                                      create, alter, drop, init, status, none);
    Behaviour<Response> behaviour;
    behaviour.answer = absl::UnimplementedError("not expected by this test");
    if (rule) {
      behaviour = rule(address, request);
    }
    MonotonicTime when = time_->Now() + behaviour.after;
    if (behaviour.silent || when > deadline) {
      when = deadline;
      behaviour.answer = absl::DeadlineExceededError("no answer");
    }
    loop_.PostAt(when, [done = std::move(done), answer = std::move(behaviour.answer)]() mutable {
      done(std::move(answer));
    });
  }

  ManualScheduler* const time_;
  ManualLoop loop_;
};

}  // namespace quorate::client

#endif  // CLIENT_SRC_TRANSPORT_TEST_TRANSPORT_H_
