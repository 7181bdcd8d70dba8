#ifndef SERVER_FRONT_PENDING_WRITES_H_
#define SERVER_FRONT_PENDING_WRITES_H_

#include <cstddef>

#include "common/mutex.h"
#include "server/runtime/runtime.h"

namespace quorate {

// Lists unsent responses, oldest first, so that the server can cancel calls whose clients do not
// read, and free their memory. It is thread-safe.
//
// Call CutOff several times a second. A response's age counts from the first CutOff that sees it,
// so a late tick never makes a fresh response look old.
class PendingWrites {
 public:
  // A list entry. A call owns it, and uses it for one response at a time.
  class Write {
   public:
    // Cancels the call. It runs under the list's lock, so it must not call the list.
    virtual void CutOff() = 0;

   protected:
    virtual ~Write() = default;

   private:
    friend class PendingWrites;
    MonotonicTime since_{};  // kUnseen at first
    Write* before_ = nullptr;
    Write* behind_ = nullptr;
    bool waits_ = false;
  };

  // Call it before starting the write, so that it precedes the write's completion.
  void Begin(Write* write);
  // Call it when the write completes or fails. Afterwards CutOff is not running and never will.
  void End(Write* write);
  // Cancels the writes that have waited for at least `timeout`, and returns their number.
  size_t CutOff(MonotonicTime now, Duration timeout);

 private:
  static constexpr MonotonicTime kUnseen = MonotonicTime::max();

  void Remove(Write* write) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  Mutex mutex_;
  Write* first_ ABSL_GUARDED_BY(mutex_) = nullptr;
  Write* last_ ABSL_GUARDED_BY(mutex_) = nullptr;
};

}  // namespace quorate

#endif  // SERVER_FRONT_PENDING_WRITES_H_
