#include "server/quorum/verdict.h"

#include <string>

#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace quorate {
namespace {

using ::testing::HasSubstr;

TEST(VerdictTest, ExplainsAQuorumLargerThanTheOwnersLeft) {
  QuorumPartition partition;
  partition.owners.resize(1);
  EXPECT_THAT(std::string(TooFewAlive(partition, 1, 2, /*write=*/false).message()),
              HasSubstr("needs 2 owners, but removed nodes leave only 1"));
}

}  // namespace
}  // namespace quorate
