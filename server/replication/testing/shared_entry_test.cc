// Puts that reach a leader in one turn share a log entry, and each is answered as if it were alone.
#include <string>
#include <vector>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "proto/error_detail.h"
#include "server/replication/testing/test_cluster.h"

namespace quorate::testing {
namespace {

using ::testing::ElementsAre;

class SharedEntryTest : public ::testing::Test {
 protected:
  static constexpr uint64_t kTimeUs = 1'700'000'000'000'000;

  SharedEntryTest() { cluster_.Begin(); }

  static PutArguments Put(uint64_t sequence, char client = 'a', uint64_t time_us = kTimeUs) {
    return {.key = "k",
            .value = std::to_string(sequence),
            .id = MakeRequestId(client, sequence, time_us)};
  }
  // Sends the puts together. Returns the number of each one's entry, counted from the first.
  std::vector<uint64_t> EntriesOf(const std::vector<PutArguments>& puts) {
    std::vector<PendingAnswer<WriteAnswer>> pending;
    pending.reserve(puts.size());
    for (const PutArguments& put : puts) {
      pending.push_back(cluster_.Put(1, put));
    }
    answers_.clear();
    std::vector<uint64_t> entries;
    for (const auto& each : pending) {
      answers_.push_back(cluster_.Await(each).value());
      entries.push_back(answers_.back().applied_index - answers_.front().applied_index);
    }
    return entries;
  }

  TestCluster cluster_{3, {.request_rows_max = 8}};
  std::vector<WriteAnswer> answers_;
};

TEST_F(SharedEntryTest, EachHasItsOwnVersionAndIsAppliedOnceOnEveryReplica) {
  ASSERT_THAT(EntriesOf({Put(1), Put(2), Put(4)}), ElementsAre(0, 0, 0));
  const std::vector<WriteAnswer> first = answers_;
  EXPECT_LT(first[0].result.version(), first[1].result.version());
  EXPECT_LT(first[1].result.version(), first[2].result.version());

  ASSERT_THAT(EntriesOf({Put(2), Put(3), Put(4)}), ElementsAre(0, 0, 0));
  EXPECT_TRUE(answers_[0].repeated && !answers_[1].repeated && answers_[2].repeated);
  EXPECT_EQ(answers_[0].result.version(), first[1].result.version());
  EntriesOf({Put(1)});
  EXPECT_TRUE(answers_[0].repeated);
  EXPECT_EQ(answers_[0].result.version(), first[0].result.version());
  ASSERT_TRUE(cluster_.AwaitConvergence());
  for (uint64_t node = 1; node <= 3; ++node) {
    EXPECT_EQ(cluster_.node(node)
                  .data->Get(ReplicaId(100 + node), "k")
                  .value()
                  .value_or(StoredValue())
                  .value,
              "3");
  }
}

TEST_F(SharedEntryTest, ARetryInTheSameTurnIsRecognized) {
  EXPECT_THAT(EntriesOf({Put(1), Put(2), Put(2)}), ElementsAre(0, 0, 1));
  EXPECT_TRUE(answers_[2].repeated);
}

TEST_F(SharedEntryTest, OtherClientsTimesConditionsAndLargeValuesGetOtherEntries) {
  PutArguments conditional = Put(4, 'b', kTimeUs + 1);
  conditional.condition.set_if_present(true);
  PutArguments large = Put(6, 'b', kTimeUs + 1);
  large.value.resize(32 << 10);
  EXPECT_THAT(EntriesOf({Put(1),
                         Put(2, 'b'),
                         Put(3, 'b', kTimeUs + 1),
                         conditional,
                         Put(5, 'b', kTimeUs + 1),
                         large,
                         {.key = "no", .value = "id"},
                         {.key = "no", .value = "id"}}),
              ElementsAre(0, 1, 2, 3, 4, 5, 6, 6));
}

TEST_F(SharedEntryTest, AForgottenIdEndsAsUnknown) {
  for (uint64_t sequence = 1; sequence <= 10; ++sequence) {
    EntriesOf({Put(sequence, 'a', kTimeUs + sequence / 3)});
  }
  const auto retries = {cluster_.Put(1, Put(1)), cluster_.Put(1, Put(2))};
  for (const auto& retry : retries) {
    EXPECT_EQ(ReasonOf(cluster_.Await(retry).status()), kv::v1::REASON_REQUEST_ID_EXPIRED);
  }
}

TEST_F(SharedEntryTest, AllEndAsUnknownWhenTheirLeaderIsCutOff) {
  cluster_.Isolate(1);
  const auto puts = {cluster_.Put(1, Put(1)), cluster_.Put(1, Put(2))};
  for (const auto& put : puts) {
    EXPECT_EQ(DetailOf(cluster_.Await(put).status()).value_or(kv::v1::ErrorDetail()).outcome(),
              kv::v1::OUTCOME_UNKNOWN);
  }
}

}  // namespace
}  // namespace quorate::testing
