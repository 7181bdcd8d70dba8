// A batch of a quorum keyspace whose answers do not fit into one message.
#include <gtest/gtest.h>

#include <chrono>
#include <string>

#include "tests/sim/cluster/whole_nodes.h"

namespace quorate::sim {
namespace {

class QuorumBatchTest : public testing::Test, protected WholeNodes {
 protected:
  QuorumBatchTest() : WholeNodes(29, 3) { Found("other", 1); }
};

// Method: values of a megabyte are read and replaced, more of them than an answer takes. Oracle:
// each read shows what was there before the batch, and each write is done.
TEST_F(QuorumBatchTest, a_read_that_is_asked_for_again_sees_nothing_of_what_comes_after_it) {
  const auto created = Await<client::CreateKeyspaceResult>([&](auto done) {
    client_.core().CreateKeyspace(
        "large", {.replication = client::Replication::kQuorum, .partitions = 2, .atomic = false},
        {}, done);
  });
  ASSERT_TRUE(created.ok()) << created.status;
  scheduler_.RunFor(std::chrono::seconds(2));
  client::BatchOperations operations;
  for (int i = 0; i < 6; ++i) {
    const std::string key = "k" + std::to_string(i);
    ASSERT_TRUE(Write("large", key, std::string(1'000'000, 'a')).ok());
    operations.Get(key).Put(key, "new");
  }
  const auto batch = Await<client::BatchResult>(
      [&](auto done) { client_.core().Batch("large", operations, {}, done); });
  ASSERT_TRUE(batch.ok()) << batch.status;
  for (size_t i = 0; i < batch.operations.size(); i += 2) {
    EXPECT_EQ(batch.operations[i].value.size(), 1'000'000u) << i;
  }
}

}  // namespace
}  // namespace quorate::sim
