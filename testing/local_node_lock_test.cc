// Lock and Election, from the public client to the server and back. Real clocks: what shall not
// expire has an hour, and what shall is waited for.
#include <gtest/gtest.h>

#include <chrono>
#include <future>
#include <map>
#include <memory>
#include <stop_token>
#include <string>
#include <utility>

#include "quorate/lock.h"
#include "quorate/testing/local_node.h"

namespace quorate::testing {
namespace {

using client::Lock;
using client::LockResult;
using client::Reason;
using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::minutes;

class LocalNodeLockTest : public ::testing::Test {
 protected:
  void SetUp() override {
    auto node = LocalNode::Start();
    ASSERT_TRUE(node.ok()) << node.status();
    node_ = *std::move(node);
    client_ =
        client::Client::Connect({.endpoints = {node_->endpoint()}, .default_timeout = minutes(1)})
            .value();
  }

  client::Keyspace Create(const client::Policy& policy = {.partitions = 2}) {
    const auto created = node_->CreateKeyspace("locks", policy);
    EXPECT_TRUE(created.ok()) << created.status();
    return client_->keyspace("locks");
  }
  // Until a waiter has its place.
  static void AwaitQueue(const client::Keyspace& keyspace) {
    for (const auto& event : keyspace.Watch({.prefix = "{job}~queue/"})) {
      ASSERT_TRUE(event.ok()) << event.status();
      if (!event->key.empty()) {
        return;
      }
    }
  }

  std::unique_ptr<LocalNode> node_;
  std::unique_ptr<client::Client> client_;
};

TEST_F(LocalNodeLockTest, OneHoldsItAndTheNextGetsItWhenThatOneIsDestroyed) {
  const client::Keyspace keyspace = Create();
  LockResult first = Lock::Acquire(keyspace, "job", hours(1), {.value = "first"});
  ASSERT_TRUE(first.ok()) << first.status;
  const client::Version token = first.lock.token();
  const LockResult tried = Lock::Acquire(keyspace, "job", hours(1), {.wait_max = hours(0)});
  EXPECT_EQ(tried.reason, Reason::kConditionFalse);
  EXPECT_EQ(tried.holder, "first");
  EXPECT_FALSE(tried.lock.held());
  EXPECT_EQ(tried.lock.held_for(), hours(0));
  EXPECT_GT(first.lock.held_for(), minutes(30));
  EXPECT_LT(first.lock.held_for(), minutes(59));
  EXPECT_FALSE(tried.lock.Commit(client::BatchOperations().Put("a", "b")).ok());
  EXPECT_FALSE(first.lock.WaitUntilLost(milliseconds(1)));

  std::stop_source stop;
  auto stopped = std::async(std::launch::async, [&] {
    return Lock::Acquire(keyspace, "job", hours(1), {.stop = stop.get_token()});
  });
  AwaitQueue(keyspace);
  stop.request_stop();
  EXPECT_EQ(stopped.get().reason, Reason::kCancelled);

  auto waiter =
      std::async(std::launch::async, [&] { return Lock::Acquire(keyspace, "job", hours(1)); });
  AwaitQueue(keyspace);
  first.lock = Lock();
  const LockResult second = waiter.get();
  EXPECT_TRUE(second.lock.held());
  EXPECT_GT(second.lock.token(), token);
}

TEST_F(LocalNodeLockTest, ACommitIsAppliedOnlyWhileTheKeyHasTheToken) {
  const client::Keyspace keyspace = Create();
  const std::map<std::string, std::string> names = {
      {"job", "{job}/state"}, {"a{tag}b", "a{tag}b/state"}, {"open{", "{open{}/state"}};
  for (const auto& [name, beside] : names) {
    std::promise<void> lost;
    const std::future<void> told = lost.get_future();
    LockResult taken =
        Lock::Acquire(keyspace, name, hours(1), {.on_lost = [&] { lost.set_value(); }});
    ASSERT_TRUE(taken.ok()) << taken.status;
    const std::string key = taken.lock.KeyBeside("state");
    EXPECT_EQ(key, beside);
    const auto written = taken.lock.Commit(client::BatchOperations().Increment(key, 7));
    ASSERT_TRUE(written.ok()) << written.status;
    ASSERT_EQ(written.operations.size(), 1u);
    EXPECT_EQ(written.operations[0].number, 7);
    const auto own_condition = client::BatchOperations().Put(key, "8", {.if_absent = true});
    EXPECT_EQ(taken.lock.Commit(own_condition).reason, Reason::kConditionFalse);
    EXPECT_TRUE(taken.lock.held());

    ASSERT_TRUE(keyspace.Put(name, "usurper").ok());
    EXPECT_EQ(taken.lock.Commit(client::BatchOperations().Put(key, "9")).reason,
              Reason::kConditionFalse);
    EXPECT_TRUE(taken.lock.WaitUntilLost(hours(0)));
    EXPECT_EQ(told.wait_for(minutes(1)), std::future_status::ready);
    EXPECT_TRUE(taken.lock.Release().ok());
    EXPECT_EQ(keyspace.Get(key).value, "7");
    EXPECT_EQ(keyspace.Get(name).value, "usurper");
  }
}

TEST_F(LocalNodeLockTest, ALockOutlivesItsClientAndMayBeReleasedWhenItIsLost) {
  const client::Keyspace keyspace = Create();
  LockResult taken;
  int losses = 0;
  const auto on_lost = [&] {
    ++losses;
    taken.lock.Release();
  };
  taken = Lock::Acquire(keyspace, "job", hours(1), {.on_lost = on_lost});
  ASSERT_TRUE(taken.ok()) << taken.status;
  auto waiter =
      std::async(std::launch::async, [&] { return Lock::Acquire(keyspace, "job", hours(1)); });
  AwaitQueue(keyspace);
  client_.reset();
  EXPECT_EQ(waiter.get().reason, Reason::kCancelled);
  EXPECT_EQ(losses, 1);
  EXPECT_FALSE(taken.lock.held());
  EXPECT_EQ(taken.lock.Release().reason, Reason::kCancelled);
  EXPECT_EQ(Lock::Acquire(keyspace, "other", hours(1)).reason, Reason::kCancelled);
}

TEST_F(LocalNodeLockTest, WhatCannotBeALockIsRefusedByName) {
  const client::Keyspace keyspace =
      Create({.replication = client::Replication::kQuorum, .partitions = 1});
  EXPECT_EQ(Lock::Acquire(keyspace, "job", hours(1)).exact_reason(),
            client::ExactReason::kNeedsRaft);
  for (const std::string& name : {std::string(), std::string("a}b"), std::string("{}a"),
                                  std::string(client::kLockNameBytesMax + 1, 'x')}) {
    EXPECT_EQ(Lock::Acquire(keyspace, name, hours(1)).reason, Reason::kInvalidArgument) << name;
  }
  for (const milliseconds ttl : {client::kNeverExpires, client::kLockTtlMin - milliseconds(1),
                                 client::kLockTtlMax + milliseconds(1)}) {
    EXPECT_EQ(Lock::Acquire(keyspace, "job", ttl).reason, Reason::kInvalidArgument);
  }
  EXPECT_EQ(Lock::Acquire(client_->keyspace("none"), "job", hours(1)).reason,
            Reason::kKeyspaceNotFound);
}

TEST_F(LocalNodeLockTest, AWaiterLearnsTheHolderAndAReleaseFindsALoss) {
  const client::Keyspace keyspace = Create();
  LockResult held = Lock::Acquire(keyspace, "job", hours(1), {.value = "anna"});
  ASSERT_TRUE(held) << held;
  std::stop_source stop;
  std::string awaited;
  const auto on_wait = [&](const client::Result& cause, const std::string& holder) {
    EXPECT_EQ(cause.reason, Reason::kConditionFalse);
    awaited = holder;
    stop.request_stop();
  };
  EXPECT_FALSE(
      Lock::Acquire(keyspace, "job", hours(1), {.stop = stop.get_token(), .on_wait = on_wait}));
  EXPECT_EQ(awaited, "anna");
  EXPECT_FALSE(held.lock.lost());
  ASSERT_TRUE(keyspace.Delete("job"));
  held.lock.Release();
  EXPECT_TRUE(held.lock.lost());
}

TEST_F(LocalNodeLockTest, AnElectionTellsItsLeader) {
  const client::Election election(Create(), "job", hours(1));
  EXPECT_TRUE(election.Leader().absent());
  LockResult leads = election.Campaign("a:1");
  ASSERT_TRUE(leads.ok()) << leads.status;
  EXPECT_EQ(election.Leader().value, "a:1");
  EXPECT_EQ(election.Leader().version, leads.lock.token());
  EXPECT_EQ(election.Campaign("b:2", {.wait_max = milliseconds(20)}).holder, "a:1");
  std::string seen;
  for (const auto& event : election.Observe()) {
    ASSERT_TRUE(event.ok()) << event.status();
    if (event->kind == client::WatchEvent::Kind::kDelete) {
      break;
    }
    seen += event->value;
    if (event->kind == client::WatchEvent::Kind::kReady) {
      ASSERT_TRUE(leads.lock.Release().ok());
    }
  }
  EXPECT_EQ(seen, "a:1");
  EXPECT_TRUE(election.Leader().absent());
}

}  // namespace
}  // namespace quorate::testing
