// A key with a ttl that one client takes, keeps and gives back: a lock, or a place in its queue.
#ifndef CLIENT_SRC_LOCK_LOCK_KEY_H_
#define CLIENT_SRC_LOCK_LOCK_KEY_H_

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "client/src/lock/lock_loop.h"
#include "common/executor.h"
#include "common/mutex.h"
#include "quorate/batch.h"
#include "quorate/result.h"

namespace quorate::client {

// The same call may succeed later.
[[nodiscard]] bool LockFailureMayPass(const Result& failed);

// Taken by a put if absent, kept by touches and removed by a delete, both if it has that put's
// version. It is held until its ttl, less drift, from when the last call that succeeded was
// *begun*: the server counts from some attempt of that call, and nobody knows from which.
//
// Keeps itself alive, and the key, until it is lost or released. Take on the loop; the rest from
// any thread, once Take has succeeded.
class LockKey : public std::enable_shared_from_this<LockKey> {
 public:
  struct Taker {
    std::string value{};
    // Whether a put of unknown outcome is still worth waiting for. If not, that is told, and what
    // the put may have written is removed in the background.
    std::function<bool(const Result& failed)> wanted{};
    // On the loop. kConditionFalse: the key is another's. Unless ok() nothing is held.
    Handler<Result> done{};
    // As LockOptions::on_lost; on the loop. May be null.
    std::function<void()> on_lost{};
  };

  LockKey(std::shared_ptr<LockLoop> loop, std::string key, std::chrono::milliseconds ttl)
      : loop_(std::move(loop)), key_(std::move(key)), ttl_(ttl) {}

  // Once.
  void Take(Taker taker);

  // As those of Lock.
  [[nodiscard]] bool held() const { return held_for() > Duration::zero(); }
  [[nodiscard]] Duration held_for() const;
  [[nodiscard]] bool lost() const;
  [[nodiscard]] const Version& token() const { return token_; }
  [[nodiscard]] const std::string& key() const { return key_; }
  void Commit(const BatchOperations& operations, BatchOptions options, Handler<BatchResult> done);
  [[nodiscard]] bool WaitUntilLost(Duration wait_max) const;
  // `done` runs on the loop, and may be null.
  void Release(Handler<Result> done);

  [[nodiscard]] const LockLoop& loop() const { return *loop_; }

 private:
  void Put(const std::optional<RequestId>& repeats);
  void OnPut(const WriteResult& put);
  // The key was this one's at some moment after `sent`.
  void OnTaken(MonotonicTime sent);
  void Confirm();
  void Tell(const Result& result);

  void Touch(Duration timeout, Handler<WriteResult> done);
  [[nodiscard]] MonotonicTime EndFor(MonotonicTime sent) const;
  void SetTimers(MonotonicTime sent);
  void Renew();
  void OnRenewal(MonotonicTime sent, const WriteResult& touched);
  [[nodiscard]] Duration Left() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Any thread. Returns whether it was released.
  bool EndHolding(bool releases);
  void Lose();
  void Remove(Handler<Result> done);

  const std::shared_ptr<LockLoop> loop_;
  const std::string key_;
  const std::chrono::milliseconds ttl_;
  Version token_;  // set before it is told

  // The loop's.
  Taker taker_;  // `done` is null once it is told
  MonotonicTime put_sent_;
  int failures_ = 0;
  int unwanted_repeats_ = 0;
  int confirmations_ = 0;
  uint64_t renewal_timer_ = 0;
  uint64_t end_timer_ = 0;
  bool gone_ = false;         // the server has said so
  bool has_removed_ = false;  // or tried to

  mutable Mutex mutex_;
  mutable CondVar ended_;
  // Unset: not taken yet, or ended. Never moved on once it has passed.
  std::optional<MonotonicTime> held_until_ ABSL_GUARDED_BY(mutex_);
  bool released_ ABSL_GUARDED_BY(mutex_) = false;
  // Once it is released: it had ended before, or the key was found gone.
  bool was_lost_ ABSL_GUARDED_BY(mutex_) = false;
  MonotonicTime kept_until_ ABSL_GUARDED_BY(mutex_);  // held_until_, as of the release
};

}  // namespace quorate::client

#endif  // CLIENT_SRC_LOCK_LOCK_KEY_H_
