#include <string>
#include <vector>

#include "fmt/format.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/redis/collections/test_audit.h"
#include "server/redis/streams/stream_read.h"
#include "server/redis/test_dialogue.h"

namespace quorate::redis {
namespace {

using ::testing::EndsWith;
using ::testing::HasSubstr;
using ::testing::StartsWith;

class StreamTest : public DialogueTest {
 protected:
  void SetUp() override { records_.environment.wall_us = 5'000'000; }
  void TearDown() override {
    const Audit audit = AuditCollections(records_.stored);
    EXPECT_THAT(audit.faults, ::testing::IsEmpty());
    EXPECT_EQ(audit.orphans, 0U);
  }
  // Makes the stream s with the group g, and the entries 0-1, 0-2 and so on.
  void Fill(size_t entries) {
    Ask("xgroup create s g $ mkstream");
    Exec({entries, "xadd s 0-* f v"});
  }
  static std::string Entry(int sequence) {
    const std::string id = fmt::format("0-{}", sequence);
    return fmt::format("*2 ${} {} *2 $1 f $1 v", id.size(), id);
  }
  // Unlike Ask, this passes a cursor, as outside a MULTI.
  std::string AskAlone(const std::string& line) {
    std::string cursor;
    return OneLine(records_.RunMessage(TestRecords::Message(WordsOf(line)), &cursor));
  }
};

TEST_F(StreamTest, IdsRiseAndIdleTimesStopAtZeroIfTheClockStepsBack) {
  Fill(0);
  EXPECT_EQ(Ask("xadd s * f v"), "$6 5000-0");
  Ask("xreadgroup group g c streams s >");
  records_.environment.wall_us = 1'000'000;
  Expect({
      {"xadd s * f v", "$6 5000-1"},
      {"xpending s g - + 9", "*1 *4 $6 5000-0 $1 c :0 :1"},
      {"xinfo consumers s g", "*1 *6 $4 name $1 c $7 pending :1 $4 idle :0"},
      {"xclaim s g d 1 5000 justid", "*0"},
      {"xclaim s g d 0 5000 justid", "*1 $6 5000-0"},
      {"xsetid s 6000-18446744073709551615", "+OK"},
      {"xadd s * f v", "$6 6001-0"},
  });
}

TEST_F(StreamTest, ReadsAndTrimsAcrossPages) {
  Fill(1000);
  Expect({
      {"xrange s (0-499 + count 2", "*2 " + Entry(500) + " " + Entry(501)},
      {"xrevrange s (0-700 - count 1", "*1 " + Entry(699)},
      {"xread count 9223372036854775807 streams t s 0 0-999", "*1 *2 $1 s *1 " + Entry(1000)},
      {"xtrim s maxlen ~ 901", ":0"},
      {"xtrim s maxlen ~ 0 limit 250", ":200"},
      {"xtrim s minid 0-231", ":30"},
      {"xtrim s minid ~ 0-450", ":170"},
      {"xdel s 0-1 0-500 0-500", ":1"},
      {"xlen s", ":599"},
      {"xadd s maxlen ~ 0 0-* f v", "$6 0-1001"},
      {"xlen s", ":0"},
  });
  EXPECT_EQ(records_.stored.size(), 1U);
}

TEST_F(StreamTest, WaitsOnlyOutsideMultiAndScripts) {
  Fill(1);
  const std::string read = "xreadgroup group g c block 0 streams s s > >";
  EXPECT_EQ(AskAlone(read), "*1 *2 $1 s *1 " + Entry(1));
  Ask("watch s");
  EXPECT_EQ(AskAlone(read), "");
  EXPECT_EQ(AskAlone("xread block 5 streams s $"), "");
  EXPECT_EQ(AskAlone("xread streams s $"), "*-1");
  EXPECT_EQ(Exec({read}), "*1 *-1");
  const CommandSpec& spec = *FindCommand("xread");
  EXPECT_EQ(CheckStreamReadInScript(spec, ArgumentList{"xread", "block", "0", "streams", "s", "0"})
                .message(),
            "ERR xread command is not allowed with BLOCK option from scripts");
  EXPECT_TRUE(CheckStreamReadInScript(spec, ArgumentList{"xread", "streams", "block", "0"}).ok());
}

TEST_F(StreamTest, WritesNothingAfterAnErrorOrWithoutAChange) {
  Fill(2);
  Ask("xreadgroup group g c count 1 streams s >");
  Ask("watch s");
  for (const char* line :
       {"xdel s 0-1 x", "xdel s 9", "xack s g 0-1 x", "xack s g 9", "xtrim s maxlen 2",
        "xreadgroup group g c streams s t > >", "xgroup createconsumer s g c",
        "xautoclaim s g d 9 -", "xgroup destroy s h"}) {
    Ask(line);
  }
  EXPECT_EQ(Exec({}), "*0");
}

TEST_F(StreamTest, CountsAndTimesDeliveries) {
  Fill(4);
  Ask("xreadgroup group g c count 3 streams s >");
  records_.AdvanceUs(50'000);
  Expect({
      {"xdel s 0-2", ":1"},
      {"xreadgroup group g c count 2 streams s 0", "*1 *2 $1 s *2 " + Entry(1) + " *2 $3 0-2 *-1"},
      {"xpending s g idle 50 - + 1 c", "*1 *4 $3 0-2 $1 c :50 :1"},
      {"xautoclaim s g d 50 -", "*3 $3 0-0 *1 " + Entry(3) + " *1 $3 0-2"},
      {"xclaim s g d 0 0-4 force idle 7 retrycount 9", "*1 " + Entry(4)},
      {"xclaim s g d 0 0-3 justid time 5030", "*1 $3 0-3"},
      {"xpending s g - + 9 d", "*2 *4 $3 0-3 $1 d :20 :2 *4 $3 0-4 $1 d :7 :9"},
      {"xgroup delconsumer s g d", ":2"},
  });
  EXPECT_THAT(
      Ask("xinfo stream s full"),
      EndsWith("$9 pel-count :1 $7 pending *1 *4 $3 0-1 $1 c :5050 :2 $9 consumers *1 *8 $4 name "
               "$1 c $9 seen-time :5050 $9 pel-count :1 $7 pending *1 *3 $3 0-1 :5050 :2"));
}

TEST_F(StreamTest, KeepsManyGroupsApart) {
  Fill(1);
  for (int i = 2; i <= 260; ++i) {
    Exec({fmt::format("xgroup create s {} 0", i), fmt::format("xclaim s {} c 0 0-1 force", i)});
  }
  for (int i = 2; i <= 260; ++i) {
    EXPECT_EQ(Exec({fmt::format("xack s {} 0-1", i), fmt::format("xgroup destroy s {}", i)}),
              "*2 :1 :1");
  }
  EXPECT_THAT(Ask("xinfo stream s"), HasSubstr("groups :1 "));
  EXPECT_EQ(records_.stored.size(), 1U);
}

TEST_F(StreamTest, AFullKeyspaceLetsGroupsWorkOffTheirEntries) {
  Fill(1000);
  records_.environment.access = internal::v1::REDIS_ACCESS_WRITE;
  records_.environment.refusal = "OOM full";
  Ask("xreadgroup group g c count 600 streams s >");
  Ask("xreadgroup group g cc streams s >");
  records_.lookups.clear();
  EXPECT_EQ(Ask("xpending s g"), "*4 :1000 $3 0-1 $6 0-1000 *2 *2 $1 c $3 600 *2 $2 cc $3 400");
  EXPECT_LT(records_.lookups.size(), 15U);
  EXPECT_EQ(Exec({"xack s g 0-1", "xgroup create s h 0"}), "-OOM full");
  Expect({
      {"xadd s * f v", "-OOM full"},
      {"xgroup create s h 0", "-OOM full"},
      {"xgroup create s g 0", "-BUSYGROUP Consumer Group name already exists"},
      {"xgroup createconsumer s g new", "-OOM full"},
      {"xgroup createconsumer s g c", ":0"},
      {"xautoclaim s g d 9 - count 3", "*3 $4 0-31 *0 *0"},
      {"xack s g 0-1 0-1000", ":2"},
      {"xgroup delconsumer s g c", ":599"},
      {"xpending s g", "*4 :399 $5 0-601 $5 0-999 *1 *2 $2 cc $3 399"},
      {"xgroup destroy s g", ":1"},
      {"xtrim s maxlen 0", ":1000"},
  });
  EXPECT_EQ(records_.stored.size(), 1U);
}

TEST_F(StreamTest, LimitsEntriesNamesAndReplies) {
  Fill(0);
  const std::string name(1025, 'n');
  for (const std::string& line :
       {"xgroup create s " + name + " 0", "xgroup createconsumer s g " + name,
        "xreadgroup group g " + name + " streams s >", "xclaim s g " + name + " 0 1"}) {
    EXPECT_THAT(Ask(line), EndsWith("(1025 bytes, at most 1024)"));
  }
  const std::string large(1'000'000, 'v');
  EXPECT_THAT(records_.Run({"xadd", "s", "1", large, large}), StartsWith("-ERR element exceeds"));
  for (int i = 0; i < 18; ++i) {
    records_.Run({"xadd", "s", "*", "f", large});
  }
  for (const char* line :
       {"xrange s - +", "xreadgroup group g c streams s >", "xinfo stream s full count 0"}) {
    EXPECT_THAT(Ask(line), StartsWith("-ERR the reply would exceed"));
  }
  EXPECT_EQ(Ask("xpending s g"), "*4 :0 $-1 $-1 *-1");
}

TEST_F(StreamTest, AnyReadOfAPageMayFail) {
  Fill(100);
  Ask("xreadgroup group g c count 60 streams s >");
  for (const char* line :
       {"xinfo stream s", "xinfo stream s full count 0", "xinfo groups s", "xpending s g",
        "xpending s g - + 99 c", "xreadgroup group g c streams s s 0 >", "xdel s 0-7",
        "xautoclaim s g d 0 -", "xclaim s g c 0 0-1 0-99", "xack s g 0-50", "xsetid s 1",
        "xgroup delconsumer s g d", "xadd s maxlen 9 * f v"}) {
    const std::string gone = "-the caller has gone";
    std::string reply = gone;
    for (int reads = 0; reads < 100 && reply == gone; ++reads) {
      records_.checks_until_caller_goes = reads;
      reply = Ask(line);
    }
    EXPECT_NE(reply[0], '-') << line;
  }
}

}  // namespace
}  // namespace quorate::redis
