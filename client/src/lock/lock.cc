#include "quorate/lock.h"

#include <atomic>
#include <utility>

#include "client/src/batch/batch_call.h"
#include "client/src/client_core.h"
#include "client/src/lock/lock_call.h"
#include "client/src/wait.h"
#include "proto/error_detail.h"

namespace quorate::client {

struct Lock::State {
  // The key's loop only points to it.
  std::shared_ptr<ClientCore> core;
  std::shared_ptr<LockKey> key;
  std::atomic<bool> released{false};
};

LockResult Lock::Acquire(const Keyspace& keyspace, std::string_view name,
                         std::chrono::milliseconds ttl, const LockOptions& options) {
  const auto call =
      std::make_shared<LockCall>(keyspace.core_.get(), LockSpec{.keyspace = keyspace.name(),
                                                                .name = std::string(name),
                                                                .ttl = ttl,
                                                                .value = options.value,
                                                                .wait_max = options.wait_max,
                                                                .on_lost = options.on_lost,
                                                                .on_wait = options.on_wait});
  const std::stop_callback on_stop(options.stop, [&call] { call->Stop(); });
  auto taken = Wait<TakenLock>(*keyspace.core_,
                               [&](Handler<TakenLock> done) { call->Start(std::move(done)); });
  LockResult result;
  static_cast<Result&>(result) = taken;
  result.holder = std::move(taken.holder);
  if (result.ok()) {
    result.lock.state_ = std::make_shared<State>();
    result.lock.state_->core = keyspace.core_;
    result.lock.state_->key = std::move(taken.key);
  }
  return result;
}

Lock& Lock::operator=(Lock&& other) noexcept {
  Lock before(std::move(other));
  state_.swap(before.state_);
  return *this;
}

Lock::~Lock() {
  if (state_ != nullptr && !state_->released.load()) {
    Release();
  }
}

bool Lock::held() const { return state_ != nullptr && state_->key->held(); }

std::chrono::nanoseconds Lock::held_for() const {
  return state_ != nullptr ? state_->key->held_for() : Duration::zero();
}

bool Lock::lost() const { return state_ != nullptr && state_->key->lost(); }

Version Lock::token() const { return state_ != nullptr ? state_->key->token() : Version(); }

const std::string& Lock::key() const {
  static const std::string none;
  return state_ != nullptr ? state_->key->key() : none;
}

std::string Lock::KeyBeside(std::string_view suffix) const { return KeyBesideLock(key(), suffix); }

BatchResult Lock::Commit(const BatchOperations& operations, const BatchOptions& options) const {
  const size_t count = operations.all().size();
  if (state_ == nullptr) {
    return RefusedBatch(
        count, Refused<Result>(MakeError(kv::v1::REASON_CONDITION_FALSE, kv::v1::OUTCOME_NOT_DONE,
                                         "no lock was acquired")));
  }
  if (state_->core->IsOwnThread()) {
    return RefusedBatch(count, CannotWait<Result>(Outcome::kNotDone, "nothing was sent"));
  }
  return Wait<BatchResult>([&](Handler<BatchResult> done) {
    state_->key->Commit(operations, options, std::move(done));
  });
}

bool Lock::WaitUntilLost(std::chrono::nanoseconds wait_max) const {
  return state_ == nullptr ||
         state_->key->WaitUntilLost(state_->core->IsOwnThread() ? Duration::zero() : wait_max);
}

Result Lock::Release() {
  if (state_ == nullptr) {
    return {};
  }
  state_->released.store(true);
  LockKey& key = *state_->key;
  // While the client is being closed, on_lost runs on a thread that is none of its own.
  if (state_->core->IsOwnThread() || key.loop().IsCurrent()) {
    key.Release(nullptr);
    return CannotWait<Result>(Outcome::kUnknown, "the lock is released in the background");
  }
  return Wait<Result>([&](Handler<Result> done) { key.Release(std::move(done)); });
}

}  // namespace quorate::client
