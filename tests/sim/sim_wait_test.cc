#include "tests/sim/sim_wait.h"

#include <gtest/gtest.h>
#include <pthread.h>

#include <thread>

namespace quorate::sim {
namespace {

// Has no job. While it is asked for one, a real thread ends what is waited for.
struct Overtaken final : WaitHelper {
  bool HelpOnce() override {
    std::thread([this] {
      pthread_mutex_lock(&mutex);
      ended = true;
      pthread_cond_signal(&condition);
      pthread_mutex_unlock(&mutex);
    }).join();
    return false;
  }

  pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
  pthread_cond_t condition = PTHREAD_COND_INITIALIZER;
  bool ended = false;
};

TEST(SimWaitTest, ASignalThatComesWhileAJobIsLookedForIsNotLost) {
  Overtaken helper;
  AddWaitHelper(&helper);
  std::thread([&helper] {
    BecomeSimulationThread();
    pthread_mutex_lock(&helper.mutex);
    EXPECT_EQ(pthread_cond_wait(&helper.condition, &helper.mutex), 0);
    EXPECT_TRUE(helper.ended);
    pthread_mutex_unlock(&helper.mutex);
  }).join();
  RemoveWaitHelper(&helper);
}

}  // namespace
}  // namespace quorate::sim
