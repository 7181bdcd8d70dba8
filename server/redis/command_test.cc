#include <fstream>
#include <map>
#include <sstream>
#include <string>
#include <vector>

#include "fmt/format.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/redis/command.h"
#include "server/redis/test_dialogue.h"

namespace quorate::redis {
namespace {

using ::testing::HasSubstr;
using ::testing::StartsWith;
using CommandTest = DialogueTest;

TEST_F(CommandTest, SaysWhyItCannotRunACommand) {
  Expect({
      {"gett a b", "-ERR unknown command 'gett', with args beginning with: 'a' 'b' "},
      {"MONITOR", "-ERR unknown command 'MONITOR': Quorate does not support this Redis command"},
      {"GET", "-ERR wrong number of arguments for 'get' command"},
  });
  EXPECT_THAT(Ask("eval return 0"), HasSubstr("--scripts on"));
  EXPECT_THAT(Ask(""), StartsWith("-ERR unknown command ''"));
}

TEST_F(CommandTest, EachCommandAnswersAnyArgumentsAndKeepsToItsAccess) {
  for (const CommandSpec& spec : CommandTable()) {
    EXPECT_EQ(FindCommand(UpperCase(spec.name)), &spec);
    for (std::vector words{std::string(spec.name)}; words.size() < 7; words.emplace_back("1")) {
      for (const char* create :
           {"set 1 1", "hset 1 1 1", "rpush 1 1", "sadd 1 1", "zadd 1 1 1", "xadd 1 1 1 1"}) {
        Exec({"flushall", create, "expire 1 9"});
        Ask("watch 1");
        EXPECT_NE(records_.Run(words), "") << spec.name << " after " << create;
        EXPECT_TRUE(Exec({}) == "*0" || spec.access != internal::v1::REDIS_ACCESS_READ)
            << spec.name << " after " << create;
      }
    }
  }
}

TEST_F(CommandTest, AnErrorInATransactionUndoesNothing) {
  EXPECT_EQ(Exec({"set a 1", "rename b c", "incr a"}), "*3 +OK -ERR no such key :2");
}

TEST_F(CommandTest, ExecFailsAfterAWatchedKeyHasChanged) {
  Expect({
      {"watch a b", "+OK"},
      {"set b 1", "+OK"},
  });
  EXPECT_EQ(Exec({"incr a"}), "*-1");
  Expect({
      {"watch a b", "+OK"},
      {"del a", ":0"},
      {"setnx b 2", ":0"},
  });
  EXPECT_EQ(Exec({"incr a"}), "*1 :1");
}

TEST_F(CommandTest, AForbiddenCommandAbortsItsWholeTransaction) {
  Ask("set a 1");
  records_.environment.access = internal::v1::REDIS_ACCESS_WRITE;
  records_.environment.refusal = "OOM full";
  EXPECT_EQ(Exec({"del a", "set b 1"}), "-EXECABORT Transaction discarded because of: OOM full");
  Expect({
      {"set b 1", "-OOM full"},
      {"del a", ":1"},
  });
}

TEST_F(CommandTest, AReplyStopsGrowingAtItsLimit) {
  Ask("setrange a 1000000 x");
  std::vector<std::string> words(100, "a");
  words[0] = "mget";
  EXPECT_THAT(records_.Run(words), StartsWith("-ERR the reply would exceed 17 MiB"));
  EXPECT_THAT(Exec({100, "get a"}), StartsWith("-ERR the reply would exceed 17 MiB"));
  EXPECT_LT(records_.lookups.size(), 40U);
}

TEST_F(CommandTest, TheCommandsOfATransactionShareOneLimitOfSteps) {
  Ask("setrange a 1000000 x");
  EXPECT_THAT(Exec({2000, "strlen a"}), StartsWith("-ERR the command needs more than"));
  EXPECT_EQ(Ask("strlen a"), ":1000001");
}

TEST_F(CommandTest, ListsTheKeysOfCommands) {
  internal::v1::RedisCommand exec = TestRecords::Message({"exec"});
  for (const char* line : {"mset a 1 b 2", "eval x 1 c y", "eval x 9 y", "get", "copy d e db 1",
                           "memory usage f", "keys y", "nonsense y", ""}) {
    *exec.add_queued() = TestRecords::Message(WordsOf(line));
  }
  std::string names;
  ForEachKey(exec, [&](const CommandSpec&, uint32_t, std::string_view name) { names += name; });
  EXPECT_EQ(names, "abcdef");
}

TEST_F(CommandTest, ListsTheKeysThatFollowACountOrTheWordStreams) {
  const std::map<std::string, std::string> keys_of = {
      {"lmpop 2 a b left count 1", "ab"},
      {"zmpop 1 a min", "a"},
      {"sintercard 2 a b limit 1", "ab"},
      {"zintercard 2 a b", "ab"},
      {"zdiff 2 a b withscores", "ab"},
      {"zinter 1 a weights 2", "a"},
      {"zunion 2 a b", "ab"},
      {"zdiffstore a 1 b", "ab"},
      {"zinterstore a 2 b c", "abc"},
      {"zunionstore a 2 b c weights 1 2", "abc"},
      {"zunionstore a 2 b", "a"},
      {"zunionstore a", "a"},
      {"zunion -1 a", ""},
      {"zunion x a", ""},
      {"zunion 4294967297 a", ""},
      {"xread count 1 STREAMS a b 0 0", "ab"},
      {"xread streams streams a 0 0", "streamsa"},
      {"xread count 1 streams", ""},
      {"xreadgroup group streams streams noack streams a b > >", "ab"},
      {"xreadgroup count 1 group g group streams a >", "a"},
      {"xreadgroup group", ""},
  };
  for (const auto& [line, keys] : keys_of) {
    std::string names;
    ForEachKey(TestRecords::Message(WordsOf(line)),
               [&](const CommandSpec&, uint32_t, std::string_view name) { names += name; });
    EXPECT_EQ(names, keys) << line;
  }
}

TEST_F(CommandTest, TheManualListsTheTable) {
  std::map<std::string_view, std::string> groups;
  for (const CommandSpec& spec : CommandTable()) {
    std::string& text =
        groups.emplace(spec.group, fmt::format("\n- {}:", spec.group)).first->second;
    const std::string_view mark = spec.Has(CommandSpec::kAnyKeyspace) ? "**" : "";
    const std::string word = fmt::format(" {0}{1}{0}", mark, UpperCase(spec.name));
    text += text.size() - text.rfind('\n') + word.size() > 100 ? "\n " + word : word;
  }
  std::string list = "<!-- commands -->";
  for (const auto& [group, text] : groups) {
    list += text;
  }
  list += "\n<!-- /commands -->";
  std::stringstream page;
  page << std::ifstream(QUORATE_REDIS_PAGE).rdbuf();
  EXPECT_NE(page.str().find(list), std::string::npos) << "docs/using/redis.md needs:\n" << list;
}

}  // namespace
}  // namespace quorate::redis
