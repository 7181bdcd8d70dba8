// Watches on the client port over real sockets, with a service that does what a test says.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <grpcpp/create_channel.h>
#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <thread>
#include <vector>

#include "common/clock.h"
#include "kv/v1/key_value.grpc.pb.h"
#include "proto/error_detail.h"
#include "proto/grpc_status.h"
#include "server/front/fake_watches.h"
#include "server/front/grpc/grpc_server.h"
#include "server/front/grpc/test_grpc_server.h"

namespace quorate {
namespace {

using testing::HasSubstr;

// The client's side of one watch.
class GrpcWatcher {
 public:
  explicit GrpcWatcher(kv::v1::KeyValue::Stub* stub, const kv::v1::WatchRequest& request = {})
      : reader_(stub->Watch(&context_, request)) {}
  ~GrpcWatcher() { context_.TryCancel(); }
  GrpcWatcher(const GrpcWatcher&) = delete;
  GrpcWatcher& operator=(const GrpcWatcher&) = delete;

  std::string NextToken() {
    kv::v1::WatchResponse message;
    return reader_->Read(&message) ? message.resume_token() : "ended";
  }
  absl::Status End() {
    while (NextToken() != "ended") {
    }
    return FromGrpc(reader_->Finish());
  }

 private:
  grpc::ClientContext context_;
  const std::unique_ptr<grpc::ClientReader<kv::v1::WatchResponse>> reader_;
};

class GrpcWatchCallTest : public testing::Test {
 protected:
  GrpcWatchCallTest() {
    options_.listen = "127.0.0.1:0";
    options_.polling_threads = 2;
    options_.watches = &watches_;
  }
  void Start() {
    server_ =
        *GrpcServer::Start(options_, &entry_.emplace(options_, &clock_), &key_value_, &admin_);
    // Or the client's window would grow by what nobody reads.
    grpc::ChannelArguments arguments;
    arguments.SetInt(GRPC_ARG_HTTP2_BDP_PROBE, 0);
    stub_ = kv::v1::KeyValue::NewStub(
        grpc::CreateCustomChannel(fmt::format("127.0.0.1:{}", server_->port()),
                                  grpc::InsecureChannelCredentials(), arguments));
  }
  void AnswerWithoutEnd() {
    watches_.AnswerAllAtOnce(FakeWatches::MessageOf("t", std::string(size_t{1} << 20, 'v')));
  }
  [[nodiscard]] std::string Metrics() const { return options_.observe.registry->Expose(); }

  KernelClock clock_;
  FakeKeyValue key_value_;
  FakeAdmin admin_;
  std::optional<RequestEntry> entry_;
  FakeWatches watches_;
  TestServerOptions options_;
  std::unique_ptr<GrpcServer> server_;
  std::unique_ptr<kv::v1::KeyValue::Stub> stub_;
};

TEST_F(GrpcWatchCallTest, CarriesMessagesThenTheErrorAndCountsOneRequest) {
  Start();
  kv::v1::WatchRequest request;
  request.set_prefix("config/");
  GrpcWatcher watcher(stub_.get(), request);
  for (const char* token : {"1", "2", "3"}) {
    watches_.Answer(FakeWatches::MessageOf(token));
    EXPECT_EQ(watcher.NextToken(), token);
  }
  EXPECT_EQ(watches_.last_request().prefix(), "config/");
  watches_.Answer(MakeError(kv::v1::REASON_CHANGES_GONE, kv::v1::OUTCOME_NOT_DONE, "gone"));
  EXPECT_EQ(ReasonOf(watcher.End()), kv::v1::REASON_CHANGES_GONE);
  watches_.AwaitStreams(0);
  EXPECT_THAT(Metrics(), HasSubstr("quorate_requests_total{method=\"Watch\",keyspace=\"\"} 1\n"));
  EXPECT_THAT(Metrics(), HasSubstr("_seconds_count{method=\"Watch\",keyspace=\"\"} 1\n"));
}

TEST_F(GrpcWatchCallTest, IsUnimplementedWithoutAService) {
  options_.watches = nullptr;
  Start();
  EXPECT_EQ(GrpcWatcher(stub_.get()).End().code(), absl::StatusCode::kUnimplemented);
}

TEST_F(GrpcWatchCallTest, AClientThatGoesEndsItsWatchWhileNothingIsWritten) {
  Start();
  Reply<kv::v1::WatchResponse> open;
  {
    const GrpcWatcher watcher(stub_.get());
    open = watches_.TakeQuestion();
  }
  watches_.AwaitStreams(0);
  server_.reset();
  open(FakeWatches::MessageOf("late"));  // finds nobody
}

TEST_F(GrpcWatchCallTest, ADroppedReplyEndsItAsShuttingDown) {
  Start();
  GrpcWatcher watcher(stub_.get());
  watches_.TakeQuestion();
  EXPECT_EQ(ReasonOf(watcher.End()), kv::v1::REASON_SHUTTING_DOWN);
}

TEST_F(GrpcWatchCallTest, AClientThatDoesNotReadIsNotAskedForAndIsCutOff) {
  options_.slow_reader_timeout = std::chrono::milliseconds(200);
  AnswerWithoutEnd();
  Start();
  GrpcWatcher watcher(stub_.get());
  while (watches_.asked() == 0) {
    std::this_thread::yield();
  }
  watches_.AwaitStreams(0);
  EXPECT_LT(watches_.asked(), 20U);
  EXPECT_EQ(watcher.End().code(), absl::StatusCode::kResourceExhausted);
}

TEST_F(GrpcWatchCallTest, AStopEndsOpenAndLaterWatchesWithoutTheService) {
  Start();
  GrpcWatcher watcher(stub_.get());
  const Reply<kv::v1::WatchResponse> never_given = watches_.TakeQuestion();
  server_->EndWatches();
  EXPECT_EQ(watches_.streams(), 0U);
  EXPECT_EQ(ReasonOf(watcher.End()), kv::v1::REASON_SHUTTING_DOWN);
  // More than the server had waited for.
  for (size_t i = 0; i <= options_.accepts_per_method; ++i) {
    EXPECT_EQ(ReasonOf(GrpcWatcher(stub_.get()).End()), kv::v1::REASON_SHUTTING_DOWN);
  }
  EXPECT_EQ(watches_.asked(), 1U);
}

TEST_F(GrpcWatchCallTest, AStopDoesNotWaitForAClientThatDoesNotRead) {
  options_.slow_reader_timeout = std::chrono::hours(1);
  AnswerWithoutEnd();
  Start();
  GrpcWatcher watcher(stub_.get());
  while (watches_.asked() == 0) {
    std::this_thread::yield();
  }
  const auto none_is_cut = [&] {
    return Metrics().find("\nquorate_unread_answers_total 0\n") != std::string::npos;
  };
  ASSERT_TRUE(none_is_cut());
  auto drained = std::async(std::launch::async, [&] { server_->Drain(std::chrono::hours(1)); });
  while (none_is_cut()) {
    std::this_thread::sleep_for(std::chrono::milliseconds(10));
  }
  watches_.AwaitStreams(0);
  EXPECT_FALSE(watcher.End().ok());
  stub_.reset();
  drained.get();
}

TEST_F(GrpcWatchCallTest, TakeNothingOfTheBoundsOfOtherRequests) {
  constexpr size_t kWatches = 500;
  options_.limits.reads.requests_max = 4;
  options_.observe.slow_request = Duration::zero();
  Start();
  std::vector<std::unique_ptr<GrpcWatcher>> watchers;
  for (size_t i = 0; i < kWatches; ++i) {
    watchers.push_back(std::make_unique<GrpcWatcher>(stub_.get()));
  }
  // All of them before the first answer, behind which its watch asks again.
  std::vector<Reply<kv::v1::WatchResponse>> questions;
  for (size_t i = 0; i < kWatches; ++i) {
    questions.push_back(watches_.TakeQuestion());
  }
  EXPECT_EQ(server_->connections(), 1U);
  EXPECT_EQ(server_->requests_inflight(), 0U);
  grpc::ClientContext context;
  kv::v1::GetResponse response;
  EXPECT_TRUE(stub_->Get(&context, {}, &response).ok());
  for (auto& reply : questions) {
    reply(FakeWatches::MessageOf("t"));
  }
  for (const auto& watcher : watchers) {
    ASSERT_EQ(watcher->NextToken(), "t");
  }
  watchers.clear();
  watches_.AwaitStreams(0);
}

}  // namespace
}  // namespace quorate
