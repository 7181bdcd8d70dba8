#include "tools/kvctl/redis/key_reader.h"

#include <gtest/gtest.h>

#include "tools/kvctl/redis/key_comparison.h"
#include "tools/kvctl/redis/key_names.h"

namespace quorate::kvctl {
namespace {

RedisReply PieceOfList(int64_t length, const std::string& element, bool is_first) {
  RedisReply reply{.elements = {{.text = "list"},
                                {.integer = -1},
                                {.elements = std::vector(16, RedisReply{.text = element})},
                                {.integer = length},
                                {.text = element}}};
  reply.elements.resize(is_first ? 4 : 5);
  return reply;
}

uint64_t DigestOfCopySteps(const std::vector<RedisCommand>& steps) {
  CopyDigest digest;
  for (const RedisCommand& words : steps) {
    digest.Add({words});
  }
  return digest.value;
}

TEST(KeyReaderTest, GivesUpAListWhoseIndexesShift) {
  for (const auto& [length, element] : {std::pair(900, 'a'), {899, 'a'}, {900, 'b'}}) {
    KeyReader reader("k", {.text = "list"}, false, true);
    reader.Ask();
    reader.Take(PieceOfList(900, "a", true));
    reader.Ask();
    reader.Take(PieceOfList(length, {element}, false));
    EXPECT_EQ(absl::IsAborted(reader.status()), length != 900 || element != 'a');
  }
}

TEST(KeyReaderTest, AsksForOneElementBeforeItGivesUp) {
  const RedisReply error{RedisReply::Type::kError, "ERR too large"};
  KeyReader reader("k", {.text = "set"}, true, true);
  reader.Take(error);
  ASSERT_TRUE(reader.wants_more());
  EXPECT_EQ(reader.Ask().commands.back(), (RedisCommand{"SSCAN", "k", "0", "COUNT", "1"}));
  reader.Take(error);
  EXPECT_EQ(reader.status().message(), error.text);
}

TEST(KeyReaderTest, NamesAModulesType) {
  EXPECT_EQ(KeyReader("k", {.text = "ReJSON-RL"}, true, true).status().message(),
            "its type ReJSON-RL is not supported");
}

TEST(CopyStepTest, LimitsPiecesByStepsAndBytes) {
  EXPECT_EQ(CopyPieceSize(std::vector(1001, CopyStep{{"SADD", "a"}})), kCopyPieceStepsMax);
  EXPECT_EQ(CopyPieceSize(std::vector(2, CopyStep{{"SADD", std::string(kCopyPieceBytesMax, 'a')}})),
            1U);
}

TEST(CopyStepTest, DigestIgnoresOnlyWhatServersMayChoose) {
  EXPECT_EQ(DigestOfCopySteps({{"ZADD", "0.1", "a"}, {"ZADD", "-0", "b"}}),
            DigestOfCopySteps({{"ZADD", "0", "b"}, {"ZADD", "0.10000000000000001", "a"}}));
  EXPECT_NE(DigestOfCopySteps({{"RPUSH", "a"}, {"RPUSH", "b"}}),
            DigestOfCopySteps({{"RPUSH", "b"}, {"RPUSH", "a"}}));
  EXPECT_NE(DigestOfCopySteps({{"HSET", "ab", "c"}}), DigestOfCopySteps({{"HSET", "a", "bc"}}));
}

TEST(KeyNamesTest, TemporaryKeyIsNewAndSharesTheSlot) {
  EXPECT_EQ(RedisSlotOf("a{123456789}b"), 0x31c3U);  // the example in Redis Cluster's specification
  for (const char* key : {"", "a", "{tag}a", "{}a", "a}b", "a{b"}) {
    const std::string temporary = TemporaryKeyFor(key);
    EXPECT_EQ(RedisSlotOf(temporary), RedisSlotOf(key));
    EXPECT_TRUE(IsTemporaryKey(temporary));
    EXPECT_NE(temporary, TemporaryKeyFor(key));
  }
}

TEST(KeyComparisonTest, ToleratesTtlsThatEndAlmostTogether) {
  const auto due = [](double seconds) { return KeySummary{.type = "set", .due_seconds = seconds}; };
  EXPECT_EQ(KeyDifference(due(500), due(520), 100), "");
  EXPECT_EQ(KeyDifference(due(500), due(540), 100), "ttl");
  EXPECT_EQ(KeyDifference({}, due(101), 100), "");
  EXPECT_EQ(KeyDifference({}, due(140), 100), "extra");
  EXPECT_EQ(KeyDifference(due(101), {}, 100), "missing");
}

TEST(KeyProblemsTest, CountsWhatItCannotList) {
  KeyProblems problems;
  for (uint32_t i = 0; i <= KeyProblems::kListedMax; ++i) {
    EXPECT_TRUE(problems.Add(i, "k", "why"));
  }
  EXPECT_FALSE(problems.Add(0, "k", "again"));
  EXPECT_EQ(problems.unlisted, 1U);
}

}  // namespace

}  // namespace quorate::kvctl
