#include "server/service/known_fields.h"

#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "kv/v1/key_value.pb.h"
#include "proto/error_detail.h"

namespace quorate {
namespace {

// As a client of a later version would send it.
void AddField77(google::protobuf::Message* message) {
  message->GetReflection()->MutableUnknownFields(message)->AddVarint(77, 1);
}

std::string UnknownPathIn(const google::protobuf::Message& request) {
  return DetailOf(CheckAllKnown(request)).value_or(kv::v1::ErrorDetail()).field();
}

TEST(KnownFieldsTest, NamesTheNumberOfAnUnknownField) {
  kv::v1::PutRequest put;
  put.set_key("k");
  put.mutable_header()->set_read_mode(kv::v1::READ_MODE_ANY);
  put.mutable_condition()->set_if_absent(true);
  EXPECT_TRUE(CheckAllKnown(put).ok());
  AddField77(put.mutable_condition());
  const absl::Status refused = CheckAllKnown(put);
  EXPECT_EQ(ReasonOf(refused), kv::v1::REASON_INVALID_FIELD);
  EXPECT_EQ(OutcomeOf(refused), kv::v1::OUTCOME_NOT_DONE);
  EXPECT_EQ(UnknownPathIn(put), "condition.77");
  EXPECT_THAT(std::string(refused.message()), testing::HasSubstr("field 77 of kv.v1.Condition"));
  EXPECT_TRUE(CheckOwnFieldsKnown(put, "").ok());
  AddField77(&put);
  EXPECT_EQ(DetailOf(CheckOwnFieldsKnown(put, "put."))->field(), "put.77");
}

TEST(KnownFieldsTest, LooksIntoEachOperationOfABatch) {
  kv::v1::BatchRequest batch;
  batch.add_operations()->mutable_get()->set_key("a");
  AddField77(batch.add_operations()->mutable_put());
  EXPECT_EQ(UnknownPathIn(batch), "operations[1].put.77");
  batch.mutable_operations(0)->Clear();
  AddField77(batch.mutable_operations(0));
  EXPECT_EQ(UnknownPathIn(batch), "operations[0].77") << "a kind of operation";
}

TEST(KnownFieldsTest, RefusesAnUnknownValueOfAnEnum) {
  kv::v1::DeleteRequest remove;
  kv::v1::RequestHeader* header = remove.mutable_header();
  header->GetReflection()->SetEnumValue(header, header->GetDescriptor()->FindFieldByName("quorum"),
                                        77);
  EXPECT_EQ(UnknownPathIn(remove), "header.quorum");
}

}  // namespace
}  // namespace quorate
