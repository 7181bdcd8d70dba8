#include "tools/kvctl/output/row_list.h"

#include "gtest/gtest.h"

namespace quorate::kvctl {
namespace {

TEST(RowListTest, OneDescriptionGivesTableAndJson) {
  RowList rows({"size", "keyspace", "exact", "leader", "keys", "note"});
  rows.Add({{"name", "a", "keyspace"},
            {"bytes", 2048, "size", "2 KiB"},
            {"exact", true},
            {"leader", nullptr},
            {"keys", 7},
            {"nodes", std::vector{1, 2}},
            TableOnly("note", "new")});
  EXPECT_EQ(rows.table().Tabbed(/*head=*/false), "2 KiB\ta\tyes\t-\t7\tnew\n");
  EXPECT_EQ(rows.json().dump(),
            R"([{"name":"a","bytes":2048,"exact":true,"leader":null,"keys":7,"nodes":[1,2]}])");
}

TEST(RowListTest, NoRowsGiveAHeadAndAnEmptyArray) {
  const RowList rows({"node", "zone"});
  EXPECT_EQ(rows.table().Tabbed(/*head=*/true), "node\tzone\n");
  EXPECT_EQ(rows.json().dump(), "[]");
}

}  // namespace
}  // namespace quorate::kvctl
