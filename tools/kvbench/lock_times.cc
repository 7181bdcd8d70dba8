// Preloaded into kvd by tools/compare. It measures how long each pthread mutex is held. At exit it
// writes a line for each that threads share to the file named by LOCK_TIMES: nanoseconds, times
// taken, and a few callers as FILE+OFFSET.
#include <dlfcn.h>
#include <execinfo.h>
#include <pthread.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <fstream>
#include <utility>

namespace quorate::kvbench {
namespace {

using Clock = std::chrono::steady_clock;

// A longer hold counts as this long, since its thread has most likely lost the processor.
constexpr Clock::duration kHoldMax = std::chrono::microseconds(100);
// A mutex is shared once it has changed threads this often.
constexpr uint64_t kHandOversShared = 100;

// Only the holder of `mutex` uses the other fields.
struct Record {
  std::atomic<const void*> mutex;
  pthread_t holder;
  Clock::time_point since;  // zero while it is not held, or was taken by trylock
  Clock::duration held;
  uint64_t taken;
  uint64_t hand_overs;
  std::array<void*, 8> callers;
};
std::array<Record, 65521> g_records;

// Returns null if the table is full there.
Record* RecordOf(const void* mutex) {
  for (uintptr_t step = 0; step < 16; ++step) {
    Record& record = g_records[(reinterpret_cast<uintptr_t>(mutex) + step) % g_records.size()];
    const void* owner = record.mutex.load();
    if (owner == mutex ||
        (owner == nullptr && record.mutex.compare_exchange_strong(owner, mutex))) {
      return &record;
    }
  }
  return nullptr;
}

void BeginHold(const void* mutex) {
  if (Record* const record = RecordOf(mutex)) {
    const bool handed_over = std::exchange(record->holder, pthread_self()) != pthread_self();
    if (handed_over && ++record->hand_overs == kHandOversShared) {
      backtrace(record->callers.data(), static_cast<int>(record->callers.size()));
    }
    ++record->taken;
    record->since = Clock::now();
  }
}

void EndHold(const void* mutex) {
  const Clock::time_point now = Clock::now();
  if (Record* const record = RecordOf(mutex);
      record != nullptr && record->since != Clock::time_point()) {
    record->held += std::min(now - std::exchange(record->since, {}), kHoldMax);
  }
}

template <class... Arguments>
auto RealFunction(const char* name) {
  return reinterpret_cast<int (*)(Arguments...)>(dlsym(RTLD_NEXT, name));
}

// A wait releases the mutex meanwhile.
template <class... More>
int WaitWith(const char* name, pthread_cond_t* condition, pthread_mutex_t* mutex, More... more) {
  static const auto real = RealFunction<pthread_cond_t*, pthread_mutex_t*, More...>(name);
  EndHold(mutex);
  const int result = real(condition, mutex, more...);
  BeginHold(mutex);
  return result;
}

// The first backtrace loads a library, which must not happen under a lock.
[[gnu::constructor]] void Prepare() {
  void* caller = nullptr;
  backtrace(&caller, 1);
}

[[gnu::destructor]] void Report() {
  const char* const path = std::getenv("LOCK_TIMES");
  std::ofstream file(path != nullptr ? path : "");
  for (const Record& record : g_records) {
    if (record.hand_overs < kHandOversShared) {
      continue;
    }
    file << std::chrono::nanoseconds(record.held).count() << ' ' << record.taken;
    for (void* const caller : record.callers) {
      if (Dl_info found; dladdr(caller, &found) != 0) {
        file << ' ' << found.dli_fname << '+'
             << static_cast<char*>(caller) - static_cast<char*>(found.dli_fbase);
      }
    }
    file << '\n';
  }
}

}  // namespace

// The labels give these the names of the C library's functions.
int TimedLock(pthread_mutex_t* mutex) __asm__("pthread_mutex_lock");
int TimedUnlock(pthread_mutex_t* mutex) __asm__("pthread_mutex_unlock");
int TimedWait(pthread_cond_t* condition, pthread_mutex_t* mutex) __asm__("pthread_cond_wait");
int TimedWaitUntil(pthread_cond_t* condition, pthread_mutex_t* mutex,
                   const timespec* until) __asm__("pthread_cond_timedwait");
int TimedWaitOnClock(pthread_cond_t* condition, pthread_mutex_t* mutex, clockid_t clock,
                     const timespec* until) __asm__("pthread_cond_clockwait");

int TimedLock(pthread_mutex_t* mutex) {
  static const auto real = RealFunction<pthread_mutex_t*>("pthread_mutex_lock");
  const int result = real(mutex);
  BeginHold(mutex);
  return result;
}

int TimedUnlock(pthread_mutex_t* mutex) {
  static const auto real = RealFunction<pthread_mutex_t*>("pthread_mutex_unlock");
  EndHold(mutex);
  return real(mutex);
}

int TimedWait(pthread_cond_t* condition, pthread_mutex_t* mutex) {
  return WaitWith("pthread_cond_wait", condition, mutex);
}

int TimedWaitUntil(pthread_cond_t* condition, pthread_mutex_t* mutex, const timespec* until) {
  return WaitWith("pthread_cond_timedwait", condition, mutex, until);
}

int TimedWaitOnClock(pthread_cond_t* condition, pthread_mutex_t* mutex, clockid_t clock,
                     const timespec* until) {
  return WaitWith("pthread_cond_clockwait", condition, mutex, clock, until);
}

}  // namespace quorate::kvbench
