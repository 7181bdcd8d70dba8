#ifndef SERVER_SERVICE_TRANSACTIONS_TRANSACTION_QUEUE_H_
#define SERVER_SERVICE_TRANSACTIONS_TRANSACTION_QUEUE_H_

#include <cstdint>
#include <map>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "server/service/transaction_plan.h"

namespace quorate {

// Lets the transactions of one coordinator take turns at contended keys, oldest first. Otherwise
// each would prepare again and again, and more clients would commit less. It only saves work: the
// locks decide what is safe.
//
// A TransactionCoordinator owns it and uses it on the control loop.
class TransactionQueue {
 public:
  // When the transaction began, and a number that makes it unique.
  using Rank = std::pair<uint64_t, uint64_t>;

  struct Member {
    Rank rank{};
    std::map<uint64_t, bool> keys{};  // by hash: whether it writes the key
    absl::AnyInvocable<void()> on_turn{};
    bool has_joined = false;

    // Calls `on_turn`, if it is set, and clears it.
    void Wake();
  };

  // Returns the keys that the transaction locks. Those of its primary are not among them.
  [[nodiscard]] static std::map<uint64_t, bool> KeysOf(const TransactionPlan& plan);

  [[nodiscard]] bool empty() const { return lines_.empty(); }
  // Returns whether an older member wants one of its keys, and either of the two writes it.
  [[nodiscard]] bool MustWait(const Member& member) const;
  // `member` must stay where it is until it leaves.
  void Join(Member* member);
  // Wakes those whose turn has come. It does nothing for one that has not joined.
  void Leave(Member* member);

 private:
  std::map<uint64_t, std::map<Rank, Member*>> lines_;  // by the hash of a key; none is empty
};

}  // namespace quorate

#endif  // SERVER_SERVICE_TRANSACTIONS_TRANSACTION_QUEUE_H_
