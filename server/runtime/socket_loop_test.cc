#include "server/runtime/socket_loop.h"

#include <gtest/gtest.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include "common/burst.h"
#include "common/clock.h"
#include "server/runtime/run_and_wait.h"

namespace quorate {
namespace {

TEST(SocketLoopTest, WakesForEachTaskTimerAndSocket) {
  const KernelClock clock;
  Latch readable;
  Latch due;
  const int descriptor = eventfd(1, EFD_CLOEXEC);
  SocketLoop loop("test", &clock, [&](uint64_t key, uint32_t) {
    EXPECT_EQ(key, 7U);
    readable.Open();
  });
  for (int i = 0; i < 200; ++i) {
    RunAndWait(&loop, [&] { EXPECT_TRUE(loop.IsCurrent()); });
  }
  EXPECT_TRUE(loop.Cancel(loop.PostAt(clock.Now() + std::chrono::hours(1), [] {})));
  loop.PostAt(clock.Now() + std::chrono::milliseconds(1), [&] { due.Open(); });
  due.Wait();
  ASSERT_TRUE(loop.Watch(descriptor, 7, EPOLLIN | EPOLLONESHOT));
  readable.Wait();
  close(descriptor);
}

TEST(SocketLoopTest, RunsItsTasksAndMayEndWithinThePostersBurst) {
  const KernelClock clock;
  const Burst burst;
  bool ran = false;
  SocketLoop("test", &clock, nullptr).Post([&] { ran = true; });
  EXPECT_TRUE(ran);
}

}  // namespace
}  // namespace quorate
