// Lock::Acquire without threads: waits in the lock's queue, and takes its key.
#ifndef CLIENT_SRC_LOCK_LOCK_CALL_H_
#define CLIENT_SRC_LOCK_LOCK_CALL_H_

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "client/src/client_core.h"
#include "client/src/lock/lock_key.h"
#include "client/src/lock/lock_loop.h"
#include "client/src/watch/watch_call.h"
#include "quorate/result.h"
#include "quorate/watch.h"

namespace quorate::client {

// As the arguments of Lock::Acquire.
struct LockSpec {
  std::string keyspace{};
  std::string name{};
  std::chrono::milliseconds ttl{};
  std::string value{};
  std::optional<Duration> wait_max{};
  std::function<void()> on_lost{};
  std::function<void(const Result& cause, const std::string& holder)> on_wait{};
};

// As LockResult.
struct TakenLock : Result {
  std::shared_ptr<LockKey> key;  // null unless ok()
  std::string holder;
};

// As Lock::KeyBeside.
[[nodiscard]] std::string KeyBesideLock(std::string_view name, std::string_view suffix);

// Loops until it has the lock. It reads the queue, and tries the lock's key if no waiter is ahead.
// Otherwise, or if the key is taken, it joins the queue and watches the key that blocks it. The
// queue only decides who tries next, so its faults cost time or fairness, never mutual exclusion.
//
// One request, watch or pause is pending at a time, and owns this object. Thread-safe.
class LockCall : public std::enable_shared_from_this<LockCall> {
 public:
  LockCall(ClientCore* core, LockSpec spec);

  // Call this once. `done` runs exactly once, as a step of the lock's loop.
  void Start(Handler<TakenLock> done);
  // Implements LockOptions::stop. It is safe before Start and after completion.
  void Stop();

 private:
  // What the pages of the queue have shown so far.
  struct Queue {
    bool has_place = false;
    std::optional<ScanEntry> before{};  // the waiter directly ahead of this caller
  };

  void Begin();
  void OnKeyspace(const Result& found);
  void CheckQueue();
  void ReadQueue(const std::string& page_token, Queue queue);
  void OnQueue(const ScanPage& page, Queue queue);
  void Try();
  void OnBlocked(const std::string& key);
  void TakePlace();
  void LeavePlace();
  void OnFailure(const Result& failed);

  void ReadWatch(bool present);
  void OnWatch(const WatchUpdate& update, bool present);
  void Pause();
  // Ends a watch or a pause, if there is one, and goes on.
  void Wake();
  void EndWatch();

  [[nodiscard]] bool Wanted() const;
  // Returns Wanted(), and notifies LockOptions::on_wait if that is true.
  [[nodiscard]] bool WaitsOut(const Result& failed);
  void ReadHolder(std::function<void(const std::string& holder)> done);
  void GiveUp();
  void ReportHolder();
  void Finish(std::shared_ptr<LockKey> key, std::string holder);

  const std::shared_ptr<LockLoop> loop_;
  const LockSpec spec_;
  std::atomic<bool> stopped_{false};

  // Only steps of the loop use the fields below.
  Handler<TakenLock> done_;
  std::optional<MonotonicTime> deadline_;
  std::string queue_prefix_;  // empty: there is no queue
  std::shared_ptr<LockKey> place_;
  std::shared_ptr<WatchCall> watch_;
  // The result to report if the call ends now.
  Result outcome_;
  int failures_ = 0;
  bool reported_wait_ = false;
  // True while a watch or a pause is pending. Events of an earlier wait are dropped.
  bool waiting_ = false;
  uint64_t waits_ended_ = 0;
  uint64_t pause_timer_ = 0;
  uint64_t deadline_timer_ = 0;
};

}  // namespace quorate::client

#endif  // CLIENT_SRC_LOCK_LOCK_CALL_H_
