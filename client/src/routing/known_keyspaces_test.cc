#include "client/src/routing/known_keyspaces.h"

#include <string>
#include <vector>

#include "gtest/gtest.h"

namespace quorate::client {
namespace {

// A state of that epoch with these keyspaces, of one partition each.
kv::v1::GetClusterStateResponse StateWith(uint64_t epoch, const std::vector<std::string>& names,
                                          bool named_only = true) {
  kv::v1::GetClusterStateResponse state;
  state.set_epoch(epoch);
  state.set_named_only(named_only);
  for (const std::string& name : names) {
    auto* const keyspace = state.add_keyspaces();
    keyspace->set_name(name);
    keyspace->add_partitions()->set_group_id(epoch);
  }
  return state;
}

uint64_t GroupOf(const KnownKeyspaces& known, const std::string& name) {
  const KnownKeyspaces::Entry* const entry = known.Find(name);
  return entry == nullptr ? 0 : entry->partitions.at(0).group;
}

TEST(KnownKeyspacesTest, EachIsAsOfTheAnswerThatToldOfIt) {
  KnownKeyspaces known;
  known.Take(StateWith(5, {"a"}), {"a"});
  known.Take(StateWith(3, {"b"}), {"b"});
  EXPECT_EQ(known.AsOf("a"), 5u);
  EXPECT_EQ(known.AsOf("b"), 3u) << "a node that is behind still tells what was unknown";
  EXPECT_EQ(known.AsOf("c"), 0u);
  known.Take(StateWith(4, {"a", "b"}), {"a", "b"});
  EXPECT_EQ(GroupOf(known, "a"), 5u);
  EXPECT_EQ(GroupOf(known, "b"), 4u);
}

TEST(KnownKeyspacesTest, ANodeThatIsBehindBringsNothingBack) {
  KnownKeyspaces known;
  known.Take(StateWith(3, {"a", "b"}), {"a", "b"});
  known.Take(StateWith(5, {}), {"a"});
  known.Remove("b", 5);
  known.Take(StateWith(4, {"a", "b"}), {"a", "b"});
  EXPECT_EQ(known.Find("a"), nullptr);
  EXPECT_EQ(known.Find("b"), nullptr);
  known.Take(StateWith(6, {"a", "b"}), {"a", "b"});
  EXPECT_EQ(GroupOf(known, "a"), 6u) << "made anew";
  EXPECT_EQ(GroupOf(known, "b"), 6u);
}

TEST(KnownKeyspacesTest, AWholeStateTellsOfAllNames) {
  KnownKeyspaces known;
  known.Take(StateWith(3, {"a"}), {"a"});
  known.Take(StateWith(4, {"b"}, /*named_only=*/false), {"b"});
  EXPECT_EQ(known.Find("a"), nullptr);
  EXPECT_EQ(GroupOf(known, "b"), 4u);
  EXPECT_EQ(known.AsOf("c"), 4u) << "there was none";
}

TEST(KnownKeyspacesTest, NamesThatDoNotExistAreNotKeptForEver) {
  KnownKeyspaces known;
  known.Take(StateWith(3, {"a"}), {"a"});
  size_t kept = 0;
  for (int i = 0; i < 5000; ++i) {
    known.Take(StateWith(3, {}), {"x" + std::to_string(i)});
  }
  for (int i = 0; i < 5000; ++i) {
    kept += known.AsOf("x" + std::to_string(i)) != 0 ? 1 : 0;
  }
  EXPECT_LE(kept, 1000u);
  EXPECT_EQ(GroupOf(known, "a"), 3u);
}

// Method: a keyspace for each job, which somebody else drops afterwards.
TEST(KnownKeyspacesTest, KeyspacesThatOthersDropAreNotKeptForEver) {
  KnownKeyspaces known;
  known.Take(StateWith(1, {"a"}, /*named_only=*/false), {});
  uint64_t epoch = 1;
  for (int i = 0; i < 20000; ++i) {
    const std::string name = "job" + std::to_string(i);
    known.Take(StateWith(++epoch, {name}), {name});
    EXPECT_EQ(GroupOf(known, name), epoch);
  }
  size_t kept = 0;
  for (int i = 0; i < 20000; ++i) {
    kept += known.Find("job" + std::to_string(i)) != nullptr ? 1 : 0;
  }
  EXPECT_LE(kept, 5000u);
  EXPECT_EQ(known.AsOf("a"), 0u) << "forgotten is not absent";
  EXPECT_EQ(known.AsOf("job0"), 0u);
}

}  // namespace
}  // namespace quorate::client
