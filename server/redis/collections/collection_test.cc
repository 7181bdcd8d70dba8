#include "server/redis/collections/collection.h"

#include <sstream>
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/redis/collections/collection_header.h"
#include "server/redis/collections/test_audit.h"
#include "server/redis/test_dialogue.h"

namespace quorate::redis {
namespace {

// The keys h, l, s, z and x are collections with pages.
class CollectionTest : public DialogueTest {
 protected:
  CollectionTest() {
    for (int i = 1; i <= 40; ++i) {
      for (const char* line :
           {"hset h @ v", "rpush l @", "sadd s @", "zadd z # @", "xadd x # f @"}) {
        Ask(Filled(line, i));
      }
    }
    Ask("xgroup create x g 0");
    Ask("xreadgroup group g c count 30 streams x >");
  }
  static std::string Filled(const std::string& line, int number) {
    const std::string text = std::to_string(number);
    return absl::StrReplaceAll(line, {{"#", text}, {"@", text + std::string(100, '.')}});
  }
  Audit SoundAudit() {
    Audit audit = AuditCollections(records_.stored);
    EXPECT_THAT(audit.faults, ::testing::IsEmpty());
    return audit;
  }
};

TEST_F(CollectionTest, RenameAndMoveKeepThePagesAndDeleteLeavesThem) {
  const size_t pages = SoundAudit().live_pages;
  Expect({{"rename l m", "+OK"}, {"move z 1", ":1"}, {"llen m", ":40"}, {"type m", "+list"}});
  EXPECT_EQ(SoundAudit().live_pages, pages);
  Expect({{"del m", ":1"}, {"set h text", "+OK"}, {"rename s x", "+OK"}});
  EXPECT_EQ(SoundAudit().live_pages + SoundAudit().orphans, pages + 3);
}

TEST_F(CollectionTest, CopyHasItsOwnPagesAndTheTtl) {
  Expect({{"expire z 100", ":1"},
          {"copy z y", ":1"},
          {"zremrangebyrank z 0 29", ":30"},
          {"ttl z", ":100"},
          {"ttl y", ":100"},
          {Filled("zrank y @", 20), ":19"}});
  EXPECT_EQ(SoundAudit().orphans, 0U);
  EXPECT_GT(std::stoi(Ask("memory usage y").substr(1)), 8000);
}

TEST_F(CollectionTest, MissingPageIsAnErrorAndTheKeyCanStillBeDeleted) {
  records_.stored.erase(PageKey(CollectionIdOf(records_.stored[StoredKey(0, "l")].value), 1));
  EXPECT_THAT(Ask("lpop l"), ::testing::HasSubstr("missing or damaged"));
  Expect({{"llen l", ":40"}, {"del l", ":1"}});
}

TEST_F(CollectionTest, CommandThatHoldsTooMuchChangesNothing) {
  records_.environment.held_bytes_max = 15'000;
  EXPECT_THAT(Ask("copy l m"), ::testing::HasSubstr("MiB of memory"));
  EXPECT_EQ(Exec({"lpos l none", "lpos l none", "exists m"}), "*3 $-1 $-1 :0");
}

// The keys l, z and x have 2000 elements, and a removal of most of them needs several runs.
class RangeRemovalTest : public CollectionTest {
 protected:
  RangeRemovalTest() {
    std::vector<std::string> lines;
    for (int i = 41; i <= 2000; ++i) {
      lines.insert(lines.end(), {Filled("rpush l @@@", i), Filled("zadd z # @", i),
                                 Filled("xadd x # f @@@", i)});
    }
    Exec(lines);
  }
  // Returns nothing if the command goes on.
  std::string Step(const std::string& line) {
    records_.environment.held_bytes_max = 800'000;
    const std::string reply = records_.RunMessage(TestRecords::Message(WordsOf(line)), &cursor_);
    records_.environment.held_bytes_max = kHeldBytesMax;
    EXPECT_NE(reply.empty(), cursor_.empty());
    return OneLine(reply);
  }
  std::string Finish(const std::string& line) {
    std::string reply;
    for (int i = 0; i < 1000 && reply.empty(); ++i) {
      reply = Step(line);
    }
    return reply;
  }

  std::string cursor_;
};

TEST_F(RangeRemovalTest, StepsRemoveWhatOneRunWould) {
  const auto before = records_.stored;
  const std::vector<std::string> reads{"lrange l 0 -1", "zrange z 0 -1", "xrange x - +"};
  for (const char* line :
       {"zremrangebyscore z (7 60", "zremrangebyrank z 0 49", "zremrangebyrank z -60 -9",
        "zremrangebyrank z -1990 70", "zremrangebyrank z 1950 9999", "zremrangebyrank z 9 -1940",
        "ltrim l 900 999", "ltrim l -1200 -1100", "ltrim l -9 9999", "ltrim l 0 9",
        "xtrim x maxlen 7", "xtrim x minid 1800", "xtrim x maxlen ~ 0 limit 1750"}) {
    SCOPED_TRACE(line);
    records_.stored = before;
    const std::string reply = Ask(line);
    const std::string rest = Exec(reads);
    records_.stored = before;
    EXPECT_EQ(Step(line), "");
    EXPECT_EQ(Finish(line), reply);
    EXPECT_TRUE(Exec(reads) == rest);
    EXPECT_EQ(SoundAudit().orphans, 0U);
  }
}

TEST_F(RangeRemovalTest, SmallRemovalsAndThoseOfEverythingAreAtomic) {
  EXPECT_EQ(Step("zremrangebyrank z 0 19"), ":20");
  EXPECT_EQ(Step("zremrangebyscore z -inf inf"), ":1980");
  EXPECT_EQ(Step("ltrim l 300 -300"), "+OK");
  EXPECT_EQ(Step("xtrim x maxlen 1500"), ":500");
}

TEST_F(RangeRemovalTest, MembersThatLeaveTheRangeMeanwhileStay) {
  EXPECT_EQ(Step("zremrangebyrank z 1940 -1"), "");
  Ask("zpopmin z 10");
  EXPECT_EQ(Finish("zremrangebyrank z 1940 -1"), ":50");
  EXPECT_EQ(Ask("zcount z 11 1950"), ":1940");
}

TEST_F(RangeRemovalTest, EndsAlthoughOthersRefillTheRange) {
  const auto before = records_.stored;
  std::string reply;
  for (int i = 0; i < 100 && reply.empty(); ++i) {
    records_.stored = before;
    reply = Step("ltrim l 0 0");
  }
  EXPECT_THAT(reply, ::testing::StartsWith("-ERR the range grows"));
}

TEST_F(CollectionTest, ReadsAndClaimsAddABoundedNumberOfConsumers) {
  std::vector<std::string> reads(10'010, "xreadgroup group g ");
  for (size_t i = 0; i < reads.size(); ++i) {
    reads[i] += std::to_string(i) + " streams x 0";
  }
  Exec(reads);
  Exec({"xclaim x g new 0 1", "xclaim x g newer 0 1", "xack x g 1"});
  EXPECT_THAT(Ask("xinfo groups x"), ::testing::HasSubstr("consumers :10001 "));
}

TEST_F(CollectionTest, LongCommandOnOneRecordNoticesThatItsCallerHasGone) {
  Ask("sadd one a");
  records_.checks_until_caller_goes = 10;
  EXPECT_EQ(Ask("srandmember one -10000"), "-the caller has gone");
}

// The executor aborts a command at any page that is not in memory.
TEST_F(CollectionTest, CommandsSurviveAFailureAtEachPage) {
  const auto before = records_.stored;
  std::istringstream lines(
      "copy x y; hgetall h; hrandfield h; hrandfield h -9 withvalues; hrandfield h 9; "
      "hscan h 0; hdel h @; hincrby h n 1; lpop l 30; rpop l; lmove l l left right; "
      "lrem l 0 @; linsert l after @ v; lindex l 9; lset l 9 v; ltrim l 19 20; lpos l @; "
      "spop s; spop s 30; smove s t @; sinterstore s s s; sunion s s; sdiff s s; "
      "zincrby z 9 @; zrevrank z @; zpopmax z 30; zrange z 5 35 byscore limit 9 9; "
      "zrangestore z z 5 35; zlexcount z [1 [3; zremrangebyscore z 5 35; zunionstore z 2 z s; "
      "zinter 2 z s; xadd x maxlen 5 * f v; xdel x 1 #; xsetid x 99; xread streams x 5; "
      "xreadgroup group g d streams x >; xreadgroup group g c streams x 0; xack x g #; "
      "xpending x g; xpending x g - + 30 c; xclaim x g d 0 #; xautoclaim x g d 0 0; "
      "xinfo stream x; xinfo stream x full; xinfo groups x; xinfo consumers x g; "
      "xgroup delconsumer x g c; xgroup destroy x g");
  for (std::string line; std::getline(lines, line, ';');) {
    SCOPED_TRACE(line);
    records_.stored = before;
    std::string reply = "-";
    for (int pages = 0; pages < 100 && reply.starts_with('-'); ++pages) {
      records_.checks_until_caller_goes = pages;
      reply = Ask(Filled(line, 20));
    }
    EXPECT_NE(reply[0], '-') << reply;
    SoundAudit();
  }
}

}  // namespace
}  // namespace quorate::redis
