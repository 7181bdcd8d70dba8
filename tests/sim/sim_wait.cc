#include "tests/sim/sim_wait.h"

#include <dlfcn.h>
#include <pthread.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <utility>
#include <vector>

namespace quorate::sim {
namespace {

constexpr int kRealWaitSecondsMax = 20;
constexpr int kSlicesPerSecond = 100;
constexpr int64_t kSecondNs = 1'000'000'000;

thread_local bool t_simulation_thread = false;
thread_local bool t_helping = false;
thread_local const std::function<void()>* t_advance = nullptr;
// Of real waits, since anything last happened.
thread_local int t_idle_slices = 0;

std::vector<WaitHelper*>& Helpers() {
  static auto* const helpers = new std::vector<WaitHelper*>;
  return *helpers;
}

bool HelpOnce() {
  const std::vector<WaitHelper*> helpers = Helpers();
  const auto helped = std::find_if(helpers.begin(), helpers.end(),
                                   [](WaitHelper* helper) { return helper->HelpOnce(); });
  if (helped == helpers.end()) {
    return false;
  }
  // In turn, because a compaction that does not fit its disk is scheduled again without end.
  std::erase(Helpers(), *helped);
  Helpers().push_back(*helped);
  return true;
}

// Lets go of the mutex, as a wait does, and runs a job. False when there was none.
bool HelpInstead(pthread_mutex_t* mutex) {
  if (!t_simulation_thread || t_helping) {
    return false;
  }
  // The waits within `advance` are RocksDB's again.
  if (const auto* const advance = std::exchange(t_advance, nullptr)) {
    pthread_mutex_unlock(mutex);
    (*advance)();
    pthread_mutex_lock(mutex);
    t_advance = advance;
    return true;
  }
  // The helper's own locks and joins wait for real.
  t_helping = true;
  pthread_mutex_unlock(mutex);
  const bool helped = HelpOnce();
  pthread_mutex_lock(mutex);
  t_helping = false;
  if (helped) {
    t_idle_slices = 0;
  }
  return helped;
}

// The C library's own. On x86-64 it has an older version of the same name, which a plain dlsym
// might find.
template <class Function>
Function RealFunction(const char* name) {
  void* found = dlvsym(RTLD_NEXT, name, "GLIBC_2.3.2");
  if (found == nullptr) {
    found = dlsym(RTLD_NEXT, name);
  }
  return reinterpret_cast<Function>(found);
}

int RealTimedWait(pthread_cond_t* condition, pthread_mutex_t* mutex, const timespec* until) {
  static const auto real =
      RealFunction<int (*)(pthread_cond_t*, pthread_mutex_t*, const timespec*)>(
          "pthread_cond_timedwait");
  return real(condition, mutex, until);
}

int RealWait(pthread_cond_t* condition, pthread_mutex_t* mutex) {
  static const auto real =
      RealFunction<int (*)(pthread_cond_t*, pthread_mutex_t*)>("pthread_cond_wait");
  return real(condition, mutex);
}

// A short while only, then the caller looks at its condition again: the real thread may have
// signalled while HelpInstead had let go of the mutex, and will not do so a second time.
int WaitForRealThread(pthread_cond_t* condition, pthread_mutex_t* mutex) {
  timespec until{};
  clock_gettime(CLOCK_REALTIME, &until);
  until.tv_nsec += kSecondNs / kSlicesPerSecond;
  until.tv_sec += until.tv_nsec / kSecondNs;
  until.tv_nsec %= kSecondNs;
  t_idle_slices = RealTimedWait(condition, mutex, &until) == ETIMEDOUT ? t_idle_slices + 1 : 0;
  if (t_idle_slices >= kRealWaitSecondsMax * kSlicesPerSecond) {
    std::fprintf(stderr,
                 "the simulation's thread waits on a condition variable, no RocksDB job is left to "
                 "run, and nothing woke it for %d real seconds: a task blocked\n",
                 kRealWaitSecondsMax);
    std::abort();
  }
  return 0;
}

}  // namespace

void AddWaitHelper(WaitHelper* helper) { Helpers().push_back(helper); }

void RemoveWaitHelper(WaitHelper* helper) { std::erase(Helpers(), helper); }

void BecomeSimulationThread() { t_simulation_thread = true; }

void RunBlockingCalls(const std::function<void()>& advance, const std::function<void()>& calls) {
  t_advance = &advance;
  calls();
  t_advance = nullptr;
}

}  // namespace quorate::sim

extern "C" {

int pthread_cond_wait(pthread_cond_t* condition, pthread_mutex_t* mutex) {
  using quorate::sim::HelpInstead;
  if (HelpInstead(mutex)) {
    return 0;
  }
  if (quorate::sim::t_simulation_thread && !quorate::sim::t_helping) {
    return quorate::sim::WaitForRealThread(condition, mutex);
  }
  return quorate::sim::RealWait(condition, mutex);
}

// A timed wait on a simulation thread ends at once, by a job or by its time being up.
int pthread_cond_timedwait(pthread_cond_t* condition, pthread_mutex_t* mutex,
                           const timespec* until) {
  if (quorate::sim::HelpInstead(mutex)) {
    return 0;
  }
  if (quorate::sim::t_simulation_thread && !quorate::sim::t_helping) {
    return ETIMEDOUT;
  }
  return quorate::sim::RealTimedWait(condition, mutex, until);
}

}  // extern "C"
