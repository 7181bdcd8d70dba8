// Redis clients on whole nodes, with one event at a time.
#include <fmt/format.h>

#include <memory>
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "tests/sim/checkers/redis_request.h"
#include "tests/sim/cluster/operated_nodes.h"
#include "tests/sim/cluster/sim_backup.h"
#include "tests/sim/cluster/sim_redis_connection.h"
#include "tools/kvctl/backup/backup_writer.h"
#include "tools/kvctl/backup/restore.h"

namespace quorate::sim {
namespace {

class RedisNodesTest : public ::testing::Test, protected OperatedNodes {
 protected:
  using Connection = std::shared_ptr<SimRedisConnection>;

  RedisNodesTest() : OperatedNodes(/*seed=*/74, /*nodes=*/3) {}

  void FoundRedis() {
    client::Policy policy{.replicas = 3};
    policy.routing = client::Routing::kRedis;
    policy.scripts = client::ScriptUse::kOn;
    FoundWith(policy);
    scheduler_.RunFor(5 * kSecond);
  }
  Connection Connect(uint32_t machine, const std::string& keyspace = kExpiring) {
    auto connection =
        std::make_shared<SimRedisConnection>(&scheduler_, &network_, &cluster_, "redis", machine);
    EXPECT_EQ(Call(connection, fmt::format("AUTH {} none", keyspace)), "+OK");
    return connection;
  }
  std::string AwaitReply(const Connection& connection) {
    std::optional<std::string> reply;
    scheduler_.RunUntilTrue(
        [&] { return reply || (reply = RedisRequest().TakeReply(&connection->input)); }, kTimeout);
    return reply.value_or("no reply");
  }
  std::string Call(const Connection& connection, const std::string& line) {
    connection->Send(line + "\r\n");
    return AwaitReply(connection);
  }
  uint32_t Follower() { return Leader().machine % 3 + 1; }

  // Makes one transfer after the other between the accounts, and counts them in `n`.
  void KeepTransferring(const Connection& connection) {
    const auto send = [this, line = connection.get()] {
      line->Send(fmt::format("MULTI\r\nDECRBY k{} 7\r\nINCRBY k{} 7\r\nINCR n\r\nEXEC\r\n",
                             transfers_ % kAccounts, transfers_ * transfers_ % 97));
    };
    connection->on_change = [this, send, line = connection.get()] {
      RedisRequest transfer{.kind = RedisRequest::Kind::kExec};
      transfer.commands.resize(3);
      if (const auto reply = transfer.TakeReply(&line->input)) {
        EXPECT_THAT(*reply, ::testing::StartsWith("*3|:"));
        ++transfers_;
        send();
      }
    };
    send();
  }
  void ExpectBalanced(const std::string& keyspace, int64_t transfers_min) {
    const Connection connection = Connect(1, keyspace);
    int64_t sum = 0;
    for (int64_t account = 0; account < kAccounts; ++account) {
      sum += WholeNumber(Call(connection, fmt::format("GET k{}", account))).value_or(INT32_MAX);
    }
    EXPECT_EQ(sum, 0) << keyspace;
    EXPECT_GT(WholeNumber(Call(connection, "INCR n").substr(1)), transfers_min) << keyspace;
    EXPECT_EQ(Call(connection, "PERSIST lasting"), ":1") << keyspace;
  }

  static constexpr int64_t kAccounts = 100;
  int64_t transfers_ = 0;
};

TEST_F(RedisNodesTest, ALeadersCrashIsOnlyAPauseAtOtherNodes) {
  FoundRedis();
  // The crash meets each step of the request.
  for (int round = 1; round <= 20; ++round) {
    const uint32_t leader = Leader().machine;
    const Connection connection = Connect(Follower());
    EXPECT_EQ(Call(connection, "DEL lock"), round == 1 ? ":0" : ":1");
    connection->Send("SET lock 1 NX\r\nINCR n\r\nGET n\r\nBITFIELD b INCRBY u16 3 1\r\n");
    scheduler_.RunFor(round * std::chrono::microseconds(250));
    cluster_.Crash(leader, CrashKind::kPowerLoss);
    EXPECT_EQ(AwaitReply(connection), "+OK");
    EXPECT_EQ(AwaitReply(connection), fmt::format(":{}", round));
    ASSERT_EQ(AwaitReply(connection), std::to_string(round));
    ASSERT_EQ(AwaitReply(connection), fmt::format("*1|:{}", round));
    StartAll();
    scheduler_.RunFor(3 * kSecond);
  }
}

TEST_F(RedisNodesTest, AnUnknownOutcomeIsAnErrorBeforeTheClose) {
  FoundRedis();
  const uint32_t leader = Leader().machine;
  const Connection connection = Connect(leader);
  EXPECT_EQ(Call(connection, "INCR n"), ":1");
  CrashAll(CrashKind::kPowerLoss, leader);
  EXPECT_THAT(Call(connection, "INCR n"), ::testing::StartsWith("-UNKNOWN"));
  EXPECT_TRUE(connection->closed());
  EXPECT_THAT(Call(Connect(leader), "INCRBY n 10"), ::testing::StartsWith("-TRYAGAIN"));
  StartAll();
  EXPECT_THAT(Call(Connect(leader), "GET n"), ::testing::AnyOf("1", "2"));
}

TEST_F(RedisNodesTest, ANodeThatHasNotJoinedSaysToTryAgain) {
  ASSERT_TRUE(cluster_.Start(1).ok());
  const auto connection =
      std::make_shared<SimRedisConnection>(&scheduler_, &network_, &cluster_, "redis", 1);
  EXPECT_THAT(Call(connection, "INCR n"), ::testing::StartsWith("-TRYAGAIN"));
}

// The checker of histories lets a key stay, and an EXEC fail, without cause.
TEST_F(RedisNodesTest, WithoutFaultsAKeyExpiresAndAWatchHolds) {
  FoundRedis();
  const Connection connection = Connect(Follower());
  EXPECT_EQ(Call(connection, "SET a 1 PX 50"), "+OK");
  EXPECT_EQ(Call(connection, "WATCH b"), "+OK");
  scheduler_.RunFor(std::chrono::milliseconds(50));
  EXPECT_EQ(Call(connection, "GET a"), "nil");
  EXPECT_EQ(Call(connection, "MULTI"), "+OK");
  EXPECT_EQ(Call(connection, "INCR b"), "+QUEUED");
  EXPECT_EQ(Call(connection, "EXEC"), "*1|:1");
}

TEST_F(RedisNodesTest, AFollowerThatHasJustStartedServesReadsAndKnowsTheTtl) {
  FoundRedis();
  const uint32_t follower = Follower();
  EXPECT_EQ(Call(Connect(follower), "SET k v EX 100"), "+OK");
  scheduler_.RunFor(40 * kSecond);
  cluster_.Crash(follower, CrashKind::kProcess);
  ASSERT_TRUE(cluster_.Start(follower).ok());
  scheduler_.RunFor(5 * kSecond);
  const uint64_t forwarded = cluster_.Sum("quorate_requests_passed_total");
  ASSERT_GT(forwarded, 0U);
  EXPECT_EQ(Call(Connect(follower), "TTL k"), ":55");
  EXPECT_EQ(cluster_.Sum("quorate_requests_passed_total"), forwarded);
}

TEST_F(RedisNodesTest, ALeadersWrongClockExpiresNoKeyEarly) {
  FoundRedis();
  const Connection connection = Connect(Follower());
  const WallMicros now_us = cluster_.machine(Follower()).clock().WallNow();
  cluster_.machine(Leader().machine).clock().JumpWall(std::chrono::hours(5));
  EXPECT_EQ(Call(connection, fmt::format("SET k v PXAT {}", now_us / 1000 + 100'000)), "+OK");
  EXPECT_EQ(Call(connection, "TTL k"), ":100");
}

TEST_F(RedisNodesTest, FullDisksRefuseNewDataButAllowReadsAndDeletes) {
  for (uint32_t machine = 1; machine <= 3; ++machine) {
    cluster_.machine(machine).disk().SetSize(24 << 20);
  }
  FoundRedis();
  const auto leave_free = [this](uint64_t bytes) {
    for (uint32_t machine = 1; machine <= 3; ++machine) {
      cluster_.machine(machine).disk().LeaveFree(bytes);
    }
    scheduler_.RunFor(20 * kSecond);
  };
  const Connection connection = Connect(Follower());
  const std::string value(1000, 'v');
  EXPECT_EQ(Call(connection, fmt::format("MSET k0 {0} k1 {0}", value)), "+OK");
  for (int i = 1; i <= 10; ++i) {
    EXPECT_EQ(Call(connection, fmt::format("ZADD jobs {0} {0:0>200}", i)), ":1");
  }
  leave_free(3 << 20);
  for (int i = 1; i <= 10; ++i) {
    EXPECT_EQ(Call(connection, "ZREMRANGEBYRANK jobs 0 0"), ":1") << "a queue must drain";
  }
  EXPECT_THAT(Call(connection, "SET more " + value), ::testing::StartsWith("-OOM"));
  EXPECT_EQ(Call(connection, "EXISTS more"), ":0");
  // Each command of a pipeline is judged alone.
  connection->Send(fmt::format("GET k0\r\nSET more {}\r\nDEL k0\r\n", value));
  EXPECT_EQ(AwaitReply(connection).size(), value.size());
  EXPECT_THAT(AwaitReply(connection), ::testing::StartsWith("-OOM"));
  EXPECT_EQ(AwaitReply(connection), ":1");
  EXPECT_EQ(Call(connection, "FLUSHALL"), "+OK");
  leave_free(20 << 20);
  EXPECT_EQ(Call(connection, "SET more " + value), "+OK");
  for (uint32_t machine = 1; machine <= 3; ++machine) {
    EXPECT_EQ(cluster_.machine(machine).disk().counts().writes_without_space, 0) << machine;
  }
}

TEST_F(RedisNodesTest, PopsAreSlowedWhileSpaceIsShort) {
  for (uint32_t machine = 1; machine <= 3; ++machine) {
    cluster_.machine(machine).disk().SetSize(24 << 20);
  }
  FoundRedis();
  const Connection connection = Connect(1);
  const std::string job(50'000, 'j');
  for (int i = 1; i <= 30; ++i) {
    ASSERT_EQ(Call(connection, "RPUSH jobs " + job), fmt::format(":{}", i));
  }
  for (uint32_t machine = 1; machine <= 3; ++machine) {
    cluster_.machine(machine).disk().LeaveFree(9 << 20);
  }
  scheduler_.RunFor(5 * kSecond);
  const MonotonicTime begun = scheduler_.Now();
  for (int i = 1; i <= 30; ++i) {
    ASSERT_EQ(Call(connection, "LPOP jobs").size(), job.size());
  }
  EXPECT_GT((scheduler_.Now() - begun) / std::chrono::milliseconds(1), 800);
}

TEST_F(RedisNodesTest, BackupsAndClonesHoldWholeTransfers) {
  FoundRedis();
  EXPECT_EQ(Call(Connect(1), "SET lasting 1 EX 3600"), "+OK");
  const std::vector<Connection> connections = {Connect(1), Connect(2), Connect(3)};
  for (const Connection& connection : connections) {
    KeepTransferring(connection);
  }
  ASSERT_TRUE(scheduler_.RunUntilTrue([this] { return transfers_ > 2 * kAccounts; }, kTimeout));
  terminal_.Run([&](kvctl::ClusterLink& link) {
    MemoryStore store;
    kvctl::BackupWriter writer(
        &link, &store,
        {.names = {kExpiring}, .follow_for = absl::Hours(1), .file_bytes = 500, .seed = 1});
    ASSERT_EQ(writer.Save().status(), absl::OkStatus());
    const int64_t before_clone = transfers_;
    ASSERT_EQ(kvctl::Clone(&link, kExpiring, "clone", {}, 3).status(), absl::OkStatus());
    const int64_t before_changes = transfers_;
    EXPECT_GT(before_changes, before_clone);
    ASSERT_EQ(writer.Save().status(), absl::OkStatus());
    for (const Connection& connection : connections) {
      connection->Close();
    }
    ASSERT_EQ(kvctl::Restore(&link, &store, {.keyspace = kExpiring, .as = "restored"}).status(),
              absl::OkStatus());
    scheduler_.RunFor(kSecond);
    ExpectBalanced("clone", before_clone);
    ExpectBalanced("restored", before_changes);
  });
}

// A blocked client polls only once a second, so these replies come from wake-ups.
TEST_F(RedisNodesTest, APushWakesTheOldestClientsThatStillWait) {
  FoundRedis();
  std::vector<Connection> waiting;
  for (uint32_t i = 0; i < 7; ++i) {
    waiting.push_back(Connect(1 + i % 3));
    waiting.back()->Send("BLPOP other jobs 0\r\n");
    scheduler_.RunFor(std::chrono::milliseconds(30));
  }
  for (const size_t gone : {0U, 1U, 2U}) {
    waiting[gone]->Close();
  }
  const Connection producer = Connect(Follower());
  EXPECT_EQ(Call(producer, "RPUSH jobs 3 4 5"), ":3");
  scheduler_.RunFor(std::chrono::milliseconds(200));
  for (const size_t i : {3U, 4U, 5U}) {
    EXPECT_EQ(waiting[i]->input, fmt::format("*2\r\n$4\r\njobs\r\n$1\r\n{}\r\n", i));
  }
  EXPECT_EQ(Call(producer, "SET other text"), "+OK");
  scheduler_.RunFor(3 * kSecond);
  EXPECT_EQ(waiting[6]->input, "");
  EXPECT_EQ(Call(producer, "BZPOPMIN none 0.1"), "*-1");
}

TEST_F(RedisNodesTest, BlockedClientsAndSubscribersOutlastAnElection) {
  FoundRedis();
  const Connection producer = Connect(Follower());
  const Connection reader = Connect(Follower());
  const Connection popper = Connect(Follower());
  const Connection subscriber = Connect(Follower());
  EXPECT_EQ(Call(producer, "XADD s 1-1 f old"), "1-1");
  EXPECT_EQ(Call(subscriber, "SUBSCRIBE news"), "*3|subscribe|news|:1");
  reader->Send("XREAD BLOCK 0 STREAMS s $\r\n");
  popper->Send("BZPOPMAX z 0\r\n");
  scheduler_.RunFor(3 * kSecond);
  cluster_.Crash(Leader().machine, CrashKind::kPowerLoss);
  producer->Send("XADD s 1-2 f new\r\nZADD z 1 a 2 b\r\nPUBLISH news hello\r\n");
  EXPECT_EQ(AwaitReply(reader), "*1|*2|s|*1|*2|1-2|*2|f|new");
  EXPECT_EQ(AwaitReply(popper), "*3|z|b|2");
  EXPECT_EQ(AwaitReply(subscriber), "*3|message|news|hello");
}

TEST_F(RedisNodesTest, APopWhoseNodeIsCutOffKeepsItsElement) {
  FoundRedis();
  const Connection consumer = Connect(Follower());
  const Connection other = Connect(Leader().machine);
  int interrupted = 0;
  int untouched = 0;
  // The cut meets each step of the request.
  for (int round = 0; round <= 12 && interrupted < 2; ++round) {
    ASSERT_EQ(Call(consumer, "RPUSH jobs x"), ":1");
    consumer->Send("BRPOP jobs 1\r\n");
    scheduler_.RunFor(round * std::chrono::microseconds(500));
    for (uint32_t machine = 1; machine <= 3; ++machine) {
      network_.CutBothWays(SimCluster::AddressOf(Follower()), SimCluster::AddressOf(machine));
    }
    scheduler_.RunFor(20 * kSecond);
    const bool popped = Call(other, "LLEN jobs") == ":0";
    (popped ? interrupted : untouched) += consumer->input.empty() ? 1 : 0;
    network_.HealAll();
    scheduler_.RunFor(10 * kSecond);
    ASSERT_EQ(AwaitReply(consumer), popped ? "*2|jobs|x" : "*-1") << "no pop begins so late";
    ASSERT_EQ(Call(consumer, "DEL jobs"), popped ? ":0" : ":1");
  }
  EXPECT_GT(interrupted, 0);
  EXPECT_GT(untouched, 0);
}

TEST_F(RedisNodesTest, MessagesSoonGetAroundACutLink) {
  FoundRedis();
  const Connection publisher = Connect(Leader().machine);
  const Connection subscriber = Connect(Follower());
  EXPECT_EQ(Call(subscriber, "SUBSCRIBE news"), "*3|subscribe|news|:1");
  network_.CutBothWays(SimCluster::AddressOf(Leader().machine), SimCluster::AddressOf(Follower()));
  const MonotonicTime cut = scheduler_.Now();
  EXPECT_EQ(Call(publisher, "PUBLISH news hello"), ":0");
  EXPECT_EQ(AwaitReply(subscriber), "*3|message|news|hello");
  EXPECT_LT((scheduler_.Now() - cut) / std::chrono::milliseconds(1), 3000);
}

}  // namespace
}  // namespace quorate::sim
