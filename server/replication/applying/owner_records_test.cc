#include "server/replication/applying/owner_records.h"

#include <string>

#include "gtest/gtest.h"
#include "server/replication/applying/test_replica_data.h"

namespace quorate {
namespace {

using internal::v1::AppliedResult;
using internal::v1::Command;

// One owner.
class Owner {
 public:
  AppliedResult Apply(const Command& command) {
    const auto result = records.Apply(command, ++stamp_, data.data(), &marks);
    EXPECT_TRUE(result.ok()) << result.status();
    return result.value_or(AppliedResult());
  }

  testing::TestReplicaData data;
  OwnerRecords records;
  OwnerRecords::Marks marks;

 private:
  uint64_t stamp_ = 0;
};

// An empty value stands for a deletion.
Command MergeOf(const std::string& key, uint64_t stamp, const std::string& value) {
  Command command;
  command.mutable_merge()->set_key(key);
  command.mutable_merge()->set_version(Version::Make(1, stamp).ToBytes());
  command.mutable_merge()->set_value(value);
  command.mutable_merge()->set_deleted(value.empty());
  command.mutable_merge()->set_placement_epoch(1);
  return command;
}

Command ForgetOf(const std::string& key, uint64_t stamp) {
  Command command;
  auto* const record = command.mutable_forget()->add_records();
  record->set_key(key);
  record->set_version(Version::Make(1, stamp).ToBytes());
  return command;
}

TEST(OwnerRecordsTest, AnyOrderOfMergesLeavesTheSameRecordsAndDigest) {
  Owner one;
  Owner other;
  one.records.KeepDigest().Add({});  // complete: there is nothing yet
  other.records.KeepDigest().Add({});
  const Command older = MergeOf("a", 1, "old");
  const Command newer = MergeOf("a", 2, "new");
  one.Apply(older);
  one.Apply(newer);
  other.Apply(newer);
  EXPECT_EQ(other.Apply(older).version(), newer.merge().version());
  EXPECT_EQ(one.data.Read("a")->value, "new");
  EXPECT_EQ(other.data.Read("a")->value, "new");
  EXPECT_EQ(one.records.KeepDigest().parts(), other.records.KeepDigest().parts());
  EXPECT_EQ(one.records.KeepDigest().records(), 1u);
}

TEST(OwnerRecordsTest, AFencedOwnerTakesNothingThatGoesByAnOlderPlacement) {
  Owner owner;
  Command fence;
  fence.mutable_fence()->set_placement_epoch(5);
  owner.Apply(fence);
  fence.mutable_fence()->set_placement_epoch(4);
  owner.Apply(fence);
  EXPECT_EQ(owner.marks.fence_epoch, 5u) << "it never falls";
  Command merge = MergeOf("a", 1, "x");
  merge.mutable_merge()->set_placement_epoch(4);
  EXPECT_TRUE(owner.Apply(merge).fenced());
  EXPECT_TRUE(owner.data.IsUnchanged());
  merge.mutable_merge()->set_placement_epoch(5);
  EXPECT_FALSE(owner.Apply(merge).fenced());
  EXPECT_FALSE(owner.data.IsUnchanged());
}

TEST(OwnerRecordsTest, ADeletionLeavesAMarkThatIsCountedAndCanBeForgotten) {
  Owner owner;
  owner.Apply(MergeOf("a", 1, "x"));
  owner.Apply(MergeOf("a", 2, ""));
  owner.Apply(MergeOf("a", 2, ""));
  EXPECT_EQ(owner.marks.deletions, 1u) << "a repeat leaves none";
  EXPECT_TRUE(owner.data.Read("a")->deleted);
  owner.Apply(ForgetOf("a", 1));
  EXPECT_TRUE(owner.data.Read("a").has_value()) << "it was written again since";
  owner.Apply(ForgetOf("a", 2));
  EXPECT_FALSE(owner.data.Read("a").has_value());
}

TEST(OwnerRecordsTest, TheOlderOfTwoWritesThatDidNotKnowOfEachOtherIsToldAsLost) {
  Owner owner;
  Command write = MergeOf("a", 2, "x");
  write.mutable_merge()->set_follows(Version::Make(1, 1).ToBytes());
  EXPECT_FALSE(owner.Apply(write).has_lost());
  write.mutable_merge()->set_version(Version::Make(1, 3).ToBytes());
  const AppliedResult result = owner.Apply(write);
  EXPECT_EQ(result.lost().value(), "x");
  EXPECT_EQ(result.lost().kept_version(), write.merge().version());
  write.mutable_merge()->set_follows(write.merge().version());
  write.mutable_merge()->set_version(Version::Make(1, 4).ToBytes());
  EXPECT_FALSE(owner.Apply(write).has_lost()) << "it had read the other";
}

TEST(OwnerRecordsTest, AKeyHasOnlySoManySiblings) {
  Owner owner;
  Command blind;  // knows of no other
  blind.mutable_sibling_write()->set_key("a");
  blind.mutable_sibling_write()->set_value("x");
  for (size_t i = 0; i < OwnerRecords::kSiblingsMax; ++i) {
    EXPECT_FALSE(owner.Apply(blind).too_many_siblings());
  }
  owner.data.Commit();
  EXPECT_TRUE(owner.Apply(blind).too_many_siblings());
  EXPECT_TRUE(owner.data.IsUnchanged());
}

}  // namespace
}  // namespace quorate
