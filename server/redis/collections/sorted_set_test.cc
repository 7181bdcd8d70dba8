#include "server/redis/collections/sorted_set.h"

#include <cmath>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "server/redis/collections/test_audit.h"
#include "server/redis/test_dialogue.h"

namespace quorate::redis {
namespace {

// The key z holds a, b and c with the scores 1, 2 and 3.
class SortedSetTest : public DialogueTest {
 protected:
  SortedSetTest() { Ask("zadd z 1 a 2 b 3 c"); }
  void TearDown() override {
    EXPECT_EQ(AuditCollections(records_.stored).faults, std::vector<std::string>());
  }
  // Adds the members from 1000 to before `end`. A score is the member times `factor`.
  void Fill(const std::string& key, int end, int factor = 1) {
    std::vector<std::string> words{"zadd", key};
    for (int i = 1000; i < end; ++i) {
      words.insert(words.end(), {std::to_string(i * factor), std::to_string(i)});
    }
    records_.Run(words);
  }
};

TEST_F(SortedSetTest, PackedScoresKeepOrderAndValue) {
  std::string before;
  for (const double score : {-HUGE_VAL, -1e308, -1.5, -5e-324, 0.0, 5e-324, 0.1, 1e308, HUGE_VAL}) {
    EXPECT_LT(before, PackScore(score));
    before = PackScore(score);
    EXPECT_EQ(UnpackScore(before), score);
  }
  EXPECT_EQ(PackScore(-0.0), std::string("\x80\0\0\0\0\0\0\0", 8));
}

TEST_F(SortedSetTest, AddObeysItsOptions) {
  Expect({{"zadd z nx 9 a 0.1 d", ":1"},
          {"zadd z xx ch 5 b 5 e", ":1"},
          {"zadd z gt ch 0 a inf c", ":1"},
          {"zadd z lt incr 0 a", "$-1"},
          {"zincrby z -inf c", "-ERR resulting score is not a number (NaN)"},
          {"zadd z 7 a 1e999 b", "-ERR value is not a valid float"},
          {"zmscore z a c d e", "*4 $1 1 $3 inf $19 0.10000000000000001 $-1"},
          {"zincrby z -0 e", "$2 -0"},
          {"zscore z e", "$1 0"},
          {"zrank z b", ":3"},
          {"zrevrank z b", ":1"},
          {"zrem z a a x", ":1"},
          {"zcard z", ":4"}});
}

TEST_F(SortedSetTest, ReadsRanges) {
  Expect({{"zrevrange z 0 1", "*2 $1 c $1 b"},
          {"zrange z -9223372036854775808 9223372036854775807", "*3 $1 a $1 b $1 c"},
          {"zrangebyscore z (1 inf limit 1 9223372036854775807", "*1 $1 c"},
          {"zrangebyscore z 1 3 limit -1 1", "*0"},
          {"zrevrangebyscore z 3 1 limit 2 -1 withscores", "*2 $1 a $1 1"},
          {"zrangebylex z (a [b", "*1 $1 b"},
          {"zrevrangebylex z + [b", "*2 $1 c $1 b"},
          {"zcount z 3 1", ":0"},
          {"zlexcount none [a [b", ":0"},
          {"zrangestore z z (3 0 byscore rev limit 0 1", ":1"},
          {"zrandmember z", "$1 b"}});
}

TEST_F(SortedSetTest, ShapesRepliesForResp3) {
  records_.resp3 = true;
  Expect({{"zrange z 0 0 withscores", "*1 *2 $1 a ,1"},
          {"zscan z 0 match a", "*2 $1 0 *2 $1 a $1 1"},
          {"zpopmin z", "*2 $1 a ,1"},
          {"zpopmax z 1", "*1 *2 $1 c ,3"},
          {"zrandmember z 1 withscores", "*1 *2 $1 b ,2"},
          {"zmpop 2 none z min count 9223372036854775807", "*2 $1 z *1 *2 $1 b ,2"},
          {"zmpop 1 z max", "_"},
          {"exists z", ":0"}});
}

TEST_F(SortedSetTest, CombinesSetsOfBothKinds) {
  Expect({{"sadd s c d", ":2"},
          {"zunion 2 z s", "*4 $1 a $1 d $1 b $1 c"},
          {"zinter 2 z s weights 2 10 withscores", "*2 $1 c $2 16"},
          {"zinter 2 z s weights inf -inf withscores", "*2 $1 c $1 0"},
          {"zinter 2 z s aggregate min withscores", "*2 $1 c $1 1"},
          {"zintercard 2 z z limit 2", ":2"},
          {"zdiff 2 s z", "*1 $1 d"},
          {"expire z 10", ":1"},
          {"zunionstore z 2 z z", ":3"},
          {"ttl z", ":-1"},
          {"zdiffstore s 2 z s", ":2"},
          {"zscore s b", "$1 4"},
          {"zinterstore z 2 z none", ":0"},
          {"exists z", ":0"}});
}

TEST_F(SortedSetTest, WritesThatChangeNothingSpareAWatch) {
  Ask("watch z none");
  Expect({{"zadd z 1 a", ":0"},
          {"zrem z x", ":0"},
          {"zpopmin z 0", "*0"},
          {"zpopmin none", "*0"},
          {"zremrangebyscore z 7 8", ":0"},
          {"zdiffstore none 2 z z", ":0"}});
  EXPECT_EQ(Exec({}), "*0");
}

TEST_F(SortedSetTest, LargeSetsNeedFewReads) {
  Fill("big", 4000);
  Fill("lex", 4000, 0);
  for (const auto& [line, reply] : std::vector<std::pair<std::string, std::string>>{
           {"zrank big 3000", ":2000"},
           {"zcount big (1100 3900", ":2800"},
           {"zrangebyscore big -inf inf limit 2000 1", "*1 $4 3000"},
           {"zlexcount lex [2 (3", ":1000"},
           {"zintercard 2 big z", ":0"},
           {"zremrangebyrank big 1 -2", ":2998"},
           {"zremrangebylex lex - +", ":3000"}}) {
    records_.lookups.clear();
    EXPECT_EQ(Ask(line), reply);
    EXPECT_LE(records_.lookups.size(), 16U) << line;
  }
  Expect({{"zmscore big 1000 1001 3999", "*3 $4 1000 $-1 $4 3999"}});
  EXPECT_GT(AuditCollections(records_.stored).orphans, 100U);
}

TEST_F(SortedSetTest, SurvivesAFailureAtEachPage) {
  Fill("big", 1200);
  for (const auto& [line, expected] :
       std::vector<std::pair<std::string, std::string>>{{"zlexcount big [105 [115", ":100"},
                                                        {"zrevrank big 1100", ":99"},
                                                        {"zinterstore big 2 big big", ":200"},
                                                        {"zdiff 2 big big", "*0"},
                                                        {"zincrby big 999 1000", "$4 2999"},
                                                        {"zpopmax big", "*2 $4 1000 $4 2999"},
                                                        {"zremrangebyscore big 2100 (2200", ":50"},
                                                        {"zremrangebyrank big 30 -31", ":89"}}) {
    std::string reply = "-the caller has gone";
    for (int pages = 0; pages < 100 && reply == "-the caller has gone"; ++pages) {
      records_.checks_until_caller_goes = pages;
      reply = Ask(line);
    }
    EXPECT_EQ(reply, expected) << line;
  }
}

TEST_F(SortedSetTest, LimitsLeaveTheSetUnchanged) {
  constexpr size_t kMebibyte = size_t{1} << 20;
  EXPECT_TRUE(records_.Run({"zadd", "z", "9", "a", "1", std::string(kMebibyte, 'm')})
                  .starts_with("-ERR element exceeds"));
  EXPECT_TRUE(Ask("zunionstore " + std::string(5000, 'k') + " 1 z").starts_with("-ERR key exc"));
  std::vector<std::string> words{"zadd", "z"};
  for (char letter = 'a'; letter < 'a' + 18; ++letter) {
    words.insert(words.end(), {"5", std::string(kMebibyte - 1, letter)});
  }
  records_.Run(words);
  for (const char* line : {"zpopmin z 99", "zunion 1 z"}) {
    EXPECT_TRUE(Ask(line).starts_with("-ERR the reply would exceed")) << line;
  }
  EXPECT_TRUE(Ask("zunion 12 z z z z z z z z z z z z").starts_with("-ERR the command needs more"));
  Expect({{"zscore z a", "$1 1"}, {"zcard z", ":21"}});
}

}  // namespace
}  // namespace quorate::redis
