// A key with a ttl that one client acquires, renews and releases: a lock, or a place in its queue.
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

// Returns whether the failure is transient.
[[nodiscard]] bool IsTransientLockFailure(const Result& failed);

// A put-if-absent acquires the key. Touches renew it and a delete releases it, both conditional on
// that put's version. It counts as held for its ttl, minus clock drift, from the *start* of the
// last successful call, because the server may count from any attempt of that call.
//
// It keeps itself and the key alive until it is lost or released. Call Take on the loop. Once that
// has succeeded, the other methods are thread-safe.
class LockKey : public std::enable_shared_from_this<LockKey> {
 public:
  struct Taker {
    std::string value{};
    // Returns whether to keep waiting for a put of unknown outcome. If not, `done` gets that
    // outcome, and any key that the put wrote is removed in the background.
    std::function<bool(const Result& failed)> wanted{};
    // Runs on the loop. kConditionFalse means that the key is taken. Nothing is held unless ok().
    Handler<Result> done{};
    // As LockOptions::on_lost; on the loop. May be null.
    std::function<void()> on_lost{};
  };

  LockKey(std::shared_ptr<LockLoop> loop, std::string key, std::chrono::milliseconds ttl)
      : loop_(std::move(loop)), key_(std::move(key)), ttl_(ttl) {}

  // Call this once.
  void Take(Taker taker);

  // These implement the methods of Lock.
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
  // Called when this client is known to have held the key at some time after `sent`.
  void OnTaken(MonotonicTime sent);
  void Confirm();
  void Report(const Result& result);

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
  Version token_;  // set before `done` runs

  // Only steps of the loop use the fields in this block.
  Taker taker_;  // `done` is null once it has run
  MonotonicTime put_sent_;
  int failures_ = 0;
  int unwanted_repeats_ = 0;
  int confirmations_ = 0;
  uint64_t renewal_timer_ = 0;
  uint64_t end_timer_ = 0;
  bool gone_ = false;         // the server reported the key gone
  bool has_removed_ = false;  // a delete was attempted

  mutable Mutex mutex_;
  mutable CondVar ended_;
  // Unset before acquisition and after the hold ends. It is never extended once it has passed.
  std::optional<MonotonicTime> held_until_ ABSL_GUARDED_BY(mutex_);
  bool released_ ABSL_GUARDED_BY(mutex_) = false;
  // Valid after the release: the hold had already ended, or the key was found gone.
  bool was_lost_ ABSL_GUARDED_BY(mutex_) = false;
  MonotonicTime kept_until_ ABSL_GUARDED_BY(mutex_);  // held_until_, as of the release
};

}  // namespace quorate::client

#endif  // CLIENT_SRC_LOCK_LOCK_KEY_H_
