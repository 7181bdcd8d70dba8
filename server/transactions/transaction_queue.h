#ifndef SERVER_TRANSACTIONS_TRANSACTION_QUEUE_H_
#define SERVER_TRANSACTIONS_TRANSACTION_QUEUE_H_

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
  // By the hash of a key: whether the transaction writes it.
  using Keys = std::map<uint64_t, bool>;

  struct Member {
    Rank rank{};
    Keys keys{};  // only those in whose lines it stands, so that it holds up no others
    absl::AnyInvocable<void()> on_turn{};

    // Calls `on_turn`, if it is set, and clears it.
    void Wake();
  };

  [[nodiscard]] bool empty() const { return lines_.empty(); }
  // Joins the lines of the part's keys: all of them after a conflict there, or else only those in
  // which it has to wait. `member` must stay where it is until it leaves.
  void Join(Member* member, const TransactionPlan::Part& part, bool has_conflicted);
  [[nodiscard]] bool MustWait(const Member& member) const;
  // Leaves all lines, and wakes those whose turn has come.
  void Leave(Member* member);

 private:
  // Returns whether an older member wants the key, and either of the two writes it.
  [[nodiscard]] bool IsBehind(Rank rank, uint64_t key, bool writes) const;

  std::map<uint64_t, std::map<Rank, Member*>> lines_;  // by the hash of a key; none is empty
};

}  // namespace quorate

#endif  // SERVER_TRANSACTIONS_TRANSACTION_QUEUE_H_
