#include "server/replication/applying/request_digest.h"

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "proto/error_detail.h"
#include "proto/feature_level.h"
#include "server/replication/applying/deduplication_table.h"
#include "server/replication/applying/request.h"

namespace quorate {
namespace {

class RequestDigestTest : public ::testing::Test {
 protected:
  using Command = internal::v1::Command;

  static Command NamedPut(const std::string& key, const std::string& value) {
    Command command;
    command.mutable_request_id()->set_client_id("sixteen bytes id");
    command.mutable_put()->set_key(key);
    command.mutable_put()->set_value(value);
    return command;
  }
  static uint32_t DigestOf(Command command, uint32_t level = kRequestDigestsFrom) {
    SetRequestDigests(level, &command);
    return command.request_digest();
  }
  static void AddGet(const std::string& key, uint32_t position, internal::v1::BatchCommand* batch) {
    internal::v1::BatchStep* const step = batch->add_steps();
    step->set_get(key);
    step->set_position(position);
  }
};

TEST_F(RequestDigestTest, DiffersByKindKeyValueDeltaAndCondition) {
  std::vector<Command> writes = {NamedPut("ab", ""), NamedPut("a", "b"), NamedPut("a", "c")};
  const auto another = [&writes] { return &writes.emplace_back(NamedPut("a", "b")); };
  another()->mutable_put()->mutable_condition()->set_if_absent(true);
  another()->mutable_put()->mutable_condition()->set_if_present(true);
  another()->mutable_put()->mutable_condition()->set_if_value("x");
  another()->mutable_put()->mutable_condition()->set_if_value("y");
  another()->mutable_delete_()->set_key("a");
  another()->mutable_touch()->set_key("a");
  another()->mutable_increment()->set_delta(1);
  another()->mutable_increment()->set_delta(2);
  std::set<uint32_t> digests = {0};
  for (const Command& write : writes) {
    EXPECT_TRUE(digests.insert(DigestOf(write)).second) << write.ShortDebugString();
  }
}

TEST_F(RequestDigestTest, IgnoresWhatARetryMayChange) {
  const uint32_t digest = DigestOf(NamedPut("a", "b"));
  Command retry = NamedPut("a", "b");
  retry.mutable_put()->set_ttl_ms(5);
  retry.mutable_put()->mutable_condition()->Clear();
  EXPECT_EQ(DigestOf(retry), digest);

  Command batch = retry;
  internal::v1::BatchStep* const step = batch.mutable_batch()->add_steps();
  step->set_position(7);
  *step->mutable_put() = retry.put();
  SetRequestDigests(kRequestDigestsFrom, &batch);
  EXPECT_EQ(step->request_digest(), digest);
}

TEST_F(RequestDigestTest, OfATransactionDependsOnPositionsButNotOnPartitions) {
  internal::v1::BatchCommand whole;
  internal::v1::BatchCommand outer;
  internal::v1::BatchCommand inner;
  for (uint32_t position = 0; position < 3; ++position) {
    AddGet(std::to_string(position), position, &whole);
    AddGet(std::to_string(position), position, position == 1 ? &inner : &outer);
  }
  const uint32_t digest = AddToDigest(AddToDigest(0, outer), inner);
  EXPECT_EQ(AddToDigest(0, whole), digest);
  whole.mutable_steps(0)->set_position(1);
  whole.mutable_steps(1)->set_position(0);
  EXPECT_NE(AddToDigest(0, whole), digest);
}

TEST_F(RequestDigestTest, NothingIsRefusedWithoutBothDigests) {
  EXPECT_EQ(DigestOf(NamedPut("a", "b"), kRequestDigestsFrom - 1), 0U);
  EXPECT_FALSE(AreOfDifferentWrites(0, 1));
  EXPECT_FALSE(AreOfDifferentWrites(1, 0));
  EXPECT_FALSE(AreOfDifferentWrites(1, 1));
  EXPECT_TRUE(AreOfDifferentWrites(1, 2));
}

TEST_F(RequestDigestTest, PutsThatShareAnEntryKeepTheirDigestsAndAreRefusedAlone) {
  Command one = NamedPut("a", "b");
  one.set_request_digest(10);
  Command two = NamedPut("c", "d");
  two.mutable_request_id()->set_sequence(1);
  two.set_request_digest(20);
  WriteRequest first(GroupId(1), one, {}, [](const absl::StatusOr<WriteAnswer>&) {});
  WriteRequest second(GroupId(1), two, {}, [](const absl::StatusOr<WriteAnswer>&) {});
  ASSERT_TRUE(first.Absorb(second));
  EXPECT_EQ(first.command().batch().steps(0).request_digest(), 10U);
  EXPECT_EQ(first.command().batch().steps(1).request_digest(), 20U);
  absl::StatusOr<WriteAnswer> answer = WriteAnswer{};
  answer->result.add_steps();
  answer->result.add_steps()->set_reused_step(true);
  EXPECT_TRUE(first.PartOf(answer).ok());
  const absl::Status refused = second.PartOf(answer).status();
  EXPECT_EQ(ReasonOf(refused), kv::v1::REASON_INVALID_FIELD);
  EXPECT_EQ(OutcomeOf(refused), kv::v1::OUTCOME_NOT_DONE);
}

TEST_F(RequestDigestTest, ACopyCarriesTheDigestOfEachStep) {
  internal::v1::RequestRow row;
  row.mutable_request_id()->set_client_id("sixteen bytes id");
  for (const uint32_t sequence : {1U, 2U}) {
    row.add_step_sequences(sequence);
    row.add_digests(10 * sequence);
    row.mutable_result()->add_steps();
  }
  DeduplicationTable source({.rows_max = 10, .bytes_max = 1000}, {});
  source.Restore(row);
  const internal::v1::CarriedRequests carried = source.Newest(1000, 0);
  DeduplicationTable target({.rows_max = 10, .bytes_max = 1000}, {});
  for (const internal::v1::RequestRow& each : carried.rows()) {
    target.Restore(each);
  }
  EXPECT_EQ(target.Find(row.request_id(), 1).digest, 10U);
  EXPECT_EQ(target.Find(row.request_id(), 2).digest, 20U);
}

}  // namespace
}  // namespace quorate
