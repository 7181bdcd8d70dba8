// Pure functions that build receipts, which tell the client how a request was served.
#ifndef SERVER_SERVICE_RECEIPT_H_
#define SERVER_SERVICE_RECEIPT_H_

#include <optional>

#include "absl/status/status.h"
#include "kv/v1/receipt.pb.h"
#include "raft/types.h"
#include "server/quorum/coordinator.h"
#include "server/runtime/runtime.h"

namespace quorate {

// Builds the receipt that `node` gives in a raft keyspace. It says linearizable, except for replica
// reads and reads of several partitions, whose age the caller sets.
[[nodiscard]] kv::v1::ConsistencyReceipt ReceiptOf(NodeId node, kv::v1::ServedBy served_by);
// These two are for quorum keyspaces.
[[nodiscard]] kv::v1::ConsistencyReceipt ReceiptOf(NodeId node, const QuorumRead& read);
[[nodiscard]] kv::v1::ConsistencyReceipt ReceiptOf(NodeId node, const QuorumWrite& written);
// This one is for a page of a scan.
[[nodiscard]] kv::v1::ConsistencyReceipt ReceiptOf(NodeId node, kv::v1::ServedBy served_by,
                                                   const PageAnswer& page);

// Records the Raft applied index of a ReadAnswer, WriteAnswer or PageAnswer. An answer has no index
// if it spans partitions.
template <class Answer>
void SetPosition(const Answer& answer, kv::v1::ConsistencyReceipt* receipt) {
  if (answer.applied_index == 0) {
    return;
  }
  receipt->set_group_id(answer.group.value());
  receipt->set_era(answer.era);
  receipt->set_applied_index(answer.applied_index);
}

// `age` is nullopt if no staleness bound is proven.
void SetAge(std::optional<Duration> age, kv::v1::ConsistencyReceipt* receipt);

// Attaches a receipt to an error that reveals data, such as that the key is absent.
[[nodiscard]] absl::Status WithReceipt(const absl::Status& refused,
                                       kv::v1::ConsistencyReceipt receipt);

}  // namespace quorate

#endif  // SERVER_SERVICE_RECEIPT_H_
