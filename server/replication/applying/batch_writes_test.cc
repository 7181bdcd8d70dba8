#include "server/replication/applying/batch_writes.h"

#include <string>

#include "gtest/gtest.h"
#include "server/replication/applying/test_replica_data.h"

namespace quorate {
namespace {

using internal::v1::BatchStep;
using internal::v1::Command;

class BatchWritesTest : public ::testing::Test {
 protected:
  BatchStep* AddStep() { return command_.mutable_batch()->add_steps(); }
  void AddPut(const std::string& value) {
    auto* const put = AddStep()->mutable_put();
    put->set_key("a");
    put->set_value(value);
  }
  void AddIncrement() {
    auto* const increment = AddStep()->mutable_increment();
    increment->set_key("a");
    increment->set_delta(1);
  }

  testing::TestReplicaData data_;
  Command command_;
  DeduplicationTable memory_{{.rows_max = 10, .bytes_max = 1000}, {}};
};

TEST_F(BatchWritesTest, AStepFindsWhatThoseBeforeItLeft) {
  AddPut("7");
  AddIncrement();
  AddStep()->mutable_delete_()->set_key("a");
  AddIncrement();
  const auto applied = BatchWrites(data_.data()).ApplySteps(command_, memory_, 5);
  ASSERT_TRUE(applied.ok());
  EXPECT_EQ(applied->result.steps(1).number(), 8);
  EXPECT_TRUE(applied->result.steps(2).existed());
  EXPECT_EQ(applied->result.steps(3).number(), 1);
  EXPECT_EQ(applied->last_stamp, 9u) << "one each";
  EXPECT_EQ(applied->row.step_sequences_size(), 0) << "nobody named them";
  EXPECT_EQ(data_.Read("a")->value, "1");
}

TEST_F(BatchWritesTest, OnlyStepsThatWereNotAnsweredBeforeAreApplied) {
  command_.mutable_request_id()->set_client_id("sixteen bytes id");
  AddIncrement();
  command_.mutable_batch()->mutable_steps(0)->set_sequence(1);
  auto first = BatchWrites(data_.data()).ApplySteps(command_, memory_, 0);
  ASSERT_TRUE(first.ok());
  first->row.set_index(1);
  memory_.Remember(first->row);
  data_.Commit();
  AddIncrement();
  command_.mutable_batch()->mutable_steps(1)->set_sequence(2);
  const auto both = BatchWrites(data_.data()).ApplySteps(command_, memory_, first->last_stamp);
  ASSERT_TRUE(both.ok());
  EXPECT_TRUE(both->result.steps(0).repeated_step());
  EXPECT_EQ(both->result.steps(0).number(), 1);
  EXPECT_EQ(both->result.steps(1).number(), 2);
  ASSERT_EQ(both->row.step_sequences_size(), 1);
  EXPECT_EQ(both->row.step_sequences(0), 2u);
}

TEST_F(BatchWritesTest, AStepUnderTheIdOfAnotherWriteIsRefusedAlone) {
  command_.mutable_request_id()->set_client_id("sixteen bytes id");
  for (int i = 0; i < 3; ++i) {
    AddIncrement();
    BatchStep* const step = command_.mutable_batch()->mutable_steps(i);
    step->set_sequence(static_cast<uint64_t>(i) + 1);
    step->set_request_digest(static_cast<uint32_t>(i));  // the first has none
  }
  auto first = BatchWrites(data_.data()).ApplySteps(command_, memory_, 0);
  ASSERT_TRUE(first.ok());
  first->row.set_index(1);
  memory_.Remember(first->row);
  data_.Commit();
  for (BatchStep& step : *command_.mutable_batch()->mutable_steps()) {
    step.set_request_digest(2);
  }
  const auto again = BatchWrites(data_.data()).ApplySteps(command_, memory_, first->last_stamp);
  ASSERT_TRUE(again.ok());
  EXPECT_TRUE(again->result.steps(0).repeated_step());
  EXPECT_TRUE(again->result.steps(1).reused_step());
  EXPECT_TRUE(again->result.steps(2).repeated_step());
  EXPECT_EQ(again->row.step_sequences_size(), 0);
}

TEST_F(BatchWritesTest, AnAtomicBatchDoesAllOrNothing) {
  command_.mutable_batch()->set_atomic(true);
  AddPut("7");
  auto* const absent = AddStep()->mutable_put();
  absent->set_key("b");
  absent->mutable_condition()->set_if_version("none");
  const auto refused = BatchWrites(data_.data()).ApplyAtomic(command_.batch(), 1);
  ASSERT_TRUE(refused.ok());
  EXPECT_TRUE(refused->steps(0).not_applied());
  EXPECT_TRUE(refused->steps(1).condition_false());
  EXPECT_TRUE(data_.IsUnchanged());
  absent->mutable_condition()->set_if_absent(true);
  ASSERT_TRUE(BatchWrites(data_.data()).ApplyAtomic(command_.batch(), 1).ok());
  EXPECT_EQ(data_.Read("a")->version, data_.Read("b")->version);
}

TEST_F(BatchWritesTest, ACheckGuardsAnAtomicBatchAndWritesNothing) {
  data_.data().Put("lock", {.version = Version::Make(1, 1), .value = "mine"});
  data_.Commit();
  AddPut("1");
  kv::v1::BatchCheck& check = *AddStep()->mutable_check();
  check.set_key("lock");
  check.mutable_condition()->set_if_value("yours");
  const auto refused = BatchWrites(data_.data()).ApplyAtomic(command_.batch(), 5).value();
  EXPECT_TRUE(refused.steps(0).not_applied());
  EXPECT_EQ(refused.steps(1).met_value(), "mine");
  EXPECT_TRUE(data_.IsUnchanged());
  check.mutable_condition()->set_if_value("mine");
  const auto done = BatchWrites(data_.data()).ApplyAtomic(command_.batch(), 6).value();
  EXPECT_EQ(done.steps(1).version(), Version::Make(1, 1).ToBytes());
  EXPECT_EQ(data_.Read("lock").value_or(StoredValue()).version, Version::Make(1, 1));
  EXPECT_TRUE(data_.Read("a").has_value());
}

TEST_F(BatchWritesTest, TouchesWriteOnlySoMuchAndNothingOvertakesTheOneThatIsLeft) {
  const std::string value(BatchWrites::kTouchedBytesMax / 2 + 1, 'v');
  command_.mutable_request_id()->set_client_id("sixteen bytes id");
  for (const char* key : {"b", "a"}) {
    data_.data().Put(key, {.version = Version::Make(1, 1), .value = value});
    auto* const touch = AddStep()->mutable_touch();
    touch->set_key(key);
    touch->set_ttl_ms(1);
  }
  data_.Commit();
  EXPECT_TRUE(
      BatchWrites(data_.data()).ApplyAtomic(command_.batch(), 5).value().answer_too_large());
  EXPECT_TRUE(data_.IsUnchanged());
  AddPut("behind");
  const auto applied = BatchWrites(data_.data()).ApplySteps(command_, memory_, 5).value();
  EXPECT_FALSE(applied.result.steps(0).answer_too_large());
  EXPECT_TRUE(applied.result.steps(1).answer_too_large());
  EXPECT_TRUE(applied.result.steps(2).answer_too_large());
  EXPECT_EQ(applied.row.step_sequences_size(), 1) << "the others can be repeated";
  EXPECT_EQ(data_.Read("b").value_or(StoredValue()).expiry_us, 1000u);
  EXPECT_EQ(data_.Read("a").value_or(StoredValue()).value.size(), value.size());
}

}  // namespace
}  // namespace quorate
