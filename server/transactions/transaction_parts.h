#ifndef SERVER_TRANSACTIONS_TRANSACTION_PARTS_H_
#define SERVER_TRANSACTIONS_TRANSACTION_PARTS_H_

#include "server/runtime/metrics.h"
#include "server/service/forwarding/partition_client.h"

namespace quorate {

// The dependencies of this directory's classes. The node owns them, and they outlive their users.
struct TransactionParts {
  const Clock* clock;
  Executor* control;
  const PublishedView* view;
  ReplicaHost* host;
  const MetaClient* meta;
  PartitionClient* partition_client;
  MetricsRegistry* metrics;
};

}  // namespace quorate

#endif  // SERVER_TRANSACTIONS_TRANSACTION_PARTS_H_
