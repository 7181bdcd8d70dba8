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
  // The value of the lock's key, which identifies the holder to others.
  std::string value{};
  // How long to wait for other holders or an unavailable cluster. Unset waits forever. Zero makes
  // one attempt, whose requests may each take ClientOptions::default_timeout. Otherwise requests
  // time out when the wait ends, but each gets at least a second.
  std::optional<std::chrono::nanoseconds> wait_max{};
  // Called once when an acquired lock is lost before Release, possibly before Acquire returns. The
  // rules of Handler apply: it must not block.
  std::function<void()> on_lost{};
  // Lets another thread end the wait, like wait_max but with kCancelled.
  std::stop_token stop{};
  // Called once, before Acquire first waits. If the lock is contended, `cause` is kConditionFalse
  // and `holder` is as in LockResult. The rules of Handler apply.
  std::function<void(const Result& cause, const std::string& holder)> on_wait{};
};

struct LockResult;

// A lock is one key with a ttl, which the library renews. It is thread-safe, except for moves and
// destruction. A Lock that was never acquired, or was moved from, holds nothing.
class Lock {
 public:
  // Blocks until the caller holds the lock. Waiters get it in arrival order. `name` is its key: 1
  // to kLockNameBytesMax bytes, with a "}" only if it has a {tag}. `ttl` (kLockTtlMin to
  // kLockTtlMax) is how long it outlasts a dead holder. It is not reentrant. Errors:
  //
  //   kConditionFalse    wait_max passed while another client held the lock or was queued ahead
  //   kCancelled         LockOptions::stop was requested, or the Client was closed
  //   kRefused           a quorum keyspace (ExactReason::kNeedsRaft), or called in a handler
  //   as other calls     wait_max passed while the cluster was unavailable; or, regardless of
  //                      wait_max, the Client's first lookup of the keyspace failed
  //
  // After kUnknown the caller has no lock, but the key may have been written. The library removes
  // it if it can; otherwise it expires.
  [[nodiscard]] static LockResult Acquire(const Keyspace& keyspace, std::string_view name,
                                          std::chrono::milliseconds ttl,
                                          const LockOptions& options = {});

  Lock() = default;
  Lock(Lock&& other) noexcept = default;
  // Assignment and destruction release the lock, and block as Release does.
  Lock& operator=(Lock&& other) noexcept;
  ~Lock();

  // Returns whether the lock is still exclusively held. It reads the clock, so it is correct after
  // a process pause, and once false it stays false. A pause may follow the check: see Commit.
  [[nodiscard]] bool held() const;
  // Returns how long held() stays true without a renewal, unless someone deletes the key.
  // Returns zero if held() is false.
  [[nodiscard]] std::chrono::nanoseconds held_for() const;
  // Returns the fencing token: the key's version, which is higher than every earlier holder's.
  [[nodiscard]] Version token() const;
  // Returns the lock's name.
  [[nodiscard]] const std::string& key() const;
  // A key under the lock's routing key: "{NAME}/SUFFIX", or "NAME/SUFFIX" if the name has a tag.
  [[nodiscard]] std::string KeyBeside(std::string_view suffix) const;

  // Runs a batch, always atomically, only if the lock's key still has this token; no clock is
  // involved. Otherwise it fails with kConditionFalse, and held() turns false. All keys need the
  // lock's routing key, which rules out Routing::kWhole. Returns one result per operation.
  [[nodiscard]] BatchResult Commit(const BatchOperations& operations,
                                   const BatchOptions& options = {}) const;

  // Returns true once held() is false, or false after `wait_max`. In a handler it does not wait.
  bool WaitUntilLost(std::chrono::nanoseconds wait_max) const;

  // Makes held() false at once, and deletes the key if it still has this token. Success means that
  // it no longer has, even if the lock was lost or never held. On failure the key expires by
  // itself. on_lost never runs after Release returns, except that inside a handler Release waits
  // for neither on_lost nor the response, and returns kUnknown.
  Result Release();
  // Returns whether another client may have held the lock before Release: held() had turned false,
  // or Release found the token gone. Call it after Release to check the whole critical section.
  [[nodiscard]] bool lost() const;

 private:
  struct State;

  std::shared_ptr<State> state_;
};

struct LockResult : Result {
  // Holds nothing unless ok().
  Lock lock;
  // After kConditionFalse, the holder's value; empty if there is no holder or the read failed.
  std::string holder;
};

// A lock whose value identifies the leader. It is cheap to copy and thread-safe.
class Election {
 public:
  // As for Lock::Acquire.
  Election(Keyspace keyspace, std::string_view name, std::chrono::milliseconds ttl);

  // Lock::Acquire with `value` in the place of options.value. The caller leads while the lock is
  // held, and resigns by releasing it.
  [[nodiscard]] LockResult Campaign(std::string_view value, const LockOptions& options = {}) const;
  // Returns the leader's value, with its token as the version, or absent() if there is none. The
  // read is always linearizable. A dead leader is still returned until its ttl expires.
  [[nodiscard]] GetResult Leader() const;
  // kPresent and kPut announce a leader; kDelete, kExpire and kReset withdraw it. A kReady with no
  // leader before it means that there is none.
  [[nodiscard]] Watch Observe(const WatchOptions& options = {}) const;

 private:
  Keyspace keyspace_;
  std::string name_;
  std::chrono::milliseconds ttl_;
};

}  // namespace quorate::client

#endif  // QUORATE_LOCK_H_
