// A loop that several servers share, as kvd's, and what a server does there that gRPC does
// elsewhere; over real sockets on loopback. A program of its own: nothing else may make a server
// before.
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <google/protobuf/descriptor.pb.h>
#include <grpcpp/create_channel.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/impl/client_unary_call.h>
#include <gtest/gtest.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <filesystem>
#include <fstream>
#include <string>
#include <thread>
#include <vector>

#include "common/clock.h"
#include "kv/v1/admin.grpc.pb.h"
#include "kv/v1/key_value.grpc.pb.h"
#include "proto/error_detail.h"
#include "proto/grpc_status.h"
#include "server/front/fake_admin.h"
#include "server/front/fake_key_value.h"
#include "server/front/grpc/grpc_reflection.h"
#include "server/front/grpc/grpc_server.h"
#include "server/runtime/grpc_completion_loop.h"

namespace quorate {
namespace {

using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::Not;

// For what has no reason to take long, on a machine that does nothing else.
constexpr std::chrono::seconds kPatience(60);

class GrpcLoopTest : public testing::Test {
 protected:
  void Start(bool authenticates_first = true) {
    auto server = GrpcServer::Start(
        {.listen = "127.0.0.1:0", .loop = &loop_, .authenticates_first = authenticates_first},
        &entry_, &key_value_, &admin_);
    ASSERT_TRUE(server.ok()) << server.status();
    server_ = *std::move(server);
    channel_ = grpc::CreateChannel(fmt::format("127.0.0.1:{}", server_->port()),
                                   grpc::InsecureChannelCredentials());
  }

  GrpcCompletionLoop loop_{1, "shared"};
  KernelClock clock_;
  FakeKeyValue key_value_;
  FakeAdmin admin_;
  RequestEntry entry_{{}, &clock_};
  std::shared_ptr<grpc::Channel> channel_;
  std::unique_ptr<GrpcServer> server_;
};

// One question on a stream, and its answer.
GrpcReflection::Response AskReflection(const std::shared_ptr<grpc::Channel>& channel,
                                       const GrpcReflection::Request& question) {
  const auto stub = grpc::reflection::v1alpha::ServerReflection::NewStub(channel);
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + kPatience);
  const auto stream = stub->ServerReflectionInfo(&context);
  GrpcReflection::Response answer;
  EXPECT_TRUE(stream->Write(question));
  EXPECT_TRUE(stream->Read(&answer));
  EXPECT_TRUE(stream->WritesDone());
  EXPECT_TRUE(stream->Finish().ok());
  return answer;
}

// A call that changes the cluster may have done so before its answer was lost.
TEST_F(GrpcLoopTest, LostAnswersOfAdminCallsAreUnknownWhereSomethingChanges) {
  Start();
  const auto stub = kv::v1::Admin::NewStub(channel_);
  const auto outcome = [&stub](auto call, auto request, auto response) {
    grpc::ClientContext context;
    context.set_deadline(std::chrono::system_clock::now() + kPatience);
    return OutcomeOf(FromGrpc((*stub.*call)(&context, request, &response)));
  };
  using Stub = kv::v1::Admin::Stub;
  EXPECT_EQ(outcome(&Stub::MovePartition, kv::v1::MovePartitionRequest(),
                    kv::v1::MovePartitionResponse()),
            kv::v1::OUTCOME_UNKNOWN);
  EXPECT_EQ(outcome(&Stub::DrainNode, kv::v1::DrainNodeRequest(), kv::v1::DrainNodeResponse()),
            kv::v1::OUTCOME_UNKNOWN);
  EXPECT_EQ(outcome(&Stub::RecoverPartition, kv::v1::RecoverPartitionRequest(),
                    kv::v1::RecoverPartitionResponse()),
            kv::v1::OUTCOME_UNKNOWN);
  EXPECT_EQ(
      outcome(&Stub::ListReplicas, kv::v1::ListReplicasRequest(), kv::v1::ListReplicasResponse()),
      kv::v1::OUTCOME_NOT_DONE);
}

bool IsAnySocketCorked() {
  for (int descriptor = 0; descriptor < 256; ++descriptor) {
    int corked = 0;
    socklen_t size = sizeof(corked);
    if (getsockopt(descriptor, IPPROTO_TCP, TCP_CORK, &corked, &size) == 0 && corked != 0) {
      return true;
    }
  }
  return false;
}

TEST_F(GrpcLoopTest, ReadsThatArriveTogetherAreAnsweredTogether) {
  std::atomic<bool> was_corked{false};
  key_value_.get = [&](const auto&, const auto&, auto reply) {
    was_corked = was_corked || IsAnySocketCorked();
    std::this_thread::sleep_for(std::chrono::milliseconds(2));  // others gather meanwhile
    reply(kv::v1::GetResponse());
  };
  Start();
  const auto stub = kv::v1::KeyValue::NewStub(channel_);
  const auto get = [&stub] {
    grpc::ClientContext context;
    context.set_deadline(std::chrono::system_clock::now() + kPatience);
    kv::v1::GetResponse response;
    EXPECT_TRUE(stub->Get(&context, {}, &response).ok());
  };
  for (int round = 0; round < 200 && !was_corked; ++round) {
    std::vector<std::jthread> clients(8);
    std::ranges::generate(clients, [&] { return std::jthread(get); });
  }
  EXPECT_TRUE(was_corked);
  for (int round = 0; round < 10 && was_corked.exchange(false); ++round) {
    get();  // alone
  }
  EXPECT_FALSE(was_corked);
}

TEST_F(GrpcLoopTest, ReflectionListsTheServices) {
  Start();
  GrpcReflection::Request question;
  question.set_list_services("");
  std::vector<std::string> names;
  const auto answer = AskReflection(channel_, question);
  for (const auto& service : answer.list_services_response().service()) {
    names.push_back(service.name());
  }
  EXPECT_THAT(names, ElementsAre("kv.v1.KeyValue", "kv.v1.Admin", "grpc.health.v1.Health",
                                 "grpc.reflection.v1alpha.ServerReflection"));
}

TEST_F(GrpcLoopTest, ReflectionGivesAFileWithItsImports) {
  Start();
  GrpcReflection::Request question;
  question.set_file_containing_symbol("kv.v1.KeyValue.Put");
  std::vector<std::string> names;
  const auto answer = AskReflection(channel_, question);
  for (const std::string& bytes : answer.file_descriptor_response().file_descriptor_proto()) {
    google::protobuf::FileDescriptorProto file;
    ASSERT_TRUE(file.ParseFromString(bytes));
    names.push_back(file.name());
  }
  EXPECT_THAT(names, Contains("kv/v1/key_value.proto"));
  EXPECT_THAT(names, Contains("kv/v1/errors.proto"));
  question.set_file_by_filename("kv/v1/nothing.proto");
  EXPECT_EQ(AskReflection(channel_, question).error_response().error_code(),
            grpc::StatusCode::NOT_FOUND);
  question.set_all_extension_numbers_of_type("kv.v1.PutRequest");
  EXPECT_EQ(AskReflection(channel_, question).error_response().error_code(),
            grpc::StatusCode::UNIMPLEMENTED);
}

TEST_F(GrpcLoopTest, QuestionsToReflectionAreBounded) {
  Start();
  const auto stub = grpc::reflection::v1alpha::ServerReflection::NewStub(channel_);
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + kPatience);
  const auto stream = stub->ServerReflectionInfo(&context);
  GrpcReflection::Request question;
  question.set_file_containing_symbol(std::string(GrpcReflection::kRequestBytesMax, 'x'));
  stream->Write(question);
  GrpcReflection::Response answer;
  EXPECT_FALSE(stream->Read(&answer));
  EXPECT_EQ(stream->Finish().error_code(), grpc::StatusCode::RESOURCE_EXHAUSTED);
}

TEST_F(GrpcLoopTest, UnknownMethodsAreRefused) {
  Start();
  grpc::GenericStub stub(channel_);
  for (const char* method : {"/kv.v1.KeyValue/Guess", "/grpc.health.v1.Health/Watch"}) {
    grpc::CompletionQueue queue;
    grpc::ClientContext context;
    context.set_deadline(std::chrono::system_clock::now() + kPatience);
    const auto call = stub.PrepareUnaryCall(&context, method, grpc::ByteBuffer(), &queue);
    call->StartCall();
    grpc::ByteBuffer answer;
    grpc::Status status;
    call->Finish(&answer, &status, nullptr);
    void* tag = nullptr;
    bool ok = false;
    ASSERT_TRUE(queue.Next(&tag, &ok));
    EXPECT_EQ(status.error_code(), grpc::StatusCode::UNIMPLEMENTED) << method;
  }
}

// Each would take events away from the thread that serves requests.
TEST_F(GrpcLoopTest, NoThreadOfGrpcsOwnPolls) {
  Start();
  for (const auto& task : std::filesystem::directory_iterator("/proc/self/task")) {
    std::string name;
    std::getline(std::ifstream(task.path() / "comm"), name);
    EXPECT_THAT(name, Not(HasSubstr("grpcpp_sync")));
  }
}

// A server that goes leaves it to the others.
TEST_F(GrpcLoopTest, ServersShareALoop) {
  const auto is_listed = [](int port) {
    GrpcReflection::Request question;
    question.set_list_services("");
    return AskReflection(grpc::CreateChannel(fmt::format("127.0.0.1:{}", port),
                                             grpc::InsecureChannelCredentials()),
                         question)
        .has_list_services_response();
  };
  Start();
  const auto first = std::move(server_);
  Start();
  for (const int port : {first->port(), server_->port()}) {
    EXPECT_TRUE(is_listed(port));
  }
  server_.reset();
  EXPECT_TRUE(is_listed(first->port()));
}

TEST_F(GrpcLoopTest, RefusesAnUnauthenticatedCallerWithoutWaitingForTheRequest) {
  key_value_.authentication = MakeError(kv::v1::REASON_NO_NAME, kv::v1::OUTCOME_NOT_DONE, "who?");
  Start();
  for (const char* path : {"/kv.v1.KeyValue/Put", "/kv.v1.KeyValue/Scan", "/kv.v1.KeyValue/Watch",
                           "/kv.v1.KeyValue/Pipeline", "/kv.v1.Admin/Init"}) {
    grpc::ClientContext context;
    context.set_deadline(std::chrono::system_clock::now() + kPatience);
    using Factory =
        grpc::internal::ClientReaderWriterFactory<kv::v1::PutRequest, kv::v1::PutResponse>;
    const std::unique_ptr<grpc::ClientReaderWriter<kv::v1::PutRequest, kv::v1::PutResponse>> call(
        Factory::Create(channel_.get(), {path, grpc::internal::RpcMethod::BIDI_STREAMING},
                        &context));
    ASSERT_EQ(ReasonOf(FromGrpc(call->Finish())), kv::v1::REASON_NO_NAME) << path;
  }
  grpc::ClientContext context;
  kv::v1::PutRequest large;
  large.set_value(std::string(size_t{15} << 20, 'v'));
  kv::v1::PutResponse response;
  EXPECT_EQ(
      ReasonOf(FromGrpc(kv::v1::KeyValue::NewStub(channel_)->Put(&context, large, &response))),
      kv::v1::REASON_NO_NAME);
}

TEST_F(GrpcLoopTest, ServesSingleCallsAlikeWithAndWithoutAuthentication) {
  for (const bool authenticates_first : {true, false}) {
    Start(authenticates_first);
    const auto get = [this](const auto& request) {
      grpc::ClientContext context;
      context.set_deadline(std::chrono::system_clock::now() + kPatience);
      kv::v1::GetResponse response;
      const grpc::Status status = grpc::internal::BlockingUnaryCall(
          channel_.get(), {"/kv.v1.KeyValue/Get", grpc::internal::RpcMethod::NORMAL_RPC}, &context,
          request, &response);
      return std::pair(status.error_code(), response.value());
    };
    const grpc::Slice garbage(std::string("\xff"));
    EXPECT_EQ(get(grpc::ByteBuffer(&garbage, 1)).first, grpc::StatusCode::INTERNAL);
    kv::v1::GetRequest request;
    request.set_key("k");
    // More calls than there are accepts, so each must have been renewed.
    for (size_t i = 0; i <= GrpcServerOptions().accepts_per_method; ++i) {
      ASSERT_EQ(get(request).second, "value of k") << authenticates_first;
    }
  }
}

}  // namespace
}  // namespace quorate
