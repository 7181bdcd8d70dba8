// Pipelines over real sockets on loopback, with a service made up by each test.
#include "server/front/grpc/grpc_pipeline_call.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <grpcpp/create_channel.h>
#include <grpcpp/server_builder.h>
#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <optional>
#include <set>
#include <thread>

#include "common/clock.h"
#include "kv/v1/key_value.grpc.pb.h"
#include "proto/grpc_status.h"
#include "proto/result_status.h"
#include "server/front/grpc/grpc_server.h"
#include "server/front/grpc/test_grpc_server.h"
#include "server/runtime/grpc_completion_loop.h"
#include "server/runtime/process_memory.h"

namespace quorate {
namespace {

using kv::v1::PipelineAnswer;
using kv::v1::PipelineRequest;
using kv::v1::PipelineResponse;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr seconds kPatience(60);

class GrpcPipelineCallTest : public testing::Test {
 protected:
  using Stream = grpc::ClientReaderWriter<PipelineRequest, PipelineResponse>;

  void Start(TestServerOptions options = {}) {
    options.listen = "127.0.0.1:0";
    auto server =
        GrpcServer::Start(options, &entry_.emplace(options, &clock_), &key_value_, &admin_);
    ASSERT_TRUE(server.ok()) << server.status();
    server_ = *std::move(server);
    stub_ = kv::v1::KeyValue::NewStub(grpc::CreateChannel(
        fmt::format("127.0.0.1:{}", server_->port()), grpc::InsecureChannelCredentials()));
    stream_ = stub_->Pipeline(&context_);
    PipelineResponse hello;
    ASSERT_TRUE(stream_->Read(&hello));
    EXPECT_TRUE(hello.answers().empty());
  }

  static void AddGet(uint64_t id, const std::string& key, PipelineRequest* request) {
    kv::v1::PipelineOperation* const operation = request->add_operations();
    operation->set_id(id);
    operation->mutable_get()->set_key(key);
  }
  static void AddPut(uint64_t id, PipelineRequest* request) {
    kv::v1::PipelineOperation* const operation = request->add_operations();
    operation->set_id(id);
    operation->mutable_put()->set_key("k");
  }
  // The next answer, in whatever message it comes.
  std::optional<PipelineAnswer> Next() {
    while (response_.answers_size() == next_) {
      next_ = 0;
      if (!stream_->Read(&response_)) {
        return std::nullopt;
      }
      closing_ |= response_.closing();
      ++messages_;
    }
    return response_.answers(next_++);
  }
  absl::Status End() {
    stream_->WritesDone();
    while (Next()) {
    }
    return FromGrpc(stream_->Finish());
  }

  KernelClock clock_;
  FakeKeyValue key_value_;
  FakeAdmin admin_;
  std::optional<RequestEntry> entry_;
  std::unique_ptr<GrpcServer> server_;
  std::unique_ptr<kv::v1::KeyValue::Stub> stub_;
  grpc::ClientContext context_;
  std::unique_ptr<Stream> stream_;
  PipelineResponse response_;
  int next_ = 0;
  int messages_ = 0;
  bool closing_ = false;
};

TEST_F(GrpcPipelineCallTest, EachKindIsAnsweredAsItsSingleCallWouldBe) {
  Start();
  PipelineRequest request;
  AddGet(1, "a", &request);
  AddPut(2, &request);
  request.add_operations()->set_id(3);
  request.mutable_operations(2)->mutable_delete_()->set_key("k");
  request.add_operations()->set_id(4);
  request.mutable_operations(3)->mutable_increment()->set_delta(-7);
  request.add_operations()->set_id(5);  // of a later version, perhaps
  ASSERT_TRUE(stream_->Write(request));
  std::map<uint64_t, PipelineAnswer> answers;
  for (int i = 0; i < 5; ++i) {
    auto answer = Next();
    ASSERT_TRUE(answer);
    answers[answer->id()] = *std::move(answer);
  }
  EXPECT_EQ(answers[1].get().value(), "value of a");
  EXPECT_TRUE(answers[2].has_put());
  EXPECT_EQ(ReasonOf(StatusIn(answers[3])), kv::v1::REASON_NOT_LEADER);
  EXPECT_EQ(OutcomeOf(StatusIn(answers[3])), kv::v1::OUTCOME_NOT_DONE);
  EXPECT_EQ(answers[4].increment().value(), -7);
  EXPECT_EQ(ReasonOf(StatusIn(answers[5])), kv::v1::REASON_INVALID_FIELD);
  EXPECT_EQ(messages_, 1) << "what is answered together leaves together";
  EXPECT_TRUE(End().ok());
  EXPECT_EQ(server_->requests_inflight(), 0U);
}

TEST_F(GrpcPipelineCallTest, ASlowOperationHoldsUpNoOther) {
  std::promise<Reply<kv::v1::PutResponse>> held;
  key_value_.put = [&](const auto&, const auto&, auto reply) { held.set_value(std::move(reply)); };
  Start();
  PipelineRequest request;
  AddPut(1, &request);
  AddGet(2, "a", &request);
  ASSERT_TRUE(stream_->Write(request));
  EXPECT_EQ(Next()->id(), 2U);
  held.get_future().get()(kv::v1::PutResponse());
  EXPECT_EQ(Next()->id(), 1U);
  EXPECT_TRUE(End().ok());
}

// Method: messages of 16 MiB in which the large operation is answered at once and a small one is
// not. Oracle: what the process holds does not grow with their number.
TEST_F(GrpcPipelineCallTest, ASlowOperationHoldsItsOwnRequestOnly) {
  Mutex mutex;
  std::vector<Reply<kv::v1::GetResponse>> held;
  key_value_.get = [&](const auto&, const auto&, auto reply) {
    MutexLock lock(&mutex);
    held.push_back(std::move(reply));
  };
  Start();
  constexpr uint64_t kMessages = 20;
  constexpr size_t kBytes = size_t{16} << 20;
  size_t first_ones = 0;
  for (uint64_t i = 0; i < kMessages; ++i) {
    PipelineRequest request;
    AddGet(i, "a", &request);
    AddPut(kMessages + i, &request);
    request.mutable_operations(1)->mutable_put()->set_value(std::string(kBytes, 'x'));
    ASSERT_TRUE(stream_->Write(request));
    ASSERT_EQ(Next()->id(), kMessages + i);
    if (i == 1) {
      first_ones = ResidentBytes();
    }
  }
  EXPECT_LT(ResidentBytes(), first_ones + kMessages * kBytes / 4 * 3);
  for (auto& reply : held) {
    reply(kv::v1::GetResponse());
  }
  EXPECT_TRUE(End().ok());
}

TEST_F(GrpcPipelineCallTest, RepliesComeFromManyThreads) {
  std::vector<std::thread> repliers;
  key_value_.put = [&](const auto&, const auto&, auto reply) {
    repliers.emplace_back([done = std::move(reply)]() mutable { done(kv::v1::PutResponse()); });
  };
  Start();
  constexpr uint64_t kMessages = 20;
  constexpr uint64_t kEach = 30;
  std::thread writer([&] {
    for (uint64_t message = 0; message < kMessages; ++message) {
      PipelineRequest request;
      for (uint64_t i = 0; i < kEach; ++i) {
        AddPut(message * kEach + i, &request);
      }
      ASSERT_TRUE(stream_->Write(request));
    }
  });
  std::set<uint64_t> answered;
  for (uint64_t i = 0; i < kMessages * kEach; ++i) {
    answered.insert(Next()->id());
  }
  EXPECT_EQ(answered.size(), kMessages * kEach);
  writer.join();
  EXPECT_TRUE(End().ok());
  server_.reset();
  for (std::thread& replier : repliers) {
    replier.join();
  }
}

TEST_F(GrpcPipelineCallTest, DroppedRepliesAreAnswersThatSayUnknown) {
  key_value_.put = [](const auto&, const auto&, auto reply) { auto dropped = std::move(reply); };
  Start();
  PipelineRequest request;
  AddPut(1, &request);
  ASSERT_TRUE(stream_->Write(request));
  const absl::Status status = StatusIn(*Next());
  EXPECT_EQ(ReasonOf(status), kv::v1::REASON_SHUTTING_DOWN);
  EXPECT_EQ(OutcomeOf(status), kv::v1::OUTCOME_UNKNOWN);
}

TEST_F(GrpcPipelineCallTest, TheNodesBoundsHoldForEachOperation) {
  std::promise<Reply<kv::v1::PutResponse>> held;
  key_value_.put = [&](const auto&, const auto&, auto reply) { held.set_value(std::move(reply)); };
  TestServerOptions options;
  options.limits.writes.requests_max = 1;
  Start(options);
  PipelineRequest request;
  AddPut(1, &request);
  AddPut(2, &request);
  ASSERT_TRUE(stream_->Write(request));
  const auto refused = Next();
  EXPECT_EQ(refused->id(), 2U);
  EXPECT_EQ(ReasonOf(StatusIn(*refused)), kv::v1::REASON_QUEUE_FULL);
  held.get_future().get()(kv::v1::PutResponse());
  EXPECT_EQ(Next()->id(), 1U);
}

TEST_F(GrpcPipelineCallTest, TooManyOperationsInAMessageEndTheStreamByName) {
  Start();
  PipelineRequest request;
  for (int i = 0; i <= GrpcPipelineCall::kOperationsPerMessageMax; ++i) {
    AddGet(static_cast<uint64_t>(i), "a", &request);
  }
  ASSERT_TRUE(stream_->Write(request));
  EXPECT_FALSE(Next());
  const absl::Status status = FromGrpc(stream_->Finish());
  EXPECT_EQ(ReasonOf(status), kv::v1::REASON_INVALID_FIELD);
  EXPECT_THAT(std::string(status.message()), testing::HasSubstr("operations"));
}

// Else it would take in whatever a client sends without reading the answers.
TEST_F(GrpcPipelineCallTest, ReadsNoFurtherWithTooManyOpenOperations) {
  Mutex mutex;
  std::vector<Reply<kv::v1::PutResponse>> held;
  const auto count = [&] {
    MutexLock lock(&mutex);
    return held.size();
  };
  key_value_.put = [&](const auto&, const auto&, auto reply) {
    MutexLock lock(&mutex);
    held.push_back(std::move(reply));
  };
  Start();
  constexpr size_t kEach = 1000;
  PipelineRequest request;
  for (size_t i = 0; i < kEach; ++i) {
    AddPut(i, &request);
  }
  constexpr size_t kMessages = 12;
  for (size_t i = 0; i < kMessages; ++i) {
    ASSERT_TRUE(stream_->Write(request));
  }
  const size_t most = (GrpcPipelineCall::kOpenMax / kEach + 1) * kEach;
  while (count() < most) {
    std::this_thread::sleep_for(milliseconds(1));
  }
  std::this_thread::sleep_for(milliseconds(100));
  EXPECT_EQ(count(), most);
  size_t answered = 0;
  while (answered < kEach * kMessages) {
    std::vector<Reply<kv::v1::PutResponse>> replies;
    {
      MutexLock lock(&mutex);
      replies.swap(held);
    }
    for (auto& reply : replies) {
      reply(kv::v1::PutResponse());
    }
    for (size_t i = 0; i < replies.size(); ++i) {
      ASSERT_TRUE(Next());
    }
    answered += replies.size();
  }
  EXPECT_TRUE(End().ok());
}

TEST_F(GrpcPipelineCallTest, DrainAsksTheClientToEndAndAnswersAllItSent) {
  Start();
  auto drained = std::async(std::launch::async, [&] { server_->Drain(kPatience); });
  PipelineRequest request;
  AddPut(1, &request);
  while (!closing_) {
    ASSERT_TRUE(stream_->Write(request));
    ASSERT_TRUE(Next());
  }
  EXPECT_TRUE(End().ok());
  EXPECT_EQ(drained.wait_for(kPatience), std::future_status::ready);
}

TEST_F(GrpcPipelineCallTest, AClientThatLeavesLeavesNothingBehind) {
  std::promise<Reply<kv::v1::PutResponse>> held;
  key_value_.put = [&](const auto&, const auto&, auto reply) { held.set_value(std::move(reply)); };
  Start();
  PipelineRequest request;
  AddPut(1, &request);
  ASSERT_TRUE(stream_->Write(request));
  auto reply = held.get_future().get();
  context_.TryCancel();
  EXPECT_FALSE(stream_->Finish().ok());
  reply(kv::v1::PutResponse());
  server_.reset();  // waits for the stream
}

// A node is restarted while its clients have pipelines and do not listen.
TEST_F(GrpcPipelineCallTest, DrainIsBoundedForAClientThatDoesNotEnd) {
  Start();
  server_->Drain(milliseconds(200));
  EXPECT_FALSE(Next());
  EXPECT_FALSE(stream_->Finish().ok());
}

TEST_F(GrpcPipelineCallTest, UnreadAnswersAreDroppedWithTheirStream) {
  key_value_.get = [](const auto&, const auto&, auto reply) {
    kv::v1::GetResponse response;
    response.set_value(std::string(size_t{1} << 20, 'x'));
    reply(std::move(response));
  };
  TestServerOptions options;
  options.slow_reader_timeout = seconds(2);
  Start(options);
  PipelineRequest request;
  for (uint64_t i = 0; i < 20; ++i) {
    AddGet(i, "a", &request);
  }
  ASSERT_TRUE(stream_->Write(request));
  const auto end = std::chrono::steady_clock::now() + kPatience;
  while (server_->requests_inflight() == 0 && std::chrono::steady_clock::now() < end) {
    std::this_thread::sleep_for(milliseconds(1));
  }
  while (server_->requests_inflight() != 0 && std::chrono::steady_clock::now() < end) {
    std::this_thread::sleep_for(milliseconds(10));
  }
  EXPECT_EQ(server_->requests_inflight(), 0U);
  while (Next()) {
  }
  EXPECT_EQ(stream_->Finish().error_code(), grpc::StatusCode::RESOURCE_EXHAUSTED);
}

// One stream whose events the test brings, in an order in which several threads could.
class GrpcPipelineEventsTest : public testing::Test {
 protected:
  struct Event {
    GrpcTag* tag = nullptr;
    bool ok = false;

    void Bring() const { tag->Proceed(ok); }
  };

  GrpcPipelineEventsTest() {
    grpc::ServerBuilder builder;
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port_);
    builder.RegisterService(&service_);
    queue_ = builder.AddCompletionQueue();
    server_ = builder.BuildAndStart();
    pipelines_.Start(
        {.accept =
             [this](grpc::ServerContext* context, GrpcPipelines::Stream* stream, void* tag) {
               if (context_ == nullptr) {
                 context_ = context;
                 service_.RequestPipeline(context, stream, queue_.get(), queue_.get(), tag);
               } else {
                 second_.tag = static_cast<GrpcTag*>(tag);  // never comes
               }
             }},
        {.clock = &clock_,
         .work = &*work_,
         .entry = nullptr,
         .writes = &writes_,
         .corks = nullptr});
  }
  ~GrpcPipelineEventsTest() override {
    server_->Shutdown(std::chrono::system_clock::now());
    queue_->Shutdown();
    void* tag = nullptr;
    bool ok = false;
    while (queue_->Next(&tag, &ok)) {
    }
  }

  Event Next() {
    Event event;
    void* tag = nullptr;
    EXPECT_EQ(queue_->AsyncNext(&tag, &event.ok, std::chrono::system_clock::now() + kPatience),
              grpc::CompletionQueue::GOT_EVENT);
    event.tag = static_cast<GrpcTag*>(tag);
    return event;
  }

  KernelClock clock_;
  std::optional<GrpcWork> work_{std::in_place, nullptr};  // the test is its loop
  PendingWrites writes_;
  GrpcPipelines pipelines_;
  kv::v1::KeyValue::AsyncService service_;
  std::unique_ptr<grpc::ServerCompletionQueue> queue_;
  std::unique_ptr<grpc::Server> server_;
  int port_ = 0;
  grpc::ServerContext* context_ = nullptr;
  Event second_;
};

// Method: one thread has a message with too many operations, and before it goes on with that others
// see a write fail and the stream end. Oracle: GrpcWork aborts when the stream is still there.
TEST_F(GrpcPipelineEventsTest, AStreamThatEndsWhileItsLastMessageIsReadIsLetGo) {
  std::promise<void> heard;
  auto client = std::async(std::launch::async, [this, may_send = heard.get_future()] {
    const auto stub = kv::v1::KeyValue::NewStub(grpc::CreateChannel(
        fmt::format("127.0.0.1:{}", port_), grpc::InsecureChannelCredentials()));
    grpc::ClientContext context;
    const auto stream = stub->Pipeline(&context);
    PipelineRequest request;
    for (int i = 0; i <= GrpcPipelineCall::kOperationsPerMessageMax; ++i) {
      request.add_operations();
    }
    may_send.wait();
    stream->Write(request);
    PipelineResponse response;
    while (stream->Read(&response)) {
    }
    EXPECT_FALSE(stream->Finish().ok());
  });
  Next().Bring();  // the stream has come
  Next().Bring();  // the server's first message has left
  heard.set_value();
  const Event read = Next();
  EXPECT_TRUE(read.ok);
  context_->TryCancel();
  pipelines_.Drain();  // writes
  const Event written = Next();
  EXPECT_FALSE(written.ok);
  written.Bring();
  Next().Bring();  // the end was taken
  read.Bring();
  second_.Bring();
  work_.reset();
  client.get();
}

}  // namespace
}  // namespace quorate
