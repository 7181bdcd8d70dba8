#include "tools/kvctl/backup/record_sorter.h"

#include <gtest/gtest.h>

#include <cstddef>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace quorate::kvctl {
namespace {

TEST(RecordSorterTest, GivesTheLastRecordOfEachKeyInOrderWhateverItsMemory) {
  using Pairs = std::vector<std::pair<std::string, std::string>>;
  for (const size_t memory_bytes : {0UZ, 200UZ << 10, 64UZ << 20}) {
    RecordSorter sorter(testing::TempDir(), memory_bytes);
    std::map<std::string, std::string> last;
    for (int i = 0; i < 3000; ++i) {
      kv::v1::StoredRecord record;
      record.set_key(std::string(1, static_cast<char>(i * 37)) + std::to_string(i % 3));
      record.set_value(std::to_string(i));
      last[record.key()] = record.value();
      ASSERT_TRUE(sorter.Add(std::move(record)).ok());
    }
    Pairs sorted;
    const auto take = [&sorted](const kv::v1::StoredRecord& record) {
      sorted.emplace_back(record.key(), record.value());
      return absl::OkStatus();
    };
    ASSERT_TRUE(sorter.Drain(take).ok());
    EXPECT_EQ(sorted, Pairs(last.begin(), last.end())) << memory_bytes;
  }
}

TEST(RecordSorterTest, NeedsItsDirectoryOnlyBeyondItsMemory) {
  EXPECT_TRUE(RecordSorter("/dev/null", 1000).Add({}).ok());
  EXPECT_TRUE(absl::IsResourceExhausted(RecordSorter("/dev/null", 0).Add({})));
}

}  // namespace
}  // namespace quorate::kvctl
