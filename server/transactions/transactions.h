#ifndef SERVER_TRANSACTIONS_TRANSACTIONS_H_
#define SERVER_TRANSACTIONS_TRANSACTIONS_H_

#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "common/periodic_task.h"
#include "server/transactions/keyspace_eraser.h"
#include "server/transactions/transaction_coordinator.h"
#include "server/transactions/transaction_parts.h"
#include "server/transactions/transaction_recovery.h"

namespace quorate {

// A node's part in transactions across partitions. It owns the coordinator, polls the parts that
// clean up, and serves the steps that nodes send to the partitions led here.
//
// The node owns it. Serve may be called on any thread; all else runs on the control loop.
class Transactions final : public NodeRequestServer {
 public:
  // `membership` must outlive it. `nonce` must differ at each start.
  Transactions(const TransactionParts& parts, const Membership* membership, uint64_t nonce);

  // Polls until `loop` stops. Pass the plain control loop and clock, not a CallDeadline.
  void Start(Executor* loop, const Clock* clock);

  [[nodiscard]] TransactionRunner* runner() { return &coordinator_; }
  void Serve(const internal::v1::ForwardedRequest& request, MonotonicTime deadline,
             Callback<internal::v1::ForwardedResponse> done) override;
  // On the meta leader, returns the cluster's stuck transactions and unfinished drops.
  [[nodiscard]] std::vector<kv::v1::Task> Tasks() const;

 private:
  struct Report {
    internal::v1::StuckTransactions::Partition stuck;
    MonotonicTime heard;
  };

  void Poll();
  void Log(const internal::v1::TransactionStep& step, MonotonicTime deadline,
           Callback<internal::v1::ForwardedResponse> done);

  const TransactionParts parts_;
  TransactionCoordinator coordinator_;
  TransactionRecovery recovery_;
  KeyspaceEraser eraser_;
  std::map<uint64_t /*group*/, Report> reports_;
  PeriodicTask poller_;
};

}  // namespace quorate

#endif  // SERVER_TRANSACTIONS_TRANSACTIONS_H_
