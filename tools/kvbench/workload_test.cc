#include "tools/kvbench/workload.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <numeric>
#include <vector>

namespace quorate::kvbench {
namespace {

constexpr size_t kKeys = 1000;
constexpr int kDraws = 100'000;

Workload WorkloadOf(OperationKind operation, size_t keys = kKeys) {
  Options options;
  options.operation = operation;
  options.keys = keys;
  return Workload(options);
}

TEST(WorkloadTest, MixesRequestsAsYcsbDoes) {
  struct Case {
    OperationKind operation;
    std::array<double, 4> shares;  // updates, inserts, scans, read-modify-writes
  };
  for (const Case& each : std::vector<Case>{{OperationKind::kYcsbA, {0.5, 0, 0, 0}},
                                            {OperationKind::kYcsbB, {0.05, 0, 0, 0}},
                                            {OperationKind::kYcsbC, {0, 0, 0, 0}},
                                            {OperationKind::kYcsbD, {0, 0.05, 0, 0}},
                                            {OperationKind::kYcsbE, {0, 0.05, 0.95, 0}},
                                            {OperationKind::kYcsbF, {0, 0, 0, 0.5}}}) {
    Workload workload = WorkloadOf(each.operation);
    std::array<double, 4> counts{};
    for (int i = 0; i < kDraws; ++i) {
      const Request request = workload.Next();
      counts[request.key < kKeys ? 0 : 1] += request.kind == RequestKind::kPut ? 1 : 0;
      counts[2] += request.scan_keys >= 1 && request.scan_keys <= 100 ? 1 : 0;
      counts[3] += request.then_put ? 1 : 0;
    }
    for (size_t i = 0; i < counts.size(); ++i) {
      EXPECT_NEAR(counts[i] / kDraws, each.shares[i], 0.01)
          << static_cast<int>(each.operation) << " " << i;
    }
  }
}

// Oracle: the sum of rank^-0.99 over 1,000 ranks is 7.729, and over the first 100 it is 5.295.
TEST(WorkloadTest, KeysAreZipfianAndScattered) {
  Workload workload = WorkloadOf(OperationKind::kYcsbC);
  std::vector<double> shares(kKeys);
  for (int i = 0; i < kDraws; ++i) {
    shares.at(workload.Next().key) += 1.0 / kDraws;
  }
  EXPECT_LT(shares[1] + shares[2], 0.02);
  std::ranges::sort(shares, std::greater());
  EXPECT_NEAR(shares[0], 1 / 7.729, 0.005);
  EXPECT_NEAR(shares[1], 0.5035 / 7.729, 0.005);
  EXPECT_NEAR(std::accumulate(shares.begin(), shares.begin() + 100, 0.0), 5.295 / 7.729, 0.02);
}

TEST(WorkloadTest, ReadsANewKeyMostButOnlyOnceItIsWritten) {
  for (const size_t keys : {size_t{1}, size_t{2}, kKeys}) {
    Workload workload = WorkloadOf(OperationKind::kYcsbD, keys);
    const auto most_read = [&](size_t written) {
      std::map<size_t, int> reads;
      for (int i = 0; i < 1000; ++i) {
        const Request request = workload.Next();
        reads[request.key] += request.kind == RequestKind::kGet ? 1 : 0;
        EXPECT_EQ(request.kind == RequestKind::kGet, request.key < written);
      }
      return std::ranges::max_element(reads, {}, [](const auto& read) { return read.second; })
          ->first;
    };
    EXPECT_EQ(most_read(keys), keys - 1);
    workload.Ended({.kind = RequestKind::kPut, .key = keys});
    EXPECT_EQ(most_read(keys + 1), keys);
  }
}

TEST(WorkloadTest, TransactionTakesKeysThatAreApartOrElseAnyTwo) {
  Options options;
  options.operation = OperationKind::kTransaction;
  options.keys = 4;
  Workload two_partitions(options, [](size_t key, size_t other) { return key % 2 != other % 2; });
  Workload none_apart(options, [](size_t, size_t) { return false; });
  for (int i = 0; i < 100; ++i) {
    const Request apart = two_partitions.Next();
    EXPECT_NE(apart.key % 2, apart.other_key % 2);
    const Request any = none_apart.Next();
    EXPECT_NE(any.key, any.other_key);
  }
}

TEST(WorkloadTest, TransferReadsBothKeysBeforeEachTransaction) {
  const Request first = WorkloadOf(OperationKind::kTransfer).Next();
  Request request = first;
  for (int run = 0; run < 2; ++run) {
    for (const size_t key : {first.key, first.other_key}) {
      EXPECT_EQ(request.kind, RequestKind::kGet);
      EXPECT_EQ(request.key, key);
      request = AfterGet(request, std::to_string(key));
    }
    EXPECT_EQ(request.kind, RequestKind::kTransaction);
    EXPECT_EQ(request.versions,
              (std::vector{std::to_string(request.key), std::to_string(request.other_key)}));
    request = AfterConflict(request);
  }
}

}  // namespace
}  // namespace quorate::kvbench
