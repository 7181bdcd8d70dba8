#ifndef SERVER_TRANSACTIONS_TRANSACTION_RECOVERY_H_
#define SERVER_TRANSACTIONS_TRANSACTION_RECOVERY_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "internal/v1/peer.pb.h"
#include "server/runtime/metrics.h"
#include "server/transactions/transaction_parts.h"

namespace quorate {

// Finishes what coordinators left in the partitions that this node leads. For a prepare it asks the
// primary, and resolves or releases it. For a commit record it resolves all writers, and removes
// it. Every step is idempotent, so it does no harm to a coordinator that is only slow.
//
// Transactions owns it. It runs on the control loop.
class TransactionRecovery {
 public:
  static constexpr Duration kFinishAfter = std::chrono::seconds(1);
  static constexpr Duration kStuckAfter = std::chrono::seconds(5);

  explicit TransactionRecovery(const TransactionParts& parts);

  // Starts finishing the records that are old enough, and returns those that are stuck.
  [[nodiscard]] internal::v1::StuckTransactions Poll();

 private:
  static constexpr size_t kRunningMax = 64;

  using Key = std::pair<GroupId, uint64_t /*log index*/>;
  struct Seen {
    MonotonicTime since;  // also as a follower, so that a new leader need not wait
    MonotonicTime tried{};
    bool running = false;
    std::string why = "it waits for an answer";
  };

  Coroutine<> Try(Key key, internal::v1::TransactionCommand record);
  Coroutine<> Finish(GroupId group, internal::v1::TransactionCommand record);

  const TransactionParts parts_;
  Gauge& unfinished_;
  Gauge& oldest_lock_;
  Counter& recovered_;
  std::map<Key, Seen> seen_;
  size_t running_ = 0;
  CoroutineScope scope_;
};

}  // namespace quorate

#endif  // SERVER_TRANSACTIONS_TRANSACTION_RECOVERY_H_
