#include "server/storage/state_row.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>

#include "internal/v1/cluster_state.pb.h"
#include "server/storage/data_store.h"
#include "server/storage/log_store.h"
#include "server/storage/node_records.h"
#include "server/storage/test_folder.h"

namespace quorate {
namespace {

std::vector<std::string> PartsOfText(const std::string& text) {
  std::vector<std::string_view> parts;
  EXPECT_TRUE(StateRow::Of(text, &parts).has_value());
  return {parts.begin(), parts.end()};
}

class StateRowTest : public testing::Test {
 protected:
  StateRowTest() {
    Write(row_.Begin("base"));
    Write(row_.Append({"one", "two"}));
    Write(row_.Append({"three"}));
  }
  void Write(const std::string& text) {
    for (const auto& [name, content] : StateRecordsOf(text)) {
      if (content) {
        records_[name] = *content;
      } else {
        records_.erase(name);
      }
    }
  }
  absl::StatusOr<std::string> Read() {
    return ReadStateText([this](const std::string& name) {
      return records_.contains(name) ? std::optional(records_[name]) : std::nullopt;
    });
  }
  void ExpectDamage(const std::string& words) {
    const absl::Status status = Read().status();
    EXPECT_TRUE(absl::IsDataLoss(status)) << status;
    EXPECT_THAT(status.ToString(), testing::HasSubstr(words));
  }

  StateRow row_;
  std::map<std::string, std::string> records_;
};

TEST_F(StateRowTest, WhoHasReadARowGoesOnWithIt) {
  std::vector<std::string_view> parts;
  const std::string text = Read().value();
  StateRow read = StateRow::Of(text, &parts).value();
  Write(read.Append({"four"}));
  EXPECT_THAT(PartsOfText(Read().value()),
              testing::ElementsAre("base", "one", "two", "three", "four"));
  Write(read.Begin("new base"));
  EXPECT_THAT(PartsOfText(Read().value()), testing::ElementsAre("new base"));
  EXPECT_EQ(records_.size(), 2u) << "nothing is left of the row before";
}

TEST_F(StateRowTest, AWholeStateTakesThePlaceOfARow) {
  Write("whole");
  EXPECT_EQ(Read().value(), "whole");
  std::vector<std::string_view> parts;
  EXPECT_FALSE(StateRow::Of("whole", &parts).has_value());
}

TEST_F(StateRowTest, AnyRecordThatIsMissingIsNamed) {
  const auto all = records_;
  ASSERT_EQ(all.size(), 5u);
  for (const auto& [name, content] : all) {
    records_ = all;
    records_.erase(name);
    ExpectDamage("record " + name + " is missing");
  }
}

TEST_F(StateRowTest, APartOfAnotherRowOrPlaceIsNoticed) {
  const auto all = records_;
  records_["cluster/0"] = "an earlier base";
  ExpectDamage("records cluster/0 to cluster/3 are not those that were written");
  records_ = all;
  std::swap(records_["cluster/1"], records_["cluster/2"]);
  ExpectDamage("are not those that were written");
  records_ = all;
  records_["cluster"].pop_back();
  ExpectDamage("record cluster cannot be read");
}

// Released versions parse this record and refuse a format above 1, in both stores.
TEST_F(StateRowTest, WhoKnowsNoRowsFindsAStateOfALaterFormat) {
  internal::v1::ClusterState state;
  ASSERT_TRUE(state.ParseFromString(records_["cluster"]));
  EXPECT_EQ(state.format(), 2u);
  EXPECT_EQ(state.epoch(), 0u);
}

TEST(StateRowInStoresTest, BothKeepItOverARestartAndNameWhatIsMissing) {
  constexpr ReplicaId kMeta(7);
  const TestFolder folder;
  StateRow row;
  std::unique_ptr<LogStore> log;
  std::unique_ptr<DataStore> data;
  const auto open = [&] {
    log.reset();
    data.reset();
    log = LogStore::Open({.path = folder.Sub("log")}).value();
    data = DataStore::Open({.path = folder.Sub("data")}).value();
  };
  const auto write = [&](const std::string& text) {
    ASSERT_TRUE(NodeRecords(log.get()).SaveClusterCache(text).ok());
    ApplyBatch batch;
    batch.PutClusterState(kMeta, text);
    ASSERT_TRUE(data->Apply(batch).ok());
  };
  open();
  write(row.Begin("old"));
  write(row.Append({"a", "b", "c"}));
  write(row.Begin("base"));
  write(row.Append({"one"}));
  open();
  const std::string text = NodeRecords(log.get()).LoadClusterCache().value();
  EXPECT_THAT(PartsOfText(text), testing::ElementsAre("base", "one"));
  EXPECT_EQ(data->LoadClusterState(kMeta).value(), text);
  EXPECT_EQ(log->GetNodeRecord("cluster/2").value(), std::nullopt);

  (void)row.Append({"lost"});
  write(row.Append({"behind it"}));
  for (const absl::Status& status : {NodeRecords(log.get()).LoadClusterCache().status(),
                                     data->LoadClusterState(kMeta).status()}) {
    EXPECT_TRUE(absl::IsDataLoss(status)) << status;
    EXPECT_THAT(status.ToString(), testing::HasSubstr("record cluster/2 is missing"));
  }
}

}  // namespace
}  // namespace quorate
