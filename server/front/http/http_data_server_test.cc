// The adapter before a service that does what a test says. Real clients and a real node:
// tests/integration/http_data_test.py.
#include "server/front/http/http_data_server.h"

#include <arpa/inet.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <httplib.h>
#include <netinet/in.h>
#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <thread>
#include <vector>

#include "common/clock.h"
#include "server/front/fake_key_value.h"
#include "server/front/http/http_exchange.h"

namespace quorate {
namespace {

using kv::v1::PutResponse;
using kv::v1::ScanResponse;
using testing::HasSubstr;

constexpr char kKeyPath[] = "/v1/keyspaces/orders/keys/k";
constexpr char kScanPath[] = "/v1/keyspaces/orders/keys";

// Requests that the service has taken and does not answer.
template <class Response>
class HeldReplies {
 public:
  void Add(const CallContext& context, Reply<Response> reply) {
    MutexLock lock(&mutex_);
    held_.emplace_back(context, std::move(reply));
    changed_.NotifyAll();
  }
  // The context of the last.
  CallContext AwaitCount(size_t count) {
    MutexLock lock(&mutex_);
    while (held_.size() < count) {
      changed_.Wait(&mutex_);
    }
    return held_.back().first;
  }
  void Drop() {
    MutexLock lock(&mutex_);
    held_.clear();
  }

 private:
  Mutex mutex_;
  CondVar changed_;
  std::vector<std::pair<CallContext, Reply<Response>>> held_;
};

class SkippingClock final : public Clock {
 public:
  [[nodiscard]] MonotonicTime Now() const override { return kernel_.Now() + skipped_.load(); }
  [[nodiscard]] WallMicros WallNow() const override { return kernel_.WallNow(); }
  void Skip(Duration time) { skipped_.store(skipped_.load() + time); }

 private:
  KernelClock kernel_;
  std::atomic<Duration> skipped_{Duration::zero()};
};

// Sent whole before the server starts, a request is there at once however busy the machine is.
class EarlyPut {
 public:
  EarlyPut(int port, size_t value_bytes) : descriptor_(socket(AF_INET, SOCK_STREAM, 0)) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_port = htons(static_cast<uint16_t>(port));
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    EXPECT_EQ(connect(descriptor_, reinterpret_cast<sockaddr*>(&address), sizeof(address)), 0);
    const std::string request =
        std::string("PUT ") + kKeyPath +
        "?timeout=10m HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\nContent-Length: " +
        std::to_string(value_bytes) + "\r\n\r\n" + std::string(value_bytes, 'v');
    EXPECT_EQ(send(descriptor_, request.data(), request.size(), MSG_NOSIGNAL), std::ssize(request));
  }
  ~EarlyPut() { close(descriptor_); }
  EarlyPut(const EarlyPut&) = delete;
  EarlyPut& operator=(const EarlyPut&) = delete;

  // All that comes until the connection is closed.
  [[nodiscard]] std::string Answer() const {
    std::string answer(4096, '\0');
    const ssize_t count = recv(descriptor_, answer.data(), answer.size(), MSG_WAITALL);
    answer.resize(count < 0 ? 0 : static_cast<size_t>(count));
    return answer;
  }

 private:
  const int descriptor_;
};

class HttpDataServerTest : public testing::Test {
 protected:
  void Listen(const AdmissionLimits& limits, const HttpConnectionLimits& connections) {
    admission_ = &entry_.emplace(RequestEntryOptions{.limits = limits}, &clock_).admission();
    server_ = *HttpDataServer::Listen("127.0.0.1:0", connections, &clock_);
  }
  void Serve() { server_->Start(&service_, nullptr, &*entry_); }
  void Start(const AdmissionLimits& limits = {}) {
    Listen(limits, {.threads = 4});
    Serve();
  }
  void HoldPuts() {
    service_.put = [this](const auto& context, const auto&, auto reply) {
      puts_.Add(context, std::move(reply));
    };
  }
  std::unique_ptr<httplib::Client> NewClient() {
    auto client = std::make_unique<httplib::Client>("127.0.0.1", server_->port());
    client->set_keep_alive(true);
    client->set_read_timeout(300);
    client->set_write_timeout(300);
    return client;
  }
  httplib::Result Put(const std::string& value) {
    return NewClient()->Put(kKeyPath, value, "text/plain");
  }

  SkippingClock clock_;
  FakeKeyValue service_;
  std::optional<RequestEntry> entry_;
  Admission* admission_ = nullptr;
  std::unique_ptr<HttpDataServer> server_;
  HeldReplies<PutResponse> puts_;
  HeldReplies<ScanResponse> pages_;
};

TEST_F(HttpDataServerTest, ABodyCountsAgainstWhatOthersHoldOfTheAdmission) {
  AdmissionLimits limits;
  limits.writes.bytes_max = 60'000;
  Listen(limits, {.threads = 4});
  AdmissionTicket by_grpc(admission_, RequestKind::kWrite);
  ASSERT_TRUE(by_grpc.Enter(25'000).ok());
  const EarlyPut refused(server_->port(), 40'000);
  Serve();
  EXPECT_THAT(refused.Answer(),
              testing::AllOf(testing::StartsWith("HTTP/1.1 429"),
                             HasSubstr("Quorate-Outcome: not-done"), HasSubstr("Retry-After: 1")));
  // Within half of the bound, beyond which a client that stalls is given little time.
  EXPECT_EQ(Put(std::string(4'000, 'v'))->status, 204);
  server_.reset();
  EXPECT_EQ(admission_->UsageOf(RequestKind::kWrite).bytes, 25'000U);
}

TEST_F(HttpDataServerTest, APageWhoseLinesPassTheBoundIsSentOnlyToAScanThatIsAlone) {
  service_.scan = [](const auto&, const auto&, auto reply) {
    ScanResponse page;
    page.add_entries()->set_value(std::string(2'000, '\x01'));  // six times that as JSON
    reply(std::move(page));
  };
  AdmissionLimits limits;
  limits.scans.bytes_max = 10'000;
  Listen(limits, {.threads = 8});
  Serve();
  {
    AdmissionTicket by_grpc(admission_, RequestKind::kScan);
    ASSERT_TRUE(by_grpc.Enter(2'000).ok());
    EXPECT_EQ(NewClient()->Get(kScanPath)->status, 429);
    EXPECT_EQ(admission_->UsageOf(RequestKind::kScan).bytes, 2'000U);
  }
  EXPECT_GT(NewClient()->Get(kScanPath)->body.size(), 12'000U);
}

TEST_F(HttpDataServerTest, APutWhoseTimePassedWhileItWaitedForAThreadIsNotDone) {
  std::atomic<int> asked{0};
  service_.put = [&](const auto& context, const auto&, auto reply) {
    if (++asked == 1) {
      puts_.Add(context, std::move(reply));
    }
  };
  Listen({}, {.threads = 1, .connections_max = 2});
  const EarlyPut stuck(server_->port(), 1);
  const EarlyPut waiting(server_->port(), 1);
  const EarlyPut one_too_many(server_->port(), 1);
  Serve();
  EXPECT_EQ(one_too_many.Answer(), "");  // so the one before it has arrived
  puts_.AwaitCount(1);
  clock_.Skip(std::chrono::hours(1));
  puts_.Drop();
  EXPECT_THAT(waiting.Answer(),
              testing::AllOf(testing::StartsWith("HTTP/1.1 503"), HasSubstr("DEADLINE")));
  EXPECT_EQ(asked.load(), 1);
}

TEST_F(HttpDataServerTest, AtTheEndAClientThatKeepsSendingIsNotRead) {
  int ends[2];
  ASSERT_EQ(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends), 0);
  HttpTimeouts patience{.behind_max = std::chrono::seconds(1), .bytes_per_second = 1};
  HttpConnection connection(ends[0], &clock_, [&] { return patience; });
  char byte = 'v';
  EXPECT_EQ(write(ends[1], &byte, 1), 1);
  EXPECT_EQ(connection.Read(&byte, 1), 1U);
  patience.behind_max = Duration::zero();
  EXPECT_EQ(write(ends[1], &byte, 1), 1);
  EXPECT_EQ(connection.Read(&byte, 1), 0U);
  close(ends[1]);
}

// A scan gives its place back between the two, and its client may begin the next after them.
TEST_F(HttpDataServerTest, AStreamedAnswerEndsWithTheFlushBehindItsExchange) {
  int ends[2];
  ASSERT_EQ(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends), 0);
  HttpConnection connection(ends[0], &clock_, [] { return HttpTimeouts{}; });
  std::string come;
  const auto is_ended = [&] {
    char bytes[4096];
    for (ssize_t count = 0; (count = read(ends[1], bytes, sizeof(bytes))) > 0;) {
      come.append(bytes, static_cast<size_t>(count));
    }
    return come.ends_with("\r\n0\r\n\r\n");
  };
  const auto head = ParseHttpHead("GET / HTTP/1.1\r\n\r\n");
  // With one of these sizes the end is what overfills the connection's buffer.
  for (size_t size = (size_t{16} << 10) - 256; size <= size_t{16} << 10; ++size) {
    come.clear();
    const auto piece = [&] { return HttpPiece{.bytes = std::string(size, 'v')}; };
    ASSERT_TRUE(ExchangeHttp(&connection, *head, [&](const HttpBodyReader&) {
      return HttpReply{.answer = HttpScanAnswer(), .next_piece = piece};
    }));
    ASSERT_FALSE(is_ended()) << size;
    ASSERT_TRUE(connection.Flush());
    ASSERT_TRUE(is_ended()) << size;
  }
  close(ends[1]);
}

TEST_F(HttpDataServerTest, ScansLeaveThreadsToOthers) {
  service_.scan = [this](const auto& context, const auto&, auto reply) {
    pages_.Add(context, std::move(reply));
  };
  Start();
  std::thread scanner([&] { EXPECT_EQ(NewClient()->Get(kScanPath)->status, 503); });
  pages_.AwaitCount(1);
  EXPECT_EQ(NewClient()->Get(kScanPath)->status, 429);
  EXPECT_EQ(NewClient()->Get(kKeyPath)->body, "value of k");
  pages_.Drop();
  scanner.join();
}

TEST_F(HttpDataServerTest, AScanThatFailsHalfWayDoesNotEndAsOneThatIsThrough) {
  service_.scan = [](const auto&, const auto& request, auto reply) {
    if (request.page_token() == "...") {
      reply(MakeError(kv::v1::REASON_NO_LEADER, kv::v1::OUTCOME_NOT_DONE, "none"));
      return;
    }
    ScanResponse page;
    if (request.page_token() != ".") {  // a page may be empty and not be the last
      page.add_entries()->set_key("k" + request.page_token());
    }
    page.set_next_page_token(request.page_token() + ".");
    reply(std::move(page));
  };
  Start();
  const std::string lines =
      "{\"key\":\"k\",\"version\":\"\"}\n{\"key\":\"k..\",\"version\":\"\"}\n";
  EXPECT_EQ(NewClient()->Get(std::string(kScanPath) + "?keys_only=true&limit=2")->body, lines);
  std::string body;
  EXPECT_FALSE(NewClient()->Get(std::string(kScanPath) + "?keys_only=true",
                                [&](const char* bytes, size_t size) {
                                  body.append(bytes, size);
                                  return true;
                                }));
  EXPECT_THAT(body, testing::StartsWith(lines + R"({"error":{"reason":"NO_LEADER")"));
}

TEST_F(HttpDataServerTest, WhoseClientIsGoneIsGivenUpAndLeavesItsThread) {
  HoldPuts();
  Start();
  for (size_t count = 1; count <= 5; ++count) {  // more than there are threads
    const auto client = NewClient();
    std::thread asker([&] { EXPECT_FALSE(client->Put(kKeyPath, "v", "text/plain")); });
    const CallContext context = puts_.AwaitCount(count);
    EXPECT_FALSE(context.given_up->load());
    client->stop();
    asker.join();
    const MonotonicTime until = clock_.Now() + std::chrono::seconds(60);
    while (!context.given_up->load() && clock_.Now() < until) {
      std::this_thread::yield();
    }
    ASSERT_TRUE(context.given_up->load());
  }
  EXPECT_EQ(admission_->requests(), 5U);  // the service still has them
  puts_.Drop();
  server_.reset();
  EXPECT_EQ(admission_->requests(), 0U);
}

TEST_F(HttpDataServerTest, AWriteThatIsOpenAtTheEndIsUnknown) {
  HoldPuts();
  Start();
  std::thread asker([&] {
    const auto answer = Put("v");
    EXPECT_EQ(answer->status, 504);
    EXPECT_EQ(answer->get_header_value("Quorate-Outcome"), "unknown");
    EXPECT_THAT(answer->body, HasSubstr("SHUTTING_DOWN"));
    EXPECT_EQ(answer->get_header_value("Connection"), "close");
  });
  puts_.AwaitCount(1);
  server_->Drain(Duration::zero());
  asker.join();
}

}  // namespace
}  // namespace quorate
