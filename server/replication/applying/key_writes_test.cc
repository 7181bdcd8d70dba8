#include "server/replication/applying/key_writes.h"

#include <limits>
#include <string>

#include "gtest/gtest.h"
#include "server/replication/applying/test_replica_data.h"

namespace quorate {
namespace {

using internal::v1::AppliedResult;
using internal::v1::DeleteCommand;
using internal::v1::IncrementCommand;
using internal::v1::PutCommand;

class KeyWritesTest : public ::testing::Test {
 protected:
  template <class Command>
  AppliedResult Apply(const Command& command) {
    data_.Commit();
    const auto result = KeyWrites(data_.data()).Apply(command, ++stamp_);
    EXPECT_TRUE(result.ok()) << result.status();
    return result.value_or(AppliedResult());
  }
  static PutCommand PutOf(const std::string& value) {
    PutCommand put;
    put.set_key("a");
    put.set_value(value);
    return put;
  }
  static IncrementCommand IncrementOf(int64_t delta) {
    IncrementCommand increment;
    increment.set_key("a");
    increment.set_delta(delta);
    return increment;
  }
  std::string VersionAt(uint64_t stamp) const {
    return Version::Make(testing::TestReplicaData::kEra, stamp).ToBytes();
  }

  testing::TestReplicaData data_;
  uint64_t stamp_ = 0;
};

TEST_F(KeyWritesTest, WhatItsConditionForbidsTellsTheVersionMetAndChangesNothing) {
  PutCommand put = PutOf("1");
  put.mutable_condition()->set_if_absent(true);
  EXPECT_EQ(Apply(put).version(), VersionAt(1));
  const AppliedResult refused = Apply(put);
  EXPECT_TRUE(refused.condition_false());
  EXPECT_EQ(refused.version(), VersionAt(1));
  EXPECT_TRUE(data_.IsUnchanged());
  DeleteCommand command;
  command.set_key("a");
  command.mutable_condition()->set_if_version(VersionAt(2));
  EXPECT_TRUE(Apply(command).condition_false());
  EXPECT_TRUE(data_.IsUnchanged());
  command.mutable_condition()->set_if_version(VersionAt(1));
  EXPECT_TRUE(Apply(command).existed());
  EXPECT_FALSE(data_.Read("a").has_value());
}

TEST_F(KeyWritesTest, AnIncrementThatCannotBeDoneLeavesTheValue) {
  EXPECT_EQ(Apply(IncrementOf(std::numeric_limits<int64_t>::max())).number(),
            std::numeric_limits<int64_t>::max());
  EXPECT_TRUE(Apply(IncrementOf(1)).number_overflow());
  EXPECT_TRUE(data_.IsUnchanged());
  Apply(PutOf("07"));
  EXPECT_TRUE(Apply(IncrementOf(1)).not_a_number());
  EXPECT_EQ(data_.Read("a")->value, "07");
}

TEST_F(KeyWritesTest, AnIncrementSetsATtlOnlyWhereItCreatesTheKey) {
  IncrementCommand increment = IncrementOf(1);
  increment.set_ttl_ms(5);
  Apply(increment);
  data_.age_us = 1000;
  EXPECT_EQ(Apply(increment).number(), 2);
  EXPECT_EQ(data_.Read("a").value_or(StoredValue()).expiry_us, 5000u);
  Apply(PutOf("1"));
  Apply(increment);
  EXPECT_EQ(data_.Read("a").value_or(StoredValue()).expiry_us, 0u);
}

TEST_F(KeyWritesTest, AnAbsentKeyHasNoValueNotEvenAnEmptyOne) {
  PutCommand by_value = PutOf("");
  by_value.mutable_condition()->set_if_value("");
  PutCommand if_present = PutOf("");
  if_present.mutable_condition()->set_if_present(true);
  EXPECT_TRUE(Apply(by_value).condition_false());
  EXPECT_TRUE(Apply(if_present).condition_false());
  Apply(PutOf(""));
  EXPECT_FALSE(Apply(by_value).condition_false());
  EXPECT_FALSE(Apply(if_present).condition_false());
}

TEST_F(KeyWritesTest, LongValuesAreComparedButNotBroughtBack) {
  const std::string value(KeyWrites::kReturnedValueBytesMax + 1, 'v');
  Apply(PutOf(value));
  PutCommand put = PutOf("new");
  for (const std::string& other : {std::string(), value + "v", "w" + value.substr(1)}) {
    put.mutable_condition()->set_if_value(other);
    const AppliedResult refused = Apply(put);
    EXPECT_TRUE(refused.condition_false());
    EXPECT_FALSE(refused.has_met_value());
  }
  put.mutable_condition()->set_if_value(value);
  EXPECT_FALSE(Apply(put).condition_false());
}

TEST_F(KeyWritesTest, AConditionMeetsWhatIsStillInTheBatch) {
  Apply(PutOf("old"));
  Apply(PutOf("new"));
  PutCommand put = PutOf("x");
  put.mutable_condition()->set_if_value("old");
  EXPECT_EQ(KeyWrites(data_.data()).Apply(put, 9).value().met_value(), "new");
}

}  // namespace
}  // namespace quorate
