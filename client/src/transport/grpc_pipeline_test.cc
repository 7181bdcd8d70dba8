// The transport's pipelines against a service made up here, over real sockets on loopback.
#include "client/src/transport/grpc_pipeline.h"

#include <gtest/gtest.h>

#include <functional>
#include <future>
#include <map>
#include <optional>

#include "client/src/transport/grpc_transport.h"
#include "common/clock.h"
#include "common/event_loop.h"
#include "common/mutex.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "proto/result_status.h"

namespace quorate::client {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using ServerStream = grpc::ServerReaderWriter<kv::v1::PipelineResponse, kv::v1::PipelineRequest>;

// Does what the key says.
class PipeliningService final : public kv::v1::KeyValue::Service {
 public:
  grpc::Status Get(grpc::ServerContext* /*context*/, const kv::v1::GetRequest* request,
                   kv::v1::GetResponse* response) override {
    response->set_value("alone: " + request->key());
    return grpc::Status::OK;
  }

  grpc::Status Pipeline(grpc::ServerContext* /*context*/, ServerStream* stream) override {
    if (refuses_streams) {
      return {grpc::StatusCode::RESOURCE_EXHAUSTED, "too many streams"};
    }
    ++streams;
    stream->Write({});
    kv::v1::PipelineRequest request;
    kv::v1::PipelineResponse last;
    while (stream->Read(&request)) {
      ++messages;
      operations += request.operations_size();
      kv::v1::PipelineResponse response;
      for (const kv::v1::PipelineOperation& operation : request.operations()) {
        const std::string& key = operation.get().key();
        if (key == "hang") {
          continue;
        }
        if (key == "answer at the end") {
          last.add_answers()->set_id(operation.id());
          continue;
        }
        if (key == "break") {
          return {grpc::StatusCode::UNAVAILABLE, "broken"};
        }
        response.set_closing(key == "close");
        kv::v1::PipelineAnswer* const answer = response.add_answers();
        answer->set_id(operation.id());
        if (key == "absent") {
          PutStatus(MakeError(kv::v1::REASON_KEY_NOT_FOUND, kv::v1::OUTCOME_NOT_DONE, "absent"),
                    answer);
        } else if (key == "of a later version") {
          answer->set_code(static_cast<int>(absl::StatusCode::kResourceExhausted));
          answer->mutable_error()->set_reason(static_cast<kv::v1::Reason>(1000));
        } else {
          answer->mutable_get()->set_value("together: " + key);
        }
      }
      stream->Write(response);
    }
    stream->Write(last);
    ++ended_in_order;
    return grpc::Status::OK;
  }

  std::atomic<bool> refuses_streams{false};
  std::atomic<int> streams{0};
  std::atomic<int> messages{0};
  std::atomic<int> operations{0};
  std::atomic<int> ended_in_order{0};
};

class GrpcPipelineTest : public testing::Test {
 protected:
  GrpcPipelineTest() {
    grpc::ServerBuilder builder;
    int port = 0;
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port);
    builder.RegisterService(&service_);
    server_ = builder.BuildAndStart();
    address_ = fmt::format("127.0.0.1:{}", port);
  }
  ~GrpcPipelineTest() override {
    transport_->Shutdown();
    server_->Shutdown(std::chrono::system_clock::now());
  }

  void Begin(const std::string& key, Duration timeout, Done<kv::v1::GetResponse> done) {
    kv::v1::GetRequest request;
    request.set_key(key);
    transport_->Call(address_, request, clock_.Now() + timeout, std::move(done));
  }

  absl::StatusOr<std::string> Get(const std::string& key, Duration timeout = seconds(60)) {
    std::optional<absl::StatusOr<std::string>> value;
    Begin(key, timeout, [&](absl::StatusOr<kv::v1::GetResponse> answer) {
      MutexLock lock(&mutex_);
      value = answer.ok() ? absl::StatusOr<std::string>(answer->value()) : answer.status();
      answered_.NotifyAll();
    });
    MutexLock lock(&mutex_);
    while (!value) {
      answered_.Wait(&mutex_);
    }
    return *std::move(value);
  }
  // Until a stream is open.
  void AwaitPipeline() {
    const MonotonicTime give_up = clock_.Now() + seconds(60);
    while (Get("k").value_or("") != "together: k") {
      ASSERT_LT(clock_.Now(), give_up);
    }
  }

  KernelClock clock_;
  EventLoop poller_{"poller", &clock_};
  std::unique_ptr<GrpcTransport> transport_ = GrpcTransport::Create(&clock_, &poller_);
  PipeliningService service_;
  std::unique_ptr<grpc::Server> server_;
  std::string address_;
  Mutex mutex_;
  CondVar answered_;
};

// Method: the service has no call Touch, so only what the pipeline carries is done.
TEST_F(GrpcPipelineTest, CarriesTouchesUnlessTheirConditionIsLarge) {
  AwaitPipeline();
  const auto touch = [this](size_t bytes) {
    kv::v1::TouchRequest request;
    request.mutable_condition()->set_if_value(std::string(bytes, 'v'));
    std::promise<absl::Status> ended;
    auto status = ended.get_future();
    transport_->Call(
        address_, request, clock_.Now() + seconds(60),
        [ended = std::move(ended)](const absl::StatusOr<kv::v1::TouchResponse>& answer) mutable {
          ended.set_value(answer.status());
        });
    return status.get();
  };
  EXPECT_EQ(touch(1), absl::OkStatus());
  const absl::Status alone = touch(size_t{1} << 20);
  EXPECT_TRUE(absl::IsUnimplemented(alone)) << alone;
}

TEST_F(GrpcPipelineTest, CarriesAnswersAndTypedErrorsOnceItIsOpen) {
  auto first = Get("first");
  // Connecting may take a slow machine longer than a request waits for it.
  while (IsNeverSent(first.status())) {
    first = Get("first");
  }
  EXPECT_EQ(*first, "alone: first") << "nobody waits for the stream to open";
  AwaitPipeline();
  const auto absent = Get("absent");
  EXPECT_EQ(ReasonOf(absent.status()), kv::v1::REASON_KEY_NOT_FOUND);
  EXPECT_EQ(Get("of a later version").status().code(), absl::StatusCode::kResourceExhausted);
  EXPECT_EQ(service_.streams, 1);
}

TEST_F(GrpcPipelineTest, ANodeThatRefusesStreamsIsAskedByCallsAndLosesNothing) {
  service_.refuses_streams = true;
  while (IsNeverSent(Get("k").status())) {
  }
  for (int i = 0; i < 200; ++i) {
    ASSERT_EQ(*Get("k"), "alone: k");
  }
}

TEST_F(GrpcPipelineTest, WhatFollowsTheAnswersOfOneMessageLeavesInOne) {
  AwaitPipeline();
  constexpr int kClients = 50;
  constexpr int kRounds = 20;
  int left = kClients;
  std::vector<int> rounds(kClients, 0);
  std::function<void(int)> next = [&](int client) {
    Begin("k", seconds(60), [&, client](const absl::StatusOr<kv::v1::GetResponse>& answer) {
      EXPECT_TRUE(answer.ok()) << answer.status();
      if (++rounds[static_cast<size_t>(client)] < kRounds) {
        next(client);
        return;
      }
      MutexLock lock(&mutex_);
      if (--left == 0) {
        answered_.NotifyAll();
      }
    });
  };
  const int before = service_.messages;
  // In an answer's turn: there no write can end before all fifty wait, and split them.
  Begin("k", seconds(60), [&](const auto&) {
    for (int i = 0; i < kClients; ++i) {
      next(i);
    }
  });
  MutexLock lock(&mutex_);
  while (left != 0) {
    answered_.Wait(&mutex_);
  }
  // A write that ends just then may split a group.
  EXPECT_LT(service_.messages - before, kClients * kRounds / 2);
}

// So that the node serves one part while the client handles the answers to another.
TEST_F(GrpcPipelineTest, VeryManyOperationsLeaveInSeveralMessages) {
  AwaitPipeline();
  int left = 600;
  const int before = service_.messages;
  Begin("k", seconds(60), [&, count = left](const auto&) {
    for (int i = 0; i < count; ++i) {
      Begin("k", seconds(60), [&](const auto&) {
        MutexLock lock(&mutex_);
        --left;
        answered_.NotifyAll();
      });
    }
  });
  MutexLock lock(&mutex_);
  while (left != 0) {
    answered_.Wait(&mutex_);
  }
  EXPECT_GE(service_.messages - before, 1 + 3);
}

TEST_F(GrpcPipelineTest, ADeadlineWithoutAnAnswerIsUnknownAndHurtsNoOther) {
  AwaitPipeline();
  const auto late = Get("hang", seconds(3));  // with time to send
  EXPECT_EQ(late.status().code(), absl::StatusCode::kDeadlineExceeded);
  EXPECT_EQ(OutcomeOf(late.status()), kv::v1::OUTCOME_UNKNOWN);
  EXPECT_EQ(*Get("k"), "together: k");
  EXPECT_EQ(service_.streams, 1);
}

TEST_F(GrpcPipelineTest, AShorterDeadlineIsKeptBehindALongerOne) {
  AwaitPipeline();
  std::atomic<int> answers{0};
  Begin("hang", seconds(600), [&](const auto&) { ++answers; });
  EXPECT_FALSE(Get("hang", milliseconds(100)).ok());
  EXPECT_EQ(answers, 0);
  transport_->Shutdown();
  EXPECT_EQ(answers, 1);
}

TEST_F(GrpcPipelineTest, WhatWasSentOnABrokenStreamIsUnknownAndANewOneIsOpened) {
  AwaitPipeline();
  const auto lost = Get("break");
  EXPECT_EQ(lost.status().code(), absl::StatusCode::kUnavailable);
  EXPECT_EQ(OutcomeOf(lost.status()), kv::v1::OUTCOME_UNKNOWN);
  AwaitPipeline();
  EXPECT_EQ(service_.streams, 2);
}

TEST_F(GrpcPipelineTest, EndsTheStreamWhenTheNodeAsksForIt) {
  AwaitPipeline();
  EXPECT_EQ(*Get("close"), "together: close");
  AwaitPipeline();
  EXPECT_EQ(service_.streams, 2);
  const MonotonicTime give_up = clock_.Now() + seconds(60);
  while (service_.ended_in_order != 1 && clock_.Now() < give_up) {
  }
  EXPECT_EQ(service_.ended_in_order, 1);
}

TEST_F(GrpcPipelineTest, ReconnectLetsOperationsOnTheOldStreamFinish) {
  AwaitPipeline();
  std::promise<absl::Status> ended;
  auto status = ended.get_future();
  Begin("answer at the end", seconds(60), [ended = std::move(ended)](const auto& answer) mutable {
    ended.set_value(answer.status());
  });
  AwaitPipeline();  // the stream keeps its order, so the operation has arrived
  while (status.wait_for(milliseconds(10)) != std::future_status::ready) {
    transport_->Reconnect(address_);  // ignored while the connection is new
  }
  EXPECT_EQ(status.get(), absl::OkStatus());
  AwaitPipeline();
  EXPECT_EQ(service_.streams, 2);
}

TEST_F(GrpcPipelineTest, ShutdownAnswersWhatIsUnderWay) {
  AwaitPipeline();
  const int before = service_.operations;
  std::atomic<int> answers{0};
  for (int i = 0; i < 10; ++i) {
    Begin("hang", seconds(60), [&](const absl::StatusOr<kv::v1::GetResponse>& answer) {
      EXPECT_EQ(OutcomeOf(answer.status()), kv::v1::OUTCOME_UNKNOWN);
      ++answers;
    });
  }
  // What has not left yet would rightly be "never sent".
  const MonotonicTime give_up = clock_.Now() + seconds(60);
  while (service_.operations < before + 10 && clock_.Now() < give_up) {
  }
  transport_->Shutdown();
  EXPECT_EQ(answers, 10);
  EXPECT_EQ(OutcomeOf(Get("k").status()), kv::v1::OUTCOME_NOT_DONE);
}

}  // namespace
}  // namespace quorate::client
