// Forced recovery: restarts a group from the log and data of one surviving replica.
#ifndef SERVER_REPLICATION_APPLYING_TAKE_OVER_H_
#define SERVER_REPLICATION_APPLYING_TAKE_OVER_H_

#include "absl/status/status.h"
#include "server/replication/host_context.h"

namespace quorate {

// Durably turns the survivor, spec.recovered_from, into spec.self. It is idempotent. The survivor's
// whole log counts as committed, since any entry may have been acknowledged. A configuration with
// spec.self as the only voter is appended in a new term. The log is truncated up to the applied
// index, so that no later replica reapplies, in the new era, entries that have versions from the
// old one. The deduplication table and the clocks are part of the data.
//
// It copies the data atomically, appends the configuration, reassigns the log, and deletes the
// survivor's data, in that order. A crash leaves the survivor unchanged or with extra configuration
// entries, and the next start repeats the steps.
//
// It blocks the background loop for the whole copy. The survivor must be stopped. An error means
// that this replica cannot start. On kDataLoss the survivor is damaged, and is left untouched.
[[nodiscard]] absl::Status TakeOver(HostContext& context, const ReplicaSpec& spec);

}  // namespace quorate

#endif  // SERVER_REPLICATION_APPLYING_TAKE_OVER_H_
