#include "common/step_pump.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <string>
#include <thread>
#include <utility>

namespace quorate {
namespace {

// Asks again and again; `ask` answers at once, or later.
struct Loop : std::enable_shared_from_this<Loop> {
  using Ask = std::function<void(std::function<void()> answer)>;

  Loop(Ask asked, int count) : ask(std::move(asked)), left(count) {}

  void Next() {
    if (left-- == 0) {
      ended = true;
      return;
    }
    ++depth;
    deepest = std::max(deepest, depth);
    ask([self = shared_from_this()] { StepPump::Run([self] { self->Next(); }); });
    --depth;
  }

  const Ask ask;
  int left;
  int depth = 0;
  int deepest = 0;
  bool ended = false;
};

TEST(StepPumpTest, AnswersThatComeAtOnceDoNotNest) {
  const auto loop = std::make_shared<Loop>([](const auto& answer) { answer(); }, 1'000'000);
  loop->Next();
  EXPECT_TRUE(loop->ended);
  EXPECT_LE(loop->deepest, 2);
}

TEST(StepPumpTest, AnswersThatComeLaterOnOtherThreadsGoOnThere) {
  std::function<void()> later;
  const auto loop = std::make_shared<Loop>([&later](const auto& answer) { later = answer; }, 10);
  loop->Next();
  while (later) {
    std::thread([answer = std::exchange(later, nullptr)] { answer(); }).join();
  }
  EXPECT_TRUE(loop->ended);
}

TEST(StepPumpTest, StepsRunInTheOrderInWhichTheyWereLeft) {
  std::string order;
  StepPump::Run([&order] {
    StepPump::Run([&order] {
      StepPump::Run([&order] { order += 'd'; });
      order += 'b';
    });
    StepPump::Run([&order] { order += 'c'; });
    order += 'a';
  });
  EXPECT_EQ(order, "abcd");
}

TEST(StepPumpTest, AStepIsGoneBeforeTheNextOneBegins) {
  const auto kept = std::make_shared<int>();
  long held = 0;
  StepPump::Run([&held, &kept] {
    StepPump::Run([copy = kept] {});
    StepPump::Run([&held, &kept] { held = kept.use_count(); });
  });
  EXPECT_EQ(held, 1);
}

TEST(StepPumpTest, WhatAStepLeavesWhenItGoesRunsToo) {
  bool ran = false;
  {
    std::shared_ptr<void> last(nullptr, [&ran](void*) { StepPump::Run([&ran] { ran = true; }); });
    StepPump::Run([kept = std::move(last)] {});
  }
  EXPECT_TRUE(ran);
}

}  // namespace
}  // namespace quorate
