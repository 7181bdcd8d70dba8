// Locks and elections; docs/using/locks.md.
//
//   auto taken = quorate::client::Lock::Acquire(keyspace, "report", std::chrono::seconds(10));
//   if (taken.ok()) {
//     quorate::client::BatchOperations writes;
//     writes.Put(taken.lock.KeyBeside("last"), "monday");
//     const auto written = taken.lock.Commit(writes);   // only if the lock is still this one's
//   }                                                   // released here
#ifndef QUORATE_LOCK_H_
#define QUORATE_LOCK_H_

#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>

#include "quorate/batch.h"
#include "quorate/keyspace.h"
#include "quorate/options.h"
#include "quorate/result.h"
#include "quorate/watch.h"

namespace quorate::client {

inline constexpr std::chrono::milliseconds kLockTtlMin{100};
inline constexpr std::chrono::milliseconds kLockTtlMax{86'400'000};
inline constexpr size_t kLockNameBytesMax = 1024;

struct LockOptions {
  // What the lock's key holds: who has it, for others to read.
  std::string value{};
  // How long to wait for others, and for a cluster that does not serve. Unset: for ever; zero: one
  // try, whose requests may each take ClientOptions::default_timeout. Otherwise requests end with
  // the wait, but each gets a second at least.
  std::optional<std::chrono::nanoseconds> wait_max{};
  // Called once, as soon as a lock that was acquired is not held any more, unless Release came
  // first; perhaps before Acquire has returned. The rules of a Handler hold: it must not block.
  std::function<void()> on_lost{};
  // Ends the waiting from another thread, as wait_max does, but with kCancelled.
  std::stop_token stop{};
  // Called once, before Acquire first waits. `cause` is kConditionFalse where others are in the
  // way, and `holder` is then as LockResult::holder. The rules of a Handler hold.
  std::function<void(const Result& cause, const std::string& holder)> on_wait{};
};

struct LockResult;

// One key with a ttl, which the library renews. Any number of threads may call one at once, except
// to move or destroy it. One that was not acquired, or was moved from, holds nothing.
class Lock {
 public:
  // Blocks until the lock is this caller's; waiters get it in the order in which they came. `name`
  // is its key: 1 to kLockNameBytesMax bytes, with a "}" only if it has a {tag}. `ttl`, kLockTtlMin
  // to kLockTtlMax, is how long it outlasts a holder that has died. Not reentrant. Unless ok():
  //
  //   kConditionFalse    wait_max is over, and another has the lock or is before in the queue
  //   kCancelled         LockOptions::stop, or the Client was closed
  //   kRefused           a quorum keyspace (ExactReason::kNeedsRaft), or called in a handler
  //   as other calls     wait_max is over and the cluster does not serve; or, whatever wait_max,
  //                      the Client has not used the keyspace yet and cannot look it up
  //
  // kUnknown: the caller has no lock, but the key may have been written. The library removes it if
  // it can; else it expires.
  [[nodiscard]] static LockResult Acquire(const Keyspace& keyspace, std::string_view name,
                                          std::chrono::milliseconds ttl,
                                          const LockOptions& options = {});

  Lock() = default;
  Lock(Lock&& other) noexcept = default;
  // These two release, and block as Release does.
  Lock& operator=(Lock&& other) noexcept;
  ~Lock();

  // Nobody else has the lock at this moment. Goes by the clock, so it is right after a pause too;
  // once false it stays so. A process may be paused just after asking: see Commit.
  [[nodiscard]] bool held() const;
  // How long held() will be true without another renewal, unless the key is removed by hand; zero
  // when it is false.
  [[nodiscard]] std::chrono::nanoseconds held_for() const;
  // The version of the key. Each holder's is above those of all before it.
  [[nodiscard]] Version token() const;
  // The name.
  [[nodiscard]] const std::string& key() const;
  // A key under the lock's routing key: "{NAME}/SUFFIX", or "NAME/SUFFIX" if the name has a tag.
  [[nodiscard]] std::string KeyBeside(std::string_view suffix) const;

  // An atomic batch, whatever `options` say, that is applied only if the lock's key still has this
  // token; no clock has a say. Else it is kConditionFalse, and held() is false. All keys have the
  // lock's routing key, which rules out Routing::kWhole. One result for each of `operations`.
  [[nodiscard]] BatchResult Commit(const BatchOperations& operations,
                                   const BatchOptions& options = {}) const;

  // Blocks until held() is false, then true; or for `wait_max`, then false. In a handler it only
  // looks.
  bool WaitUntilLost(std::chrono::nanoseconds wait_max) const;

  // Ends held() at once, and removes the key if it still has this token. Done: it has not any more,
  // also if the lock had been lost, or nothing was held. Otherwise the key expires by itself.
  // on_lost does not run after it has returned. In a handler it waits neither for that nor for the
  // answer, and is kUnknown.
  Result Release();
  // Whether another may have had the lock before Release was called: held() had turned false, or
  // Release found that the key no longer had this token. Ask after Release to judge the whole hold.
  [[nodiscard]] bool lost() const;

 private:
  struct State;

  std::shared_ptr<State> state_;
};

struct LockResult : Result {
  // Holds nothing unless ok().
  Lock lock;
  // kConditionFalse: the value of who has the lock; empty if nobody has, or it could not be read.
  std::string holder;
};

// A lock whose value tells who leads. Cheap to copy; any thread.
class Election {
 public:
  // As for Lock::Acquire.
  Election(Keyspace keyspace, std::string_view name, std::chrono::milliseconds ttl);

  // Lock::Acquire with `value` in the place of options.value. The caller leads while the lock is
  // held, and resigns by releasing it.
  [[nodiscard]] LockResult Campaign(std::string_view value, const LockOptions& options = {}) const;
  // The leader's value, with its token as version; absent() when there is none. Linearizable,
  // whatever the keyspace's default. A leader that has died is told until its ttl is over.
  [[nodiscard]] GetResult Leader() const;
  // kPresent and kPut tell a leader; kDelete, kExpire and kReset that it is none any more. At a
  // kReady without a leader before it there is none.
  [[nodiscard]] Watch Observe(const WatchOptions& options = {}) const;

 private:
  Keyspace keyspace_;
  std::string name_;
  std::chrono::milliseconds ttl_;
};

}  // namespace quorate::client

#endif  // QUORATE_LOCK_H_
