#ifndef SERVER_REDIS_EXECUTION_WAKEUP_EXCHANGE_H_
#define SERVER_REDIS_EXECUTION_WAKEUP_EXCHANGE_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <map>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "common/mutex.h"
#include "server/cluster/peers/peer_messenger.h"
#include "server/redis/execution/execution.h"
#include "server/redis/execution/waiter_table.h"
#include "server/redis/wakeup_service.h"

namespace quorate::redis {

// Carries wake-ups from this node's executors to blocked clients, and from all executors to this
// node's. A wake-up leaves before its write is committed: the reply to the pop waits for that
// anyway.
//
// The node owns it. It is thread-safe.
class WakeupExchange final : public WakeupService, public EnvelopeReceiver {
 public:
  // The pointers must outlive it. `nonce` identifies this run of the node.
  WakeupExchange(const Clock* clock, PeerMessenger* messenger, uint64_t nonce);

  internal::v1::RedisWaiter Add(std::function<void()> wake) override;
  void Remove(uint64_t id) override;
  void OnEnvelope(internal::v1::Envelope envelope) override;

  // An executor calls these for each command that has run.
  void NoteBlocked(const Execution& execution, const Awaited& awaited);
  void NoteWrite(const Execution& execution, std::string_view key, char type);
  void NoteAnswered(const Execution& execution);

 private:
  // Changes the table, and sends the wake-ups that this causes.
  void Change(absl::FunctionRef<void(WaiterTable&, MonotonicTime)> change);
  // Returns false if the client no longer waits.
  bool WakeOwn(uint64_t id);
  void Send(WaiterTable::Client client, bool declined);

  const Clock* const clock_;
  PeerMessenger* const messenger_;
  std::atomic<bool> has_waiters_{false};  // spares most writes the lock

  Mutex table_mutex_;
  // Change uses both under that mutex.
  WaiterTable table_;
  std::vector<WaiterTable::Client> woken_;

  Mutex own_mutex_;
  uint64_t last_id_ ABSL_GUARDED_BY(own_mutex_);
  std::map<uint64_t, std::function<void()>> own_ ABSL_GUARDED_BY(own_mutex_);
};

}  // namespace quorate::redis

#endif  // SERVER_REDIS_EXECUTION_WAKEUP_EXCHANGE_H_
