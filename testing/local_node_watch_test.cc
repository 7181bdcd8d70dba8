// Watches, from the public client over gRPC to the server and back.
#include <gtest/gtest.h>

#include <atomic>
#include <chrono>
#include <future>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "quorate/testing/local_node.h"

namespace quorate::testing {
namespace {

using client::Reason;
using client::Subscription;
using client::Watch;
using client::WatchEvent;
using client::WatchUpdate;
using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::minutes;

class LocalNodeWatchTest : public ::testing::Test {
 protected:
  void SetUp() override {
    auto node = LocalNode::Start();
    ASSERT_TRUE(node.ok()) << node.status();
    node_ = *std::move(node);
    client_ =
        client::Client::Connect({.endpoints = {node_->endpoint()}, .default_timeout = minutes(1)})
            .value();
  }

  client::Keyspace Create(const client::Policy& policy = {.partitions = 1}) {
    const auto created = node_->CreateKeyspace("config", policy);
    EXPECT_TRUE(created.ok()) << created.status();
    return client_->keyspace("config");
  }
  // So many events, in words.
  static std::string Read(Watch& watch, int count) {
    std::string text;
    for (const auto& event : watch) {
      if (!event.ok()) {
        return text + client::PrintedText(watch.result());
      }
      text += client::PrintedText(event->kind) + "(" + event->key + event->value + ")";
      if (--count == 0) {
        break;
      }
    }
    return text;
  }

  std::unique_ptr<LocalNode> node_;
  std::unique_ptr<client::Client> client_;
};

TEST_F(LocalNodeWatchTest, TellsThePresentStateAndThenEachChangeUntilTheKeyspaceIsDropped) {
  const client::Keyspace config = Create();
  ASSERT_TRUE(config.Put("a/1", "=x").ok());
  Watch watch = config.Watch({.prefix = "a/"});
  EXPECT_EQ(Read(watch, 2), "present(a/1=x)ready()");
  ASSERT_TRUE(config.Put("b/1", "=other").ok());
  ASSERT_TRUE(config.Delete("a/1").ok());
  const client::WriteResult put = config.Put("a/2", "=y", {.ttl = milliseconds(100)});
  EXPECT_EQ(Read(watch, 1), "delete(a/1)");
  EXPECT_EQ((*watch.begin())->version, put.version);
  EXPECT_EQ(Read(watch, 1), "expire(a/2)");
  ASSERT_TRUE(client_->DropKeyspace("config").ok());
  Read(watch, 1);
  EXPECT_EQ(watch.result().reason, Reason::kKeyspaceNotFound) << watch.result();
}

TEST_F(LocalNodeWatchTest, GoesOnOverARestartAndFromATokenWhereChangesAreKept) {
  const client::Keyspace config = Create({.partitions = 1, .changes = hours(1)});
  EXPECT_EQ(client_->GetClusterState().state.keyspaces.at(0).policy.changes, hours(1));
  Watch watch = config.Watch({}, {.from_now = true, .fail_on_gap = true});
  EXPECT_EQ(Read(watch, 1), "ready()");
  const std::string token = watch.resume_token();
  ASSERT_TRUE(config.Put("a", "1").ok());
  ASSERT_TRUE(node_->Restart().ok());
  ASSERT_TRUE(config.Put("b", "2").ok());
  EXPECT_EQ(Read(watch, 2), "put(a1)put(b2)");
  Watch again = config.Watch({}, {.resume_token = token});
  EXPECT_EQ(Read(again, 2), "put(a1)put(b2)");
}

TEST_F(LocalNodeWatchTest, TellsAGapWhereChangesAreNotKept) {
  const client::Keyspace config = Create();
  Watch watch = config.Watch({});
  EXPECT_EQ(Read(watch, 1), "ready()");
  watch.Cancel();
  ASSERT_TRUE(config.Put("a", "1").ok());
  ASSERT_TRUE(node_->Restart().ok());
  Watch strict = config.Watch({}, {.resume_token = watch.resume_token(), .fail_on_gap = true});
  Read(strict, 1);
  EXPECT_EQ(strict.result().exact_reason(), client::ExactReason::kChangesGone) << strict.result();
  Watch again = config.Watch({}, {.resume_token = watch.resume_token()});
  EXPECT_EQ(Read(again, 3), "reset()present(a1)ready()");
}

TEST_F(LocalNodeWatchTest, CarriesAValueAboveWhatGrpcTakesByDefault) {
  const client::Keyspace config = Create({.partitions = 1, .value_bytes_max = 8u << 20});
  Watch watch = config.Watch({.key = "large"});
  EXPECT_EQ(Read(watch, 1), "ready()");
  ASSERT_TRUE(config.Put("large", std::string(5u << 20, 'v')).ok());
  EXPECT_EQ((*watch.begin())->value.size(), 5u << 20);
}

TEST_F(LocalNodeWatchTest, CancelAndTheEndOfTheClientWakeWhoWaits) {
  const client::Keyspace config = Create();
  Watch cancelled = config.Watch({});
  Watch waiting = config.Watch({});
  Watch idle = config.Watch({});
  EXPECT_EQ(Read(cancelled, 1) + Read(waiting, 1) + Read(idle, 1), "ready()ready()ready()");
  std::thread first([&] { Read(cancelled, 1); });
  std::thread second([&] { Read(waiting, 1); });
  cancelled.Cancel();
  first.join();
  client_.reset();
  second.join();
  EXPECT_EQ(cancelled.result().reason, Reason::kCancelled);
  EXPECT_EQ(waiting.result().reason, Reason::kCancelled);
  EXPECT_EQ(idle.Next().reason, Reason::kCancelled);
}

TEST_F(LocalNodeWatchTest, CancelWaitsForACallbackThatRuns) {
  const client::Keyspace config = Create();
  std::promise<void> entered;
  std::promise<void> cancelled;
  bool returned = false;
  Subscription subscription = config.WatchAsync({}, {}, [&](const WatchUpdate& update) {
    if (!update.events.empty() && update.events.back().kind == WatchEvent::Kind::kPut) {
      entered.set_value();
      EXPECT_EQ(cancelled.get_future().wait_for(milliseconds(100)), std::future_status::timeout);
      returned = true;
    } else if (!update.events.empty()) {
      config.PutAsync("k", "v", {}, [](const client::WriteResult&) {});
    }
  });
  entered.get_future().wait();
  subscription.Cancel();
  EXPECT_TRUE(returned);
  cancelled.set_value();
}

TEST_F(LocalNodeWatchTest, OneClientHasWatchesForSeveralConnections) {
  constexpr int kWatches = 1100;
  const client::Keyspace config = Create();
  std::atomic<int> events{0};
  std::atomic<int> ended{0};
  std::promise<void> all_ready;
  std::promise<void> all_told;
  const auto count = [&](const WatchUpdate& update) {
    ended += update.reason == Reason::kCancelled ? 1 : 0;
    for (size_t i = 0; i < update.events.size(); ++i) {
      if (const int so_far = ++events; so_far == kWatches) {
        all_ready.set_value();
      } else if (so_far == 2 * kWatches) {
        all_told.set_value();
      }
    }
  };
  std::vector<Subscription> subscriptions;
  subscriptions.reserve(kWatches);
  for (int i = 0; i < kWatches; ++i) {
    subscriptions.push_back(config.WatchAsync({.key = "k"}, {}, count));
  }
  ASSERT_EQ(all_ready.get_future().wait_for(minutes(2)), std::future_status::ready);
  ASSERT_TRUE(config.Put("k", "v").ok());
  ASSERT_EQ(all_told.get_future().wait_for(minutes(2)), std::future_status::ready);
  client_.reset();
  EXPECT_EQ(ended.load(), kWatches);
}

}  // namespace
}  // namespace quorate::testing
