#include "tools/kvctl/import/put_batcher.h"

#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "tools/kvctl/import/importer.h"

namespace quorate::kvctl {
namespace {

TEST(PutBatcherTest, ABatchLeavesWhenItIsFullOfRecordsOrOfBytes) {
  std::vector<size_t> sizes;
  PutBatcher batcher([&](const auto& batch, auto) { sizes.push_back(batch.all().size()); }, 3);
  for (const size_t bytes :
       {size_t{1}, size_t{1}, size_t{1}, size_t{9}, PutBatcher::kBytesMax - 9}) {
    batcher.Put({.key = "k", .value = std::string(bytes, 'v')}, [](client::WriteResult) {});
  }
  EXPECT_EQ(sizes, (std::vector<size_t>{3, 1}));
  batcher.Flush();
  batcher.Flush();
  EXPECT_EQ(sizes, (std::vector<size_t>{3, 1, 1}));
}

TEST(PutBatcherTest, APutOfUnknownOutcomeIsRepeatedAloneUnderItsIdAndHoldsTheMarkBack) {
  client::RequestId id;
  id.sequence = 7;
  PutBatcher batcher(
      [&id](const client::BatchOperations& batch, client::Handler<client::BatchResult> handler) {
        client::BatchResult result;
        result.operations.resize(batch.all().size());
        result.operations[1].outcome = client::Outcome::kUnknown;
        result.operations[1].reason = client::Reason::kDeadline;
        result.operations[1].request_id = id;
        handler(std::move(result));
      },
      100);
  std::vector<std::string> alone;
  Importer importer(
      [&](const Record& record, const client::WriteOptions& options, auto handler) {
        alone.push_back(record.key + " " + options.request_id.value().ToString());
        client::WriteResult refused;
        refused.outcome = client::Outcome::kNotDone;
        refused.reason = client::Reason::kRefused;
        handler(refused);
      },
      {.inflight = 10,
       .gather = [&](const Record& record, const auto&,
                     auto handler) { batcher.Put(record, std::move(handler)); },
       .flush = [&] { batcher.Flush(); }});
  for (const char* key : {"a", "b", "c"}) {
    ASSERT_TRUE(importer.Put({.key = key, .value = ""}, 1));
  }
  importer.WaitForAll();
  EXPECT_EQ(alone, std::vector<std::string>{"b " + id.ToString()});
  EXPECT_EQ(importer.counts().records, 2u);
  EXPECT_EQ(importer.done_in_order(), 1u);
}

}  // namespace
}  // namespace quorate::kvctl
