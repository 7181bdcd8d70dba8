#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/redis/collections/test_audit.h"
#include "server/redis/test_dialogue.h"

namespace quorate::redis {
namespace {

using ::testing::StartsWith;

class ListCommandsTest : public DialogueTest {
 protected:
  void TearDown() override {
    EXPECT_THAT(AuditCollections(records_.stored).faults, ::testing::IsEmpty());
  }
  // Pushes "0 x x 3 x x 6" and so on.
  void Fill(const std::string& key, int count) {
    std::vector<std::string> words = {"rpush", key};
    for (int i = 0; i < count; ++i) {
      words.push_back(i % 3 == 0 ? std::to_string(i) : "x");
    }
    records_.Run(words);
  }
};

TEST_F(ListCommandsTest, PushesAndPopsAtBothEnds) {
  Expect({
      {"lpushx l a", ":0"},
      {"lpush l c b", ":2"},
      {"rpush l d e", ":4"},
      {"lpushx l a", ":5"},
      {"rpushx l f", ":6"},
      {"lpop l", "$1 a"},
      {"rpop l 2", "*2 $1 f $1 e"},
      {"lpop l -1", "-ERR value is out of range, must be positive"},
      {"RPOP l 1 1", "-ERR wrong number of arguments for 'rpop' command"},
      {"lmpop 2 none l right", "*2 $1 l *1 $1 d"},
      {"lmpop 2 l l left count 9223372036854775807", "*2 $1 l *2 $1 b $1 c"},
      {"exists l", ":0"},
      {"lpop l", "$-1"},
      {"lpop l 1", "*-1"},
      {"lmpop 1 l left", "*-1"},
  });
}

TEST_F(ListCommandsTest, IndexesCountFromEitherEnd) {
  Expect({
      {"lset l 0 a", "-ERR no such key"},
      {"rpush l a b c d", ":4"},
      {"lindex l -4", "$1 a"},
      {"lindex l -9223372036854775808", "$-1"},
      {"lset l 4 x", "-ERR index out of range"},
      {"lset l -5 x", "-ERR index out of range"},
      {"lset l -2 x", "+OK"},
      {"ltrim l 1 -2", "+OK"},
      {"lrange l -9 9223372036854775807", "*2 $1 b $1 x"},
  });
}

TEST_F(ListCommandsTest, SearchesFromEitherEnd) {
  Expect({
      {"linsert l before a b", ":0"},
      {"rpush l a b a a c a", ":6"},
      {"lpos l a rank 2", ":2"},
      {"lpos l a rank -2 count 2", "*2 :3 :2"},
      {"lpos l a count 0 maxlen 3", "*2 :0 :2"},
      {"lpos l b rank -1 maxlen 4", "$-1"},
      {"lpos l a count", "-ERR syntax error"},
      {"linsert l after a x", ":7"},
      {"linsert l before c y", ":8"},
      {"lrem l -3 a", ":3"},
      {"lrem l -9223372036854775808 b", ":1"},
      {"lrange l 0 -1", "*4 $1 a $1 x $1 y $1 c"},
  });
}

TEST_F(ListCommandsTest, AMoveLosesNoElementAndNoTtl) {
  Exec({"rpush l a b c", "expire l 9", "set s 1"});
  EXPECT_THAT(Ask("rpoplpush l s"), StartsWith("-WRONGTYPE"));
  EXPECT_THAT(Ask("rpoplpush l " + std::string(kKeyNameBytesMax + 1, 'k')),
              StartsWith("-ERR key exceeds"));
  Expect({
      {"rpoplpush none s", "$-1"},
      {"rpoplpush l l", "$1 c"},
      {"lmove l m left left", "$1 c"},
      {"lmove l m right right", "$1 b"},
      {"lmove l l left right", "$1 a"},
      {"ttl l", ":9"},
      {"lrange m 0 -1", "*2 $1 c $1 b"},
  });
}

TEST_F(ListCommandsTest, FailsAWatchOnlyWhereRedisDoes) {
  Expect({
      {"rpush l a", ":1"},
      {"watch l none", "+OK"},
      {"lpop l 0", "*0"},
      {"lrem l 0 b", ":0"},
      {"linsert l after b c", ":-1"},
      {"ltrim none 1 0", "+OK"},
  });
  EXPECT_EQ(Exec({}), "*0");
  Expect({{"watch l", "+OK"}, {"ltrim l 0 -1", "+OK"}});
  EXPECT_EQ(Exec({}), "*-1");
}

TEST_F(ListCommandsTest, ChangesAListOfManyPages) {
  Fill("l", 18'000);
  records_.lookups.clear();
  EXPECT_EQ(Ask("lindex l 9000"), "$4 9000");
  EXPECT_EQ(records_.lookups.size(), 3U);
  Expect({
      {"lrem l -2000 x", ":2000"},
      {"lpos l x rank -1", ":14999"},
      {"lrem l 0 x", ":10000"},
      {"ltrim l 1000 -1001", "+OK"},
      {"rpoplpush l l", "$5 14997"},
      {"lpop l 2", "*2 $5 14997 $4 3000"},
      {"llen l", ":3998"},
  });
}

TEST_F(ListCommandsTest, ATrimOfEverythingLeavesThePagesToTheSweep) {
  Fill("l", 600);
  Expect({{"ltrim l 1 0", "+OK"}, {"exists l", ":0"}});
  EXPECT_GT(AuditCollections(records_.stored).orphans, 0U);
}

TEST_F(ListCommandsTest, AnyReadOfAPageMayFail) {
  for (const char* line :
       {"lpush l a", "rpop l 300", "lmpop 1 l left", "rpoplpush l l", "lindex l 9", "lset l 9 a",
        "ltrim l 9 -9", "lpos l a", "linsert l after 300 a", "lrem l 0 x"}) {
    records_.checks_until_caller_goes = INT64_MAX;
    Fill("l", 600);
    int reads = 0;
    do {
      records_.checks_until_caller_goes = reads++;
    } while (Ask(line) == "-the caller has gone" && reads < 100);
    EXPECT_TRUE(reads > 1 && reads < 100) << line;
  }
}

TEST_F(ListCommandsTest, ChangesNothingBeyondALimit) {
  const std::string large(records_.environment.value_bytes_max, 'x');
  std::vector<std::string> push = {"rpush", "l", "a"};
  push.resize(21, large.substr(1));
  records_.Run(push);
  for (const char* line : {"rpush l b ", "lset l 0 ", "linsert l after a "}) {
    EXPECT_THAT(Ask(line + large), StartsWith("-ERR element exceeds")) << line;
  }
  EXPECT_THAT(Ask("lpop l 19"), StartsWith("-ERR the reply would exceed"));
  EXPECT_EQ(Ask("llen l"), ":19");
}

}  // namespace
}  // namespace quorate::redis
