#include "tools/kvctl/import/importer.h"

#include <deque>
#include <utility>
#include <vector>

#include "gtest/gtest.h"

namespace quorate::kvctl {
namespace {

using client::Outcome;
using client::Reason;
using client::WriteResult;
using std::chrono::minutes;
using std::chrono::seconds;

client::RequestId Id(uint64_t sequence) { return {.sequence = sequence}; }

WriteResult Done() { return {}; }

WriteResult Failed(Reason reason, Outcome outcome = Outcome::kNotDone, uint64_t sequence = 0) {
  WriteResult result;
  result.outcome = outcome;
  result.reason = reason;
  result.status = absl::UnavailableError("no leader now");
  if (sequence != 0) {
    result.request_id = Id(sequence);
  }
  return result;
}

// The test holds the puts and the clock.
class ImporterTest : public ::testing::Test {
 protected:
  struct Sent {
    Record record;
    std::optional<client::RequestId> request_id;
    client::Handler<WriteResult> handler;
    Ttl ttl;
  };

  Importer Make() {
    return Importer(
        [this](const Record& record, const client::WriteOptions& options,
               client::Handler<WriteResult> handler) {
          sent_.push_back({record, options.request_id, std::move(handler), options.ttl});
        },
        {.timeout = seconds(60),
         .inflight = 4,
         .cluster_time = absl::UnixEpoch(),
         .stalled = [this](const std::string& why) { stalled_(why); },
         .now = [this] { return now_; }});
  }
  // Answers the oldest put.
  void Answer(WriteResult result) {
    Sent oldest = std::move(sent_.front());
    sent_.pop_front();
    oldest.handler(std::move(result));
  }

  std::deque<Sent> sent_;
  std::vector<std::string> reported_;
  std::function<void(const std::string&)> stalled_ = [](const std::string&) {};
  Importer::SteadyClock::time_point now_{};
};

TEST_F(ImporterTest, ARecordOfUnknownOutcomeIsTriedAgainUnderItsRequestId) {
  Importer importer = Make();
  ASSERT_TRUE(importer.Put({"a", "1"}, 1));
  ASSERT_TRUE(importer.Put({"b", "2"}, 2));
  Answer(Done());
  for (int i = 0; i < 4; ++i) {
    now_ += seconds(60);
    Answer(Failed(Reason::kCannotServe, Outcome::kUnknown, 7));
    ASSERT_EQ(sent_.size(), 1u);
    EXPECT_EQ(sent_.front().record.key, "b");
    EXPECT_EQ(sent_.front().record.value, "2");
    EXPECT_EQ(sent_.front().request_id, Id(7));
  }
  Answer(Done());
  importer.WaitForAll();
  EXPECT_TRUE(importer.failure().ok());
  EXPECT_EQ(importer.counts().records, 2u);
  EXPECT_EQ(importer.counts().unknown, 0u);
}

TEST_F(ImporterTest, ARecordThatIsNotDoneIsANewWrite) {
  Importer importer = Make();
  ASSERT_TRUE(importer.Put({"a", "1"}, 1));
  now_ += seconds(60);
  Answer(Failed(Reason::kDeadline, Outcome::kNotDone, 7));
  ASSERT_EQ(sent_.size(), 1u);
  EXPECT_FALSE(sent_.front().request_id.has_value());
  now_ += seconds(60);
  Answer(Failed(Reason::kOverloaded));
  ASSERT_EQ(sent_.size(), 1u);
  Answer(Done());
  EXPECT_EQ(importer.counts().records, 1u);
}

TEST_F(ImporterTest, EachAttemptHasTheTimeThatIsLeftAndAnExpiredRecordIsLeftOut) {
  Importer importer = Make();
  const absl::Time end = absl::UnixEpoch() + absl::Seconds(150);
  now_ += seconds(10);
  ASSERT_TRUE(importer.Put({.key = "a", .value = "1", .ttl = minutes(5), .expires_at = end}, 1));
  EXPECT_EQ(sent_.front().ttl, seconds(140));
  now_ += seconds(60);
  Answer(Failed(Reason::kDeadline, Outcome::kUnknown, 7));
  ASSERT_EQ(sent_.size(), 1u);
  EXPECT_EQ(sent_.front().ttl, seconds(80));
  now_ += seconds(80);
  Answer(Failed(Reason::kCannotServe));
  ASSERT_TRUE(sent_.empty());
  importer.WaitForAll();
  EXPECT_TRUE(importer.failure().ok());
  EXPECT_EQ(importer.counts().expired, 1u);
  EXPECT_EQ(importer.counts().records, 0u);
  EXPECT_EQ(importer.done_in_order(), 1u);
}

// Too few owners of a quorum keyspace are there, say, or the client has enough in flight: it says
// so inside the call, of a repeat too. Oracle: nothing is put again there, however often it is
// refused.
TEST_F(ImporterTest, WhatIsRefusedAtOnceIsTriedAgainAfterAPause) {
  const std::vector<WriteResult> refusals = {Failed(Reason::kCannotServe),
                                             Failed(Reason::kOverloaded), Failed(Reason::kDeadline),
                                             Failed(Reason::kOverloaded, Outcome::kUnknown, 7)};
  for (const WriteResult& refusal : refusals) {
    int asked = 0;
    int inside = 0;
    Importer importer(
        [&](const Record&, const client::WriteOptions&, client::Handler<WriteResult> handler) {
          EXPECT_EQ(++inside, 1);
          handler(++asked < 3 ? refusal : Done());
          --inside;
        },
        {.timeout = seconds(60), .inflight = 4});
    ASSERT_TRUE(importer.Put({"a", "1"}, 1));
    EXPECT_EQ(asked, 1);
    importer.WaitForAll();
    EXPECT_EQ(asked, 3);
    EXPECT_EQ(importer.counts().records, 1u);
  }
}

// Method: the first record rests, and holds its place meanwhile. Oracle: the second one waits until
// that is free; one that is larger than the bound goes alone.
TEST_F(ImporterTest, HoldsNoMoreBytesThanItsBound) {
  std::string order;
  Importer importer(
      [&](const Record& record, const client::WriteOptions&, client::Handler<WriteResult> handler) {
        order += record.key;
        handler(order == "a" ? Failed(Reason::kOverloaded) : Done());
      },
      {.timeout = seconds(60), .inflight = 4, .inflight_bytes = 100});
  ASSERT_TRUE(importer.Put({"a", std::string(60, 'v')}, 1));
  ASSERT_TRUE(importer.Put({"b", std::string(60, 'v')}, 2));
  ASSERT_TRUE(importer.Put({"c", std::string(200, 'v')}, 3));
  importer.WaitForAll();
  EXPECT_EQ(order, "aabc");
}

TEST_F(ImporterTest, ARefusedBatchBlamesOnlyItsBadRecord) {
  Importer importer(
      [](const Record& record, const client::WriteOptions&, client::Handler<WriteResult> handler) {
        handler(record.key == "bad" ? Failed(Reason::kInvalidArgument) : Done());
      },
      {.timeout = seconds(60),
       .inflight = 4,
       .gather = [this](const Record& record, const client::WriteOptions&,
                        client::Handler<WriteResult> handler) {
         sent_.push_back({record, std::nullopt, std::move(handler)});
       }});
  ASSERT_TRUE(importer.Put({"good", "1"}, 1) && importer.Put({"bad", "2"}, 2));
  Answer(Failed(Reason::kInvalidArgument));
  Answer(Failed(Reason::kInvalidArgument));
  EXPECT_EQ(importer.counts().records, 1u);
  EXPECT_EQ(importer.counts().refused, 1u);
}

TEST_F(ImporterTest, PatienceEndsWhenNothingGetsOn) {
  Importer importer = Make();
  ASSERT_TRUE(importer.Put({"a", "1"}, 1));
  ASSERT_TRUE(importer.Put({"b", "2"}, 2));
  ASSERT_TRUE(importer.Put({"c", "3"}, 3));
  now_ += minutes(4);
  Answer(Failed(Reason::kCannotServe, Outcome::kUnknown, 7));  // a again, behind the others
  Answer(Done());
  now_ += minutes(4);  // since b
  Answer(Failed(Reason::kDeadline, Outcome::kUnknown, 8));
  now_ += minutes(1);
  Answer(Failed(Reason::kCannotServe, Outcome::kUnknown, 7));
  EXPECT_FALSE(importer.failure().ok());
  EXPECT_EQ(importer.failure().request_id, Id(7));
  EXPECT_EQ(importer.failure().status.message(), "line 1, key a: no leader now");
  EXPECT_FALSE(importer.Put({"d", "4"}, 4));
  Answer(Failed(Reason::kDeadline, Outcome::kUnknown, 8));
  importer.WaitForAll();
  EXPECT_EQ(importer.counts().records, 1u);
  EXPECT_EQ(importer.counts().unknown, 2u);
  EXPECT_TRUE(sent_.empty());
}

TEST_F(ImporterTest, NobodyWasEverReached) {
  Importer importer = Make();
  ASSERT_TRUE(importer.Put({"a", "1"}, 1));
  Answer(Failed(Reason::kUnreachable));
  EXPECT_EQ(importer.failure().reason, Reason::kUnreachable);
  EXPECT_EQ(importer.counts().refused, 1u);
}

TEST_F(ImporterTest, ReachedOnceIsTriedAgain) {
  Importer importer = Make();
  ASSERT_TRUE(importer.Put({"a", "1"}, 1));
  Answer(Done());
  ASSERT_TRUE(importer.Put({"b", "2"}, 2));
  now_ += seconds(60);
  Answer(Failed(Reason::kUnreachable));
  ASSERT_EQ(sent_.size(), 1u);
  Answer(Done());
  EXPECT_EQ(importer.counts().records, 2u);
}

TEST_F(ImporterTest, WhatTimeCannotMendEndsItAtOnce) {
  for (const Reason reason : {Reason::kInvalidArgument, Reason::kKeyspaceNotFound, Reason::kCorrupt,
                              Reason::kRequestIdExpired, Reason::kCancelled}) {
    Importer importer = Make();
    ASSERT_TRUE(importer.Put({"a", "1"}, 1));
    Answer(Failed(reason));
    EXPECT_EQ(importer.failure().reason, reason);
    EXPECT_FALSE(importer.Put({"b", "2"}, 2));
    EXPECT_TRUE(sent_.empty());
  }
}

TEST_F(ImporterTest, AStandstillIsToldOnce) {
  Importer importer = Make();
  stalled_ = [this](const std::string& why) {
    reported_.push_back(why);
    now_ += seconds(60);
    Answer(Failed(Reason::kCannotServe, Outcome::kUnknown, 7));  // no second word of it
    Answer(Done());
  };
  for (const uint64_t line : {1, 2}) {
    ASSERT_TRUE(importer.Put({"a", "1"}, line));
    now_ += seconds(60);
    Answer(Failed(Reason::kCannotServe, Outcome::kUnknown, 7));
    importer.WaitForAll();
  }
  EXPECT_EQ(reported_, (std::vector<std::string>{"line 1, key a: no leader now",
                                                 "line 2, key a: no leader now"}));
}

}  // namespace
}  // namespace quorate::kvctl
