#include "server/front/resp/subscriber.h"

#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "proto/error_detail.h"
#include "server/front/fake_watches.h"
#include "server/front/resp/message_hub.h"
#include "server/front/resp/test_session.h"

namespace quorate::resp {
namespace {

using testing::EndsWith;
using testing::HasSubstr;
using testing::StartsWith;

// The test plays the keyspace's watch.
class SubscriberTest : public testing::Test {
 protected:
  ~SubscriberTest() override {
    sessions_.clear();
    base_.time.RunDue();
    EXPECT_EQ(watches_.streams(), 0u);
    EXPECT_EQ(port_.metrics().message_bytes.value(), 0);
    EXPECT_EQ(port_.metrics().subscription_bytes.value(), 0);
  }

  PortOptions Options() {
    PortOptions options = base_.port.options();
    options.node.messages = &watches_;
    return options;
  }
  Session& At(int client) {
    if (sessions_[client] == nullptr) {
      sessions_[client] = std::make_unique<Session>(&port_, &base_.loop, Credentials{}, [] {});
    }
    return *sessions_[client];
  }
  // Returns the lines of the output, without the lengths of strings.
  std::string Ask(int client, std::string_view bytes = "") {
    Session& session = At(client);
    session.Receive(bytes);
    std::string output;
    while (!session.output().empty() || base_.time.RunOne()) {
      output += session.output();
      session.Sent(session.output().size());
    }
    std::string words;
    for (size_t at = 0, end = 0; at < output.size(); at = end + 2) {
      end = std::min(output.find('\r', at), output.size());
      words += output[at] == '$' ? "" : (words.empty() ? "" : " ") + output.substr(at, end - at);
    }
    return words;
  }
  void Respond(FakeWatches::Message response) {
    ASSERT_GT(watches_.asked(), answered_++);
    watches_.Answer(std::move(response));
    base_.time.RunDue();
  }
  // The same as Ask, for the commands that open the watch.
  std::string Begin(int client, std::string_view bytes) {
    At(client).Receive(bytes);
    kv::v1::WatchResponse ready;
    ready.add_events()->set_kind(kv::v1::WATCH_EVENT_KIND_READY);
    Respond(ready);
    return Ask(client);
  }
  void Publish(const std::string& key, const std::vector<std::string>& payloads) {
    kv::v1::WatchResponse response;
    for (const std::string& payload : payloads) {
      kv::v1::WatchEvent* const event = response.add_events();
      event->set_key(key);
      event->set_value(payload);
    }
    Respond(response);
  }
  void RequireNames() {
    internal::v1::ClusterState state = base_.view->state();
    state.set_epoch(state.epoch() + 1);
    kv::v1::Access access;
    access.set_names_required(true);
    state.set_access(access.SerializeAsString());
    base_.view = std::make_shared<ClusterView>(std::move(state), NodeId(1));
  }

  const std::string large_ = std::string(100'000, 'x');
  TestSession base_;
  FakeWatches watches_;
  size_t answered_ = 0;
  Port port_{Options()};
  std::map<int, std::unique_ptr<Session>> sessions_;
};

TEST_F(SubscriberTest, ConfirmsOnlyOnceTheSharedWatchIsReady) {
  EXPECT_EQ(Ask(1, "subscribe a b\nping\n"), "");
  EXPECT_EQ(Begin(2, "psubscribe ?\nssubscribe a\n"), "*3 psubscribe ? :1 *3 ssubscribe a :1");
  EXPECT_EQ(Ask(1), "*3 subscribe a :1 *3 subscribe b :2 *2 pong ");
  EXPECT_EQ(watches_.streams(), 1u);
  Publish("ca", {"1"});
  Publish("sa", {"2"});
  Publish("cother", {"3"});
  EXPECT_EQ(Ask(1), "*3 message a 1");
  EXPECT_EQ(Ask(2), "*4 pmessage ? a 1 *3 smessage a 2");
  EXPECT_EQ(Ask(3, "publish a x\nmulti\nspublish a x\npubsub numpat\nexec\n"),
            ":2 +OK +QUEUED +QUEUED *2 :1 :1");
  EXPECT_EQ(Ask(3, "pubsub channels [b]\npubsub shardchannels\npubsub numsub a z\n"),
            "*1 b *1 a *4 a :1 z :0");
}

TEST_F(SubscriberTest, PublishWaitsBrieflyForAnEarlierSubscribe) {
  At(1).Receive("subscribe a\n");
  At(2).Receive("publish a x\n");
  EXPECT_EQ(Begin(1, ""), "*3 subscribe a :1");
  EXPECT_EQ(Ask(2), ":1");
  EXPECT_EQ(Ask(1, "reset\nsubscribe a\n"), "+RESET");  // this watch never gets ready
  EXPECT_EQ(Ask(2, "publish a x\n"), ":0");
}

TEST_F(SubscriberTest, NoReplyOvertakesAMessage) {
  Begin(1, "subscribe a\n");
  EXPECT_THAT(Ask(1, "get k\n"), StartsWith("-ERR Can't execute 'get'"));
  Publish("ca", {large_, "1"});
  At(1).Receive("unsubscribe\nincr n\nping\n");
  Publish("ca", {"late"});
  EXPECT_THAT(Ask(1), EndsWith("x *3 message a 1 *3 unsubscribe a :0 :1 +PONG"));
  Ask(2, "subscribe b\n");  // keeps the watch open
  for (const std::string last : {"reset", "quit"}) {
    Ask(1, "subscribe a\n");
    Publish("ca", {large_, "2"});
    At(1).Receive(last + "\n");
    Publish("ca", {"late"});
    EXPECT_THAT(Ask(1), EndsWith(last == "quit" ? "a 2 +OK" : "a 2 +RESET"));
  }
  EXPECT_TRUE(At(1).finished());
}

TEST_F(SubscriberTest, InResp3RepliesGoBetweenMessages) {
  EXPECT_THAT(Begin(1, "hello 3\nsubscribe a\nping\n"), EndsWith(">3 subscribe a :1 +PONG"));
  Publish("ca", {large_, large_});
  At(1).Receive("incr n\n");
  base_.time.RunDue();
  EXPECT_TRUE(Ask(1) == fmt::format(">3 message a {0} :1 >3 message a {0}", large_));
  EXPECT_THAT(Ask(1, "multi\nsubscribe b\nexec\n"), HasSubstr("transaction -EXECABORT"));
  Ask(1, "auth raft x\n");
  EXPECT_TRUE(At(1).finished());
}

TEST_F(SubscriberTest, ABrokenWatchClosesSubscribersAfterTheirLastMessage) {
  Begin(1, "subscribe a\n");
  Ask(2, "subscribe a\nunsubscribe\n");
  Publish("ca", {large_, "last"});
  Respond(absl::UnavailableError("cut off"));
  EXPECT_THAT(Ask(1), EndsWith("a last"));
  EXPECT_TRUE(At(1).finished());
  EXPECT_EQ(Ask(2, "ping\nsubscribe a\n"), "+PONG");
  Respond(absl::UnavailableError("cut off"));
  EXPECT_EQ(Ask(2), "-TRYAGAIN not done: cut off");
  EXPECT_TRUE(At(2).finished());
}

TEST_F(SubscriberTest, OnlyALongStallClosesSubscribers) {
  Begin(1, "subscribe a\n");
  kv::v1::WatchResponse stalled;
  stalled.add_stalled_partitions(0);
  for (const bool stalls : {true, true, false, true, true, true}) {
    EXPECT_FALSE(At(1).closing());
    base_.time.RunFor(std::chrono::seconds(4));
    Respond(stalls ? stalled : kv::v1::WatchResponse());
  }
  EXPECT_TRUE(At(1).finished());
}

TEST_F(SubscriberTest, SlowSubscribersShareMessagesUntilTheyAreClosed) {
  Begin(0, "subscribe a\n");
  for (int client = 1; client < 50; ++client) {
    Ask(client, "subscribe a\n");
  }
  for (int i = 0; i < 7; ++i) {
    EXPECT_FALSE(At(1).closing());
    Publish("ca", {large_});
    EXPECT_TRUE(Ask(0) == "*3 message a " + large_);
  }
  EXPECT_EQ(port_.metrics().message_bytes.value(), 0);
  EXPECT_LT(Ask(1).size(), large_.size());
  EXPECT_TRUE(At(1).finished());
}

TEST_F(SubscriberTest, AllQueuesTogetherAreBounded) {
  Begin(0, "subscribe a\n");
  Publish("ca", {"1", "2"});
  for (int client = 1; client < 20; ++client) {
    Ask(client, fmt::format("subscribe {}\n", client));
    Publish(fmt::format("c{}", client), {large_, large_, large_});
    EXPECT_LT(port_.metrics().message_bytes.value(), 2'300'000);
  }
  EXPECT_TRUE(At(1).closing());
  EXPECT_FALSE(At(0).closing());
}

TEST_F(SubscriberTest, ACostlyPatternClosesOnlyItsOwnSubscriber) {
  Begin(1, "psubscribe *" + std::string(500, 'a') + "b\n");
  Ask(2, "psubscribe a*\n");
  const std::string channel(4000, 'a');
  std::vector<std::string> payloads;
  std::string expected;
  for (int i = 0; i < 100; ++i) {  // several slices
    payloads.push_back(std::to_string(i));
    expected += fmt::format(" *4 pmessage a* {} {}", channel, i);
  }
  Publish("c" + channel, payloads);
  EXPECT_TRUE(At(1).finished());
  EXPECT_TRUE(" " + Ask(2) == expected);
}

TEST_F(SubscriberTest, SubscriptionsAreBounded) {
  const std::string name(redis::kChannelBytesMax + 1, 'a');
  EXPECT_THAT(Begin(0, "subscribe a " + name + "\n"), StartsWith("-ERR a channel or pattern"));
  EXPECT_THAT(Ask(0, "publish " + name + " x\n"), StartsWith("-ERR a channel or pattern"));
  int next = 0;
  const auto many = [&](int client, std::string command) {
    for (size_t i = 0; i < kPatternsMax / 4; ++i) {
      command += fmt::format(" {}", ++next);
    }
    return Ask(client, command + "\n").substr(0, 4);
  };
  for (int client = 0; client < 5; ++client) {
    EXPECT_EQ(many(client, "psubscribe"), client < 4 ? "*3 p" : "-ERR");
  }
  EXPECT_EQ(many(0, "subscribe"), "-OOM");
  for (int client = 4; client < 8; ++client) {
    EXPECT_EQ(many(client, "subscribe"), client < 7 ? "*3 s" : "-OOM");
  }
}

TEST_F(SubscriberTest, ALostGrantClosesBusyAndIdleSubscribers) {
  Begin(1, "subscribe a\n");
  Ask(2, "subscribe b\n");
  RequireNames();
  Publish("ca", {"secret"});
  EXPECT_TRUE(At(1).finished() && At(2).finished());
  EXPECT_EQ(Ask(1), "");
}

TEST_F(SubscriberTest, AnUnusedWatchEnds) {
  Begin(1, "subscribe a\nunsubscribe a\n");
  Publish("", {});
  EXPECT_EQ(watches_.streams(), 1u);
  base_.time.RunFor(std::chrono::minutes(1));
  Publish("", {});
  EXPECT_EQ(watches_.streams(), 0u);
  EXPECT_EQ(Begin(1, "subscribe a\n"), "*3 subscribe a :1");
}

TEST_F(SubscriberTest, StopDoesNotWaitForTheWatch) {
  Ask(1, "subscribe a\n");
  At(1).Stop();
  EXPECT_TRUE(At(1).finished());
  sessions_.clear();
  Publish("ca", {"late"});
}

TEST_F(SubscriberTest, OnlySentinelClientsNeedNoRedisKeyspace) {
  EXPECT_THAT(Ask(1, "auth raft x\nsubscribe a\n"), HasSubstr("--routing redis"));
  EXPECT_EQ(Ask(1, "subscribe +switch-master\n"), "*3 subscribe +switch-master :1");
  EXPECT_FALSE(At(1).closing());
  EXPECT_EQ(Ask(2, "auth missing x\nsubscribe a\n"), "+OK");
  Respond(MakeError(kv::v1::REASON_KEYSPACE_NOT_FOUND, kv::v1::OUTCOME_NOT_DONE, ""));
  EXPECT_THAT(Ask(2), StartsWith("-ERR no keyspace is named missing"));
}

}  // namespace
}  // namespace quorate::resp
