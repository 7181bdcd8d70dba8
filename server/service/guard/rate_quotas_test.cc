#include "server/service/guard/rate_quotas.h"

#include <chrono>

#include "gtest/gtest.h"
#include "proto/error_detail.h"

namespace quorate {
namespace {

class RateQuotasTest : public testing::Test {
 protected:
  absl::Status Take(RateQuotas::Use use, const std::string& keyspace = "k") {
    return quotas_.Take(keyspace, rule_, use, now_);
  }

  RateQuotas quotas_;
  kv::v1::KeyspaceRule rule_;
  MonotonicTime now_{std::chrono::hours(1)};
};

TEST_F(RateQuotasTest, WhoAsksAllTheTimeGetsTheQuotaAndOneSecondAhead) {
  rule_.set_operations_per_second(100);
  int taken = 0;
  for (int i = 0; i < 10'000; ++i, now_ += std::chrono::milliseconds(1)) {
    taken += Take({.operations = 1}).ok() ? 1 : 0;
  }
  EXPECT_EQ(taken, 1100);
  EXPECT_TRUE(Take({.operations = 1}, "other").ok());
}

TEST_F(RateQuotasTest, NothingIsTooLargeAndTheDelayThatIsToldIsEnough) {
  rule_.set_operations_per_second(1000);
  rule_.set_bytes_per_second(1000);
  ASSERT_TRUE(Take({.operations = 1, .bytes = 3000}).ok());
  quotas_.AddBytes("k", 2000, now_);
  const auto detail = DetailOf(Take({.operations = 1})).value();
  EXPECT_EQ(detail.reason(), kv::v1::REASON_QUOTA_EXCEEDED);
  EXPECT_EQ(detail.field(), "bytes_per_second");
  EXPECT_EQ(detail.retry_delay_ms(), 4001u);
  now_ += std::chrono::milliseconds(detail.retry_delay_ms());
  EXPECT_TRUE(Take({.operations = 1}).ok());
}

TEST_F(RateQuotasTest, ADebtOutlivesOtherKeyspacesAndNotItsQuota) {
  rule_.set_operations_per_second(1);
  ASSERT_TRUE(Take({.operations = 1000}).ok());
  for (int i = 0; i < 500; ++i, now_ += std::chrono::milliseconds(100)) {
    ASSERT_TRUE(Take({.operations = 1}, std::to_string(i)).ok());
  }
  EXPECT_EQ(DetailOf(Take({.operations = 1})).value().retry_delay_ms(), 9001u) << "of a minute";
  rule_.set_operations_per_second(2);
  EXPECT_TRUE(Take({.operations = 1}).ok());
}

}  // namespace
}  // namespace quorate
