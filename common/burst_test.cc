#include "common/burst.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <thread>
#include <vector>

namespace quorate {
namespace {

using testing::ElementsAre;
using testing::IsEmpty;

class BurstTest : public testing::Test {
 protected:
  void Leave(const std::string& name) {
    Burst::AtEnd([this, name] { done_.push_back(name); });
  }
  std::vector<std::string> done_;
};

TEST_F(BurstTest, TasksWaitForTheEndOfTheOutermostAndKeepTheirOrder) {
  {
    const Burst outer;
    Leave("first");
    {
      const Burst inner;
      Leave("second");
    }
    EXPECT_THAT(done_, IsEmpty());
  }
  EXPECT_THAT(done_, ElementsAre("first", "second"));
}

TEST_F(BurstTest, WithoutOneATaskRunsAtOnceAndSoDoesWhatTasksLeave) {
  Leave("alone");
  EXPECT_THAT(done_, ElementsAre("alone"));
  {
    const Burst burst;
    Burst::AtEnd([this] {
      Leave("within");
      done_.emplace_back("behind");
    });
  }
  EXPECT_THAT(done_, ElementsAre("alone", "within", "behind"));
}

TEST_F(BurstTest, IsOfItsThreadAlone) {
  const Burst burst;
  std::thread([this] { Leave("elsewhere"); }).join();
  EXPECT_THAT(done_, ElementsAre("elsewhere"));
}

}  // namespace
}  // namespace quorate
