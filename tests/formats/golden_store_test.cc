// Method: opens a copy of a folder that an earlier build wrote (tests/formats/v1, v2, v3). Oracle:
// all that golden_content.h says is there, byte for byte. A failure means that data of users would
// be lost or refused: give the format a new number and keep reading the old one.
#include <gtest/gtest.h>

#include <filesystem>

#include "server/cluster/state/stored_state.h"
#include "server/storage/data_store.h"
#include "server/storage/log_store.h"
#include "server/storage/test_folder.h"
#include "tests/formats/golden_content.h"

namespace quorate::golden {
namespace {

class GoldenStoreTest : public testing::TestWithParam<std::string> {
 protected:
  GoldenStoreTest() {
    std::filesystem::copy(std::string(QUORATE_GOLDEN_FOLDER) + "/" + GetParam(), folder_.Sub("old"),
                          std::filesystem::copy_options::recursive);
  }
  static void ExpectClusterState(const std::string& text) {
    if (GetParam() < "v3") {
      EXPECT_EQ(text, kClusterState);
      return;
    }
    internal::v1::ClusterState state;
    ASSERT_TRUE(StoredState::Read(text, &state).ok());
    EXPECT_EQ(state.SerializeAsString(), Encoded<internal::v1::ClusterState>(kStateAfterRow));
  }

  TestFolder folder_;
};

TEST_P(GoldenStoreTest, LogOpens) {
  auto store = LogStore::Open({.path = folder_.Sub("old/log")});
  ASSERT_TRUE(store.ok()) << store.status();
  EXPECT_EQ((*store)->DurableBatch(), 2u);
  // The head of format 1 does not hold the membership; that of v2 was written without one.
  const raft::Configuration founding{.voters = {kReplica}, .outgoing = {}, .learners = {}};
  const auto log = (*store)->OpenGroup(kGroup, kReplica, founding);
  ASSERT_TRUE(log.ok()) << log.status();
  EXPECT_EQ((*log)->CompactedConfiguration(),
            GetParam() == "v1" ? founding : raft::Configuration());
  EXPECT_EQ((*log)->InitialHardState(), kHardState);
  const std::vector<raft::Entry> expected = Entries();
  const auto entries = (*log)->Entries(raft::LogIndex(1), (*log)->LastIndex(), SIZE_MAX);
  ASSERT_TRUE(entries.ok()) << entries.status();
  ASSERT_EQ(entries->size(), expected.size());
  for (size_t i = 0; i < expected.size(); ++i) {
    EXPECT_EQ((*entries)[i].term, expected[i].term);
    EXPECT_EQ((*entries)[i].kind, expected[i].kind);
    ASSERT_EQ((*entries)[i].payload == nullptr, expected[i].payload == nullptr);
    if (expected[i].payload) {
      EXPECT_EQ(*(*entries)[i].payload, *expected[i].payload);
    }
  }
  const NodeRecords records(store->get());
  EXPECT_EQ(records.LoadIdentity().value(), Identity());
  ExpectClusterState(records.LoadClusterCache().value());
}

TEST_P(GoldenStoreTest, DataOpens) {
  auto store = DataStore::Open({.path = folder_.Sub("old/data")});
  ASSERT_TRUE(store.ok()) << store.status();
  const auto value = (*store)->Get(kReplica, "key");
  ASSERT_TRUE(value.ok() && value->has_value()) << value.status();
  EXPECT_EQ((*value)->version, kVersion);
  EXPECT_EQ((*value)->value, "value");
  EXPECT_EQ((*value)->expiry_us, 12u);
  // The sum covers an expiry, which no node of these formats ever stored. Without, it is theirs.
  const ReplicaChecksum with_expiry = (*store)->Checksum((*store)->Snapshot(), kReplica).value();
  ApplyBatch batch;
  batch.PutValue(kReplica, "key", {.version = kVersion, .value = "value"});
  ASSERT_TRUE((*store)->Apply(batch).ok());
  const ReplicaChecksum checksum = (*store)->Checksum((*store)->Snapshot(), kReplica).value();
  EXPECT_NE(with_expiry, checksum);
  EXPECT_EQ(checksum.keys, 2u);
  EXPECT_EQ(checksum.hash, 0x49088575a73ec65cu);
  EXPECT_EQ((*store)->LoadMeta(kReplica).value()->applied_index(), 3u);
  const auto rows = (*store)->LoadRequestRows(kReplica).value();
  ASSERT_EQ(rows.size(), 1u);
  EXPECT_EQ(rows[0].row.request_id().sequence(), 6u);
  EXPECT_EQ(rows[0].row.result().version(), kVersion.ToBytes());
  ExpectClusterState((*store)->LoadClusterState(kReplica).value());
}

INSTANTIATE_TEST_SUITE_P(Formats, GoldenStoreTest, testing::Values("v1", "v2", "v3"),
                         [](const auto& format) { return format.param; });

}  // namespace
}  // namespace quorate::golden
