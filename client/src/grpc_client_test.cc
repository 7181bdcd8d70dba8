// The public Client with its threads, over gRPC to a node that does what the key says.
#include <grpcpp/grpcpp.h>

#include <atomic>
#include <coroutine>
#include <exception>
#include <functional>
#include <future>
#include <iterator>
#include <memory>
#include <optional>
#include <ranges>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "kv/v1/admin.grpc.pb.h"
#include "kv/v1/key_value.grpc.pb.h"
#include "proto/error_detail.h"
#include "proto/grpc_status.h"
#include "quorate/client.h"

namespace quorate::client {
namespace {

static_assert(std::ranges::input_range<ScannedEntries>);

class ObedientAdmin final : public kv::v1::Admin::Service {
 public:
  grpc::Status GetClusterState(grpc::ServerContext* /*context*/,
                               const kv::v1::GetClusterStateRequest* /*request*/,
                               kv::v1::GetClusterStateResponse* state) override {
    if (is_down) {
      return {grpc::StatusCode::UNAVAILABLE, "down"};
    }
    state->set_epoch(1);
    state->add_nodes()->set_node_id(1);
    state->mutable_nodes(0)->set_address("127.0.0.1:" + std::to_string(port));
    state->add_keyspaces()->set_name("orders");
    auto* partition = state->mutable_keyspaces(0)->add_partitions();
    partition->set_group_id(1);
    partition->add_replicas()->set_node_id(1);
    return grpc::Status::OK;
  }

  std::atomic<int> port{0};
  std::atomic<bool> is_down{false};
};

class ObedientData final : public kv::v1::KeyValue::Service {
 public:
  grpc::Status Get(grpc::ServerContext* /*context*/, const kv::v1::GetRequest* request,
                   kv::v1::GetResponse* response) override {
    Hold(request->key());
    if (request->key() == "absent") {
      return ToGrpc(MakeError(kv::v1::REASON_KEY_NOT_FOUND, kv::v1::OUTCOME_NOT_DONE, "absent"));
    }
    // A repeated attempt is given less.
    const uint32_t given = request->header().timeout_ms();
    for (uint32_t seen = timeout_ms_max;
         seen < given && !timeout_ms_max.compare_exchange_weak(seen, given);) {
    }
    response->set_value("of " + request->key());
    return grpc::Status::OK;
  }

  grpc::Status Put(grpc::ServerContext* /*context*/, const kv::v1::PutRequest* request,
                   kv::v1::PutResponse* /*response*/) override {
    Hold(request->key());
    ++puts;
    if (request->key() != "refused") {
      return grpc::Status::OK;
    }
    // The value is the reason's number.
    const auto reason = static_cast<kv::v1::Reason>(std::stoi(request->value()));
    const grpc::Status status = ToGrpc(MakeError(reason, kv::v1::OUTCOME_NOT_DONE, "no"));
    return {grpc::StatusCode::FAILED_PRECONDITION, "no", status.error_details()};
  }

  grpc::Status Increment(grpc::ServerContext* /*context*/, const kv::v1::IncrementRequest* request,
                         kv::v1::IncrementResponse* response) override {
    response->set_value(request->delta());
    return grpc::Status::OK;
  }

  // Four pages: a and b, none, c, none.
  grpc::Status Scan(grpc::ServerContext* /*context*/, const kv::v1::ScanRequest* request,
                    grpc::ServerWriter<kv::v1::ScanResponse>* writer) override {
    const size_t number = request->page_token().size();
    ++pages;
    if (number == 2 && breaks) {
      return ToGrpc(InvalidField("page_token", "is bad"));
    }
    kv::v1::ScanResponse page;
    for (const char key : std::string_view(number == 0 ? "ab" : number == 2 ? "c" : "")) {
      page.add_entries()->set_key(request->prefix() + key);
    }
    const bool stuck = number == 1 && request->prefix() == "stuck ";
    page.set_next_page_token(std::string(stuck ? number : (number + 1) % 4, 't'));
    writer->Write(page);
    return grpc::Status::OK;
  }

  // Lets requests for the key "held" go on.
  void Release() {
    if (!std::exchange(is_released_, true)) {
      release_.set_value();
    }
  }

  std::atomic<uint32_t> timeout_ms_max{0};
  std::atomic<int> puts{0};
  std::atomic<int> pages{0};
  std::atomic<bool> breaks{false};

 private:
  void Hold(const std::string& key) const {
    if (key == "held") {
      released_.wait();
    }
  }

  bool is_released_ = false;
  std::promise<void> release_;
  const std::shared_future<void> released_ = release_.get_future().share();
};

class NativeClientTest : public testing::Test {
 protected:
  NativeClientTest() {
    grpc::ServerBuilder builder;
    int port = 0;
    builder.AddListeningPort("127.0.0.1:0", grpc::InsecureServerCredentials(), &port);
    server_ = builder.RegisterService(&admin_).RegisterService(&data_).BuildAndStart();
    admin_.port = port;
    options_.endpoints = {"127.0.0.1:" + std::to_string(port)};
    options_.default_timeout = std::chrono::seconds(60);
    client_ = Client::Connect(options_).value();
  }
  ~NativeClientTest() override {
    data_.Release();
    client_.reset();
    server_->Shutdown(std::chrono::system_clock::now());
  }

  Keyspace Orders() { return client_->keyspace(std::string_view("orders")); }

  // Runs `work` as the handler of an answer, which does not come before the call has returned.
  void InAHandler(const std::function<void()>& work) {
    std::promise<void> ran;
    Orders().GetAsync("held", {}, [&](const GetResult&) {
      work();
      ran.set_value();
    });
    data_.Release();
    ran.get_future().wait();
  }

  // "!" for an error.
  static std::string KeysOf(ScannedEntries& scan) {
    std::string keys;
    for (const auto& entry : scan) {
      keys += entry.ok() ? entry->key : "!";
    }
    return keys;
  }

  ObedientAdmin admin_;
  ObedientData data_;
  std::unique_ptr<grpc::Server> server_;
  ClientOptions options_;
  std::unique_ptr<Client> client_;
};

TEST_F(NativeClientTest, ResultsAreConditionsAndGiveTheirValues) {
  const GetResult there = Orders().Get(std::string_view("key and more", 3));
  EXPECT_TRUE(there && !there.absent());
  EXPECT_EQ(*there + ", " + there.value_or("none"), "of key, of key");
  const GetResult gone = Orders().Get("absent");
  EXPECT_TRUE(!gone && gone.absent());
  EXPECT_EQ(gone.value_or("none"), "none");
  EXPECT_FALSE(Orders().Get("").absent());
  EXPECT_THROW(EXPECT_EQ(Orders().Get("").value_or("none"), ""), ReadError);
  BatchOperationResult in_batch;
  static_cast<Result&>(in_batch) = Orders().Get("");
  EXPECT_THROW(EXPECT_EQ(in_batch.value_or("none"), ""), ReadError);
  EXPECT_EQ(Orders().Increment("n").value_or(-1), 1);
  EXPECT_EQ(Orders().Increment("").value_or(-1), -1);
}

TEST_F(NativeClientTest, TheClientsTimeoutHoldsWhereACallNamesNone) {
  EXPECT_TRUE(Orders().Get("k", {.read = ReadMode::kLinearizable}));
  EXPECT_GT(data_.timeout_ms_max, 5000U);
  EXPECT_EQ(Orders().Get("held", {.timeout = std::chrono::milliseconds(1)}).status.code(),
            absl::StatusCode::kDeadlineExceeded);
  options_.default_timeout = {};
  EXPECT_EQ(Client::Connect(options_).status().code(), absl::StatusCode::kInvalidArgument);
}

static_assert(std::is_same_v<KeyspaceHandle, Keyspace>, "the manual of 0.4.0 shows this name");

TEST_F(NativeClientTest, AnEndpointMayBeAWholeListAsPeopleTypeIt) {
  options_.endpoints = {"http://" + options_.endpoints[0] + ", " + options_.endpoints[0]};
  EXPECT_TRUE(Client::Connect(options_).value()->keyspace("orders").Get("k"));
}

TEST_F(NativeClientTest, ExactReasonsComeThroughAlsoThoseOfLaterNodes) {
  for (const ExactReason exact : {ExactReason::kNeedsRaft, static_cast<ExactReason>(1000)}) {
    const WriteResult put = Orders().Put("refused", std::to_string(static_cast<int>(exact)));
    EXPECT_EQ(put.exact_reason(), exact);
    EXPECT_EQ(put.reason, Reason::kRefused);
    // A slow machine may have had to send it twice.
    EXPECT_TRUE(put.outcome == Outcome::kNotDone || put.attempts > 1) << put;
  }
}

TEST_F(NativeClientTest, AScanGivesAllPagesAndAsksForEachWhenItIsNeeded) {
  ScannedEntries scan = Orders().ScanAll({.prefix = "-"});
  EXPECT_EQ(data_.pages, 0);
  EXPECT_EQ((*scan.begin()).value().key, "-a");
  EXPECT_EQ(KeysOf(scan), "-b-c");
  EXPECT_TRUE(scan.result());
  EXPECT_EQ(KeysOf(scan), "");
  ScannedEntries rest = Orders().ScanAll({}, {.page_token = "tt"});
  EXPECT_EQ(KeysOf(rest), "c");
}

TEST_F(NativeClientTest, AScanKeepsWhatWasFetchedAndNotLookedAt) {
  ScannedEntries scan = Orders().ScanAll();
  EXPECT_TRUE(scan.begin() != scan.end());
  std::string keys;
  for (int loop = 0; loop < 3; ++loop) {
    // As std::views::take(1) does it.
    for (auto entry = std::counted_iterator(scan.begin(), 1);
         entry.count() > 0 && entry.base() != scan.end(); ++entry) {
      keys += (*entry).value().key;
    }
  }
  EXPECT_EQ(keys, "abc");
}

TEST_F(NativeClientTest, AScanThatFailsEndsWithItsErrorAndCanGoOn) {
  data_.breaks = true;
  ScannedEntries scan = Orders().ScanAll();
  EXPECT_EQ(KeysOf(scan), "ab!");
  EXPECT_EQ(scan.result().reason, Reason::kInvalidArgument);
  data_.breaks = false;
  EXPECT_EQ(KeysOf(scan), "c");
  ScannedEntries stuck = Orders().ScanAll({.prefix = "stuck "});
  EXPECT_EQ(KeysOf(stuck), "stuck astuck b!");
}

TEST_F(NativeClientTest, AFutureIsReadyWhenItsCallHasEnded) {
  const CallFuture<GetResult> held = Orders().GetFuture("held");
  EXPECT_EQ(Orders().IncrementFuture("n", 4).get().value, 4);
  EXPECT_EQ(Orders().ScanFuture({}).get().entries.size(), 2U);
  EXPECT_FALSE(held.ready() || held.wait_for(std::chrono::milliseconds(1)));
  data_.Release();
  EXPECT_TRUE(held.wait_for(std::chrono::nanoseconds::max()));
  EXPECT_EQ(held.get().value + held.get().value, "of heldof held");
}

TEST_F(NativeClientTest, AFutureEndsWithItsClient) {
  const CallFuture<GetResult> held = Orders().GetFuture("held");
  client_.reset();
  EXPECT_TRUE(held.ready());
  EXPECT_EQ(held.get().reason, Reason::kCancelled);
}

TEST_F(NativeClientTest, AHandlerThatAsksAFutureDoesNotHoldUpTheEndOfItsClient) {
  admin_.is_down = true;  // so that both calls are ended by the thread that destroys the client
  std::optional<CallFuture<GetResult>> later;
  Orders().GetAsync("a", {}, [&](const GetResult&) {
    (void)later->wait_for(std::chrono::hours(1));
    EXPECT_FALSE(later->get());
  });
  later = Orders().GetFuture("b");
  client_.reset();
  EXPECT_EQ(later->get().reason, Reason::kCancelled);
}

struct Detached {
  struct Promise {
    Detached get_return_object() { return {}; }
    std::suspend_never initial_suspend() { return {}; }
    std::suspend_never final_suspend() noexcept { return {}; }
    void return_void() {}
    void unhandled_exception() { std::terminate(); }
  };
  typedef Promise promise_type;  // the language's name, which our rule for aliases does not allow
};

Detached ReadTwice(Keyspace keyspace, std::promise<std::string> end) {
  const GetResult refused_at_once = co_await keyspace.GetFuture("");
  const GetResult first = co_await keyspace.GetFuture("held");
  const GetResult second = co_await keyspace.GetFuture(first.value);
  end.set_value((refused_at_once ? *refused_at_once : "-") + second.value);
}

TEST_F(NativeClientTest, ACoroutineAwaitsFutures) {
  std::promise<std::string> end;
  std::future<std::string> value = end.get_future();
  ReadTwice(Orders(), std::move(end));
  data_.Release();
  EXPECT_EQ(value.get(), "-of of held");
}

TEST_F(NativeClientTest, ABlockingCallInAHandlerIsNotDone) {
  InAHandler([&] {
    const WriteResult put = Orders().Put("k", "v");
    EXPECT_EQ(put.outcome, Outcome::kNotDone);
    EXPECT_EQ(put.reason, Reason::kRefused);
    EXPECT_EQ(Orders().Batch(BatchOperations().Get("k")).operations.at(0).reason, Reason::kRefused);
    EXPECT_EQ(client_->GetClusterState().reason, Reason::kRefused);
    EXPECT_FALSE(client_->OpenKeyspace("orders").ok());
    ScannedEntries scan = Orders().ScanAll();
    EXPECT_EQ(KeysOf(scan), "!");
  });
  EXPECT_TRUE(Orders().Get("k"));
  EXPECT_EQ(data_.puts, 0);
}

TEST_F(NativeClientTest, AHandlerThatAsksAFutureTooEarlyDoesNotCallItsWriteNotDone) {
  std::optional<CallFuture<WriteResult>> put;
  InAHandler([&] {
    put = Orders().PutFuture("k", "v");
    EXPECT_FALSE(put->wait_for(std::chrono::hours(1)));
    EXPECT_EQ(put->get().outcome, Outcome::kUnknown);
    EXPECT_NE(PrintedText(put->get()).find("must not be repeated"), std::string::npos);
  });
  EXPECT_TRUE(put->get());
}

TEST_F(NativeClientTest, AHandlerMayWaitForAnotherClient) {
  const std::unique_ptr<Client> other = Client::Connect(options_).value();
  InAHandler([&] { EXPECT_TRUE(other->keyspace("orders").Get("k")); });
}

}  // namespace
}  // namespace quorate::client
