#include "tools/kvbench/options.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <vector>

namespace quorate::kvbench {
namespace {

using std::chrono::milliseconds;
using ::testing::ElementsAre;

struct Parsed {
  std::optional<Options> options;
  int exit_code = -1;
};

Parsed Parse(std::vector<const char*> words) {
  words.insert(words.begin(), "kvbench");
  Parsed parsed;
  parsed.options =
      ParseCommandLine(static_cast<int>(words.size()), words.data(), &parsed.exit_code);
  return parsed;
}

TEST(KvbenchOptionsTest, TakesEveryOptionOfARun) {
  const auto options =
      Parse({"run",         "--target",    "etcd",      "--operation",   "put",
             "--endpoints", "a:1,b:2,c:3", "--clients", "256",           "--connections",
             "2",           "--keys",      "500",       "--value-bytes", "1024",
             "--warm-up",   "0.5",         "--seconds", "2.25",          "--server-pids",
             "11,12",       "--seed",      "9",         "--output",      "json"})
          .options;
  ASSERT_TRUE(options);
  EXPECT_EQ(options->command, Command::kRun);
  EXPECT_EQ(options->target, TargetKind::kEtcd);
  EXPECT_EQ(options->operation, OperationKind::kPut);
  EXPECT_THAT(options->endpoints, ElementsAre("a:1", "b:2", "c:3"));
  EXPECT_EQ(options->clients, 256U);
  EXPECT_EQ(options->connections, 2U);
  EXPECT_EQ(options->keys, 500U);
  EXPECT_EQ(options->value_bytes, 1024U);
  EXPECT_EQ(options->warm_up, milliseconds(500));
  EXPECT_EQ(options->duration, milliseconds(2250));
  EXPECT_THAT(options->server_pids, ElementsAre(11, 12));
  EXPECT_EQ(options->seed, 9U);
  EXPECT_TRUE(options->json);
}

TEST(KvbenchOptionsTest, HasDefaults) {
  const auto options = Parse({"load", "--target", "quorate", "--endpoints", "a:1"}).options;
  ASSERT_TRUE(options);
  EXPECT_EQ(options->command, Command::kLoad);
  EXPECT_EQ(options->keyspace, "bench");
  EXPECT_EQ(options->clients, 64U);
  EXPECT_EQ(options->connections, 1U);
  EXPECT_EQ(options->value_bytes, 100U);
  EXPECT_FALSE(options->json);
  EXPECT_FALSE(options->ttl);
}

TEST(KvbenchOptionsTest, TakesATtlWithItsUnit) {
  const auto ttl_ms = [](const char* text) {
    const auto options =
        Parse({"load", "--target", "quorate", "--endpoints", "a:1", "--ttl", text}).options;
    return options && options->ttl ? options->ttl->count() : -1;
  };
  EXPECT_EQ(ttl_ms("500ms"), 500);
  EXPECT_EQ(ttl_ms("2m"), 120'000);
  EXPECT_EQ(ttl_ms("365d"), 31'536'000'000);
  for (const char* text : {"5", "0s", "soon", "1.5s", "36526d"}) {
    EXPECT_EQ(ttl_ms(text), -1) << text;
  }
}

TEST(KvbenchOptionsTest, TakesWatchersOfPutsOnly) {
  const auto parse = [](const char* operation) {
    return Parse({"run", "--target", "quorate", "--endpoints", "a:1", "--operation", operation,
                  "--watchers", "100", "--watch", "own"})
        .options;
  };
  const auto options = parse("put");
  ASSERT_TRUE(options);
  EXPECT_EQ(options->watchers, 100U);
  EXPECT_TRUE(options->watch_own_key);
  EXPECT_FALSE(parse("get"));
}

TEST(KvbenchOptionsTest, TakesAnEchoServer) {
  const auto options = Parse({"echo-server", "--listen", "127.0.0.1:5"}).options;
  ASSERT_TRUE(options);
  EXPECT_EQ(options->command, Command::kEchoServer);
  EXPECT_EQ(options->listen, "127.0.0.1:5");
}

TEST(KvbenchOptionsTest, RefusesWrongLines) {
  const std::vector<std::vector<const char*>> wrong = {
      {},
      {"run", "--target", "echo", "--endpoints", "a:1"},
      {"run", "--target", "echo", "--operation", "get"},
      {"run", "--target", "redis", "--endpoints", "a:1", "--operation", "get"},
      {"run", "--target", "echo", "--endpoints", "a:1", "--operation", "scan"},
      {"run", "--target", "etcd", "--endpoints", "a:1", "--operation", "increment"},
      {"run", "--target", "etcd", "--endpoints", "a:1", "--operation", "transfer", "--keys", "1"},
      {"load", "--target", "quorate", "--endpoints", "a:1", "--operation", "ycsb-a"},
      {"load", "--target", "echo", "--endpoints", "a:1", "--clients", "0"},
      {"load", "--target", "echo", "--endpoints", "a:1", "--output", "xml"},
      {"load", "--target", "etcd", "--endpoints", "a:1", "--ttl", "1s"},
      {"run", "--target", "quorate", "--endpoints", "a:1", "--operation", "get", "--ttl", "1s"},
      {"run", "--target", "echo", "--endpoints", "a:1", "--operation", "get", "--seconds", "0"},
      {"run", "--target", "echo", "--endpoints", "a:1", "--operation", "get", "--rate", "0"},
      {"run", "--target", "echo", "--endpoints", "a:1", "--operation", "get", "--server-pids", "x"},
  };
  for (const std::vector<const char*>& words : wrong) {
    const Parsed parsed = Parse(words);
    EXPECT_FALSE(parsed.options);
    EXPECT_EQ(parsed.exit_code, 2);
  }
}

TEST(KvbenchOptionsTest, HelpIsNoError) {
  const Parsed parsed = Parse({"run", "--help"});
  EXPECT_FALSE(parsed.options);
  EXPECT_EQ(parsed.exit_code, 0);
}

}  // namespace
}  // namespace quorate::kvbench
