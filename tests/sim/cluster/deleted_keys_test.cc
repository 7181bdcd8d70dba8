// Scans that begin in front of very many deleted keys.
#include <gtest/gtest.h>

#include <chrono>
#include <string>
#include <vector>

#include "fmt/format.h"
#include "tests/sim/cluster/whole_nodes.h"

namespace quorate::sim {
namespace {

using std::chrono::milliseconds;

class DeletedKeysScanTest : public testing::Test, protected WholeNodes {
 protected:
  DeletedKeysScanTest() : WholeNodes(31, 3) { Found("other", 1); }

  // Of keys that were never there, too, each owner of a quorum keyspace keeps a tombstone.
  void DeleteKeys(const std::string& keyspace, int count) {
    for (int i = 0; i < count; i += 1000) {
      client::BatchOperations operations;
      for (int j = i; j < i + 1000; ++j) {
        operations.Delete(fmt::format("job-{:06}", j));
      }
      const auto batch = Await<client::BatchResult>(
          [&](auto done) { client_.core().Batch(keyspace, operations, {}, done); });
      ASSERT_TRUE(batch.ok()) << batch.status;
    }
  }
};

// Method: a page of the smallest size, which owners answer with a hundred tombstones at a time, in
// far less time than all of them take; keys are written behind the scan and in front of it. Oracle:
// page by page the scan gets there, and shows each key once.
TEST_F(DeletedKeysScanTest, AScanWithLittleTimeGetsBehindThem) {
  const auto created = Await<client::CreateKeyspaceResult>([&](auto done) {
    client_.core().CreateKeyspace(
        "jobs", {.replication = client::Replication::kQuorum, .partitions = 2, .atomic = false}, {},
        done);
  });
  ASSERT_TRUE(created.ok()) << created.status;
  scheduler_.RunFor(std::chrono::seconds(2));
  DeleteKeys("jobs", 20'000);
  ASSERT_TRUE(Write("jobs", "job-9", "last").ok());
  std::vector<std::string> keys;
  client::ScanOptions options;
  options.timeout = milliseconds(25);
  options.limit = 1;
  options.page_bytes = 1;
  int pages = 0;
  do {
    const auto page = Await<client::ScanPage>(
        [&](auto done) { client_.core().Scan("jobs", {.prefix = "job-"}, options, done); });
    ASSERT_TRUE(page.ok()) << "page " << pages << ": " << page.status;
    for (const client::ScanEntry& entry : page.entries) {
      keys.push_back(entry.key);
    }
    options.page_token = page.next_page_token;
    if (++pages == 2) {
      ASSERT_TRUE(Write("jobs", "job-000000", "behind").ok());
      ASSERT_TRUE(Write("jobs", "job-019990", "in front").ok());
    }
  } while (!options.page_token.empty());
  EXPECT_EQ(keys, (std::vector<std::string>{"job-019990", "job-9"}));
  EXPECT_GT(pages, 3);
}

}  // namespace
}  // namespace quorate::sim
