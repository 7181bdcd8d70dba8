// Loads and updates the node's identity in its data directory.
#ifndef SERVER_CLUSTER_STARTUP_IDENTITY_H_
#define SERVER_CLUSTER_STARTUP_IDENTITY_H_

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "server/storage/node_records.h"

namespace quorate {

class LogStore;

// Returns MachineRecord's count of power losses. It first increments the count durably if the
// machine rebooted without a clean stop of the node, or if the log may have lost writes otherwise.
// Call it once per start, before BeginBoot clears the clean-stop flag. A crash between the two is
// harmless: nothing else was written, and at worst a loss is counted twice. Blocks on disk I/O.
absl::StatusOr<uint64_t> CountPowerLosses(LogStore* log, const std::string& boot_id);

// Loads the identity, or draws a disk id for a new directory. Then increments the boot counter,
// draws a nonce and persists the result. Call it once per start, before sending anything. Blocks on
// disk I/O. The seed must differ between starts and between directories.
absl::StatusOr<NodeIdentity> BeginBoot(NodeRecords* records, uint64_t seed);

// Returns 16 random bytes.
[[nodiscard]] std::string DrawId(uint64_t seed);

}  // namespace quorate

#endif  // SERVER_CLUSTER_STARTUP_IDENTITY_H_
