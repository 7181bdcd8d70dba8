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

// Goes round: reads the queue; with nobody before it tries the key; else, or if that is another's,
// takes a place and watches the one key that is in its way. The queue says only who tries next, so
// whatever goes wrong with it costs time or order, and never gives a lock to two.
//
// One request, watch or pause is under way at a time, and owns it. Any thread.
class LockCall : public std::enable_shared_from_this<LockCall> {
 public:
  LockCall(ClientCore* core, LockSpec spec);

  // Once. `done` runs exactly once, as a step of the lock's loop.
  void Start(Handler<TakenLock> done);
  // As LockOptions::stop; also before Start, or after the end.
  void Stop();

 private:
  // What the pages of the queue have shown so far.
  struct Queue {
    bool has_place = false;
    std::optional<ScanEntry> before{};  // the last one that is before this caller
  };

  void Begin();
  void OnKeyspace(const Result& found);
  void Look();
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
  // Wanted, and if so tells LockOptions::on_wait.
  [[nodiscard]] bool WaitsOut(const Result& failed);
  void ReadHolder(std::function<void(const std::string& holder)> done);
  void GiveUp();
  void TellHolder();
  void Finish(std::shared_ptr<LockKey> key, std::string holder);

  const std::shared_ptr<LockLoop> loop_;
  const LockSpec spec_;
  std::atomic<bool> stopped_{false};

  // The loop's.
  Handler<TakenLock> done_;
  std::optional<MonotonicTime> deadline_;
  std::string queue_prefix_;  // empty: there is no queue
  std::shared_ptr<LockKey> place_;
  std::shared_ptr<WatchCall> watch_;
  // What is told if it ends now.
  Result outcome_;
  int failures_ = 0;
  bool told_wait_ = false;
  // For a watch or a pause, not for a request. What comes of an earlier wait is dropped.
  bool waiting_ = false;
  uint64_t waits_ended_ = 0;
  uint64_t pause_timer_ = 0;
  uint64_t deadline_timer_ = 0;
};

}  // namespace quorate::client

#endif  // CLIENT_SRC_LOCK_LOCK_CALL_H_
