// Watches on the HTTP port for data, with a service that does what a test says. Real nodes:
// tests/integration/watch_http_test.py.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <httplib.h>

#include <future>

#include "common/clock.h"
#include "proto/error_detail.h"
#include "server/front/fake_key_value.h"
#include "server/front/fake_watches.h"
#include "server/front/http/http_data_server.h"

namespace quorate {
namespace {

class HttpWatchCallTest : public testing::Test {
 protected:
  struct Streamed {
    int status = 0;
    std::string type;
    std::string body;
    bool whole = false;
  };

  HttpWatchCallTest() : server_(*HttpDataServer::Listen("127.0.0.1:0", {.threads = 4}, &clock_)) {
    server_->Start(&service_, &watches_, &entry_);
  }

  // The client leaves when `leaves_at` has come.
  std::future<Streamed> Get(const std::string& behind_name,
                            const std::string& leaves_at = "never") {
    return std::async(std::launch::async, [port = server_->port(), behind_name, leaves_at] {
      httplib::Client client("127.0.0.1", port);
      client.set_read_timeout(300);
      Streamed streamed;
      const auto take_head = [&](const httplib::Response& head) {
        streamed.status = head.status;
        streamed.type = head.get_header_value("Content-Type");
        return true;
      };
      const auto take_body = [&](const char* bytes, size_t size) {
        streamed.body.append(bytes, size);
        return streamed.body.find(leaves_at) == std::string::npos;
      };
      const std::string path = "/v1/keyspaces/orders/" + behind_name;
      streamed.whole = static_cast<bool>(client.Get(path, take_head, take_body));
      return streamed;
    });
  }

  KernelClock clock_;
  FakeKeyValue service_;
  FakeWatches watches_;
  RequestEntry entry_{{}, &clock_};
  std::unique_ptr<HttpDataServer> server_;
};

absl::Status ChangesAreGone() {
  return MakeError(kv::v1::REASON_CHANGES_GONE, kv::v1::OUTCOME_NOT_DONE, "gone");
}

TEST_F(HttpWatchCallTest, AnErrorBeforeTheFirstMessageIsTheStatus) {
  auto streamed = Get("watch?resume=54&fail_on_gap");
  watches_.Answer(ChangesAreGone());
  EXPECT_EQ(streamed.get().status, 410);
  EXPECT_EQ(watches_.last_request().resume_token(), "T");
}

TEST_F(HttpWatchCallTest, ALaterErrorIsTheLastEvent) {
  auto future = Get("watch");
  // A message of several pieces.
  const std::string value(size_t{100} << 10, 'v');
  kv::v1::WatchResponse two = FakeWatches::MessageOf("1", value);
  two.MergeFrom(FakeWatches::MessageOf("1", value));
  watches_.Answer(two);
  watches_.Answer(FakeWatches::MessageOf("2", value));
  watches_.Answer(ChangesAreGone());
  const Streamed streamed = future.get();
  EXPECT_EQ(streamed.status, 200);
  EXPECT_EQ(streamed.type, "text/event-stream");
  EXPECT_FALSE(streamed.whole);
  const std::string put = "event: put\ndata: {\"key\":\"k\",\"value\":\"" + value +
                          "\",\"version\":\"\",\"partition\":0}\n";
  EXPECT_TRUE(streamed.body ==
              put + "\n" + put + "id: 31\n\n" + put + "id: 32\n\nevent: error\ndata: " +
                  R"({"error":{"reason":"CHANGES_GONE","outcome":"not-done","message":"gone"}})" +
                  "\n\n");
}

TEST_F(HttpWatchCallTest, ATokenThatCouldNotComeBackIsRefusedAtOnce) {
  auto future = Get("watch");
  watches_.Answer(FakeWatches::MessageOf(std::string(size_t{4096} * 12, 't')));
  const Streamed streamed = future.get();
  EXPECT_EQ(streamed.status, 400);
  EXPECT_THAT(streamed.body, testing::HasSubstr("too many partitions"));
}

TEST_F(HttpWatchCallTest, AClientThatLeavesIsNoticedWhileNothingIsWritten) {
  auto streamed = Get("watch", "id: 31");
  watches_.Answer(FakeWatches::MessageOf("1"));
  EXPECT_EQ(streamed.get().status, 200);
  watches_.AwaitStreams(0);
}

TEST_F(HttpWatchCallTest, WatchesLeaveThreadsToOthersAndAStopEndsThem) {
  std::future<Streamed> open[] = {Get("watch"), Get("watch")};
  Reply<kv::v1::WatchResponse> first[] = {watches_.TakeQuestion(), watches_.TakeQuestion()};
  for (auto& reply : first) {
    reply(FakeWatches::MessageOf("1"));
  }
  EXPECT_EQ(Get("watch").get().status, 429);
  EXPECT_EQ(Get("keys/k").get().body, "value of k");
  server_->EndWatches();
  EXPECT_EQ(watches_.streams(), 0U);
  for (auto& streamed : open) {
    EXPECT_THAT(streamed.get().body,
                testing::HasSubstr("event: error\ndata: {\"error\":{\"reason\":\"SHUTTING_DOWN\""));
  }
}

TEST_F(HttpWatchCallTest, AnEndedWatchGivesItsThreadBack) {
  for (int i = 0; i < 6; ++i) {
    auto streamed = Get("watch");
    watches_.Answer(ChangesAreGone());
    EXPECT_EQ(streamed.get().status, 410);
    watches_.AwaitStreams(0);
  }
}

}  // namespace
}  // namespace quorate
