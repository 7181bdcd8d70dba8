#include "common/status_macros.h"

#include <memory>

#include "gtest/gtest.h"

namespace quorate {
namespace {

// Takes three steps, of which the one with the number `failing` fails.
absl::StatusOr<int> SumOfSteps(int failing, int* taken) {
  const auto step = [&]() -> absl::StatusOr<std::unique_ptr<int>> {
    if (++*taken == failing) {
      return absl::NotFoundError("step");
    }
    return std::make_unique<int>(*taken);
  };
  RETURN_IF_ERROR(step().status());
  ASSIGN_OR_RETURN(const auto declared, step());
  std::unique_ptr<int> assigned;
  ASSIGN_OR_RETURN(assigned, step());
  return *declared + *assigned;
}

TEST(StatusMacrosTest, EvaluateOnceAndMoveTheValue) {
  int taken = 0;
  EXPECT_EQ(SumOfSteps(/*failing=*/0, &taken).value(), 2 + 3);
}

TEST(StatusMacrosTest, ReturnTheFirstError) {
  for (int failing = 1; failing <= 3; ++failing) {
    int taken = 0;
    EXPECT_EQ(SumOfSteps(failing, &taken).status(), absl::NotFoundError("step"));
    EXPECT_EQ(taken, failing);
  }
}

}  // namespace
}  // namespace quorate
