// The node's durable records about itself. They are kept in the log store and always fsynced.
#ifndef SERVER_STORAGE_NODE_RECORDS_H_
#define SERVER_STORAGE_NODE_RECORDS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "raft/types.h"

namespace quorate {

class LogStore;

struct NodeIdentity {
  // 16 random bytes; empty until the node belongs to a cluster.
  std::string cluster_id{};
  // 0 until the cluster has given one.
  NodeId node_id{};
  // 16 random bytes, drawn when the data directory is created.
  std::string disk_id{};
  // Raised by each start before anything is sent.
  uint64_t boot = 0;
  // Drawn at each start, to tell apart two starts from copies of one data directory.
  uint64_t nonce = 0;
  // Set as the last act of a clean stop, cleared by the next start.
  bool clean_stop = false;

  friend bool operator==(const NodeIdentity&, const NodeIdentity&) = default;
};

// A detected disk rollback: a peer knew of log batch `batch`, which the disk did not have. Replicas
// with ids below `first_sound` lost acknowledged state. Batch numbers continue above `batch`.
struct RolledBackDisk {
  uint64_t batch = 0;
  ReplicaId first_sound;

  friend bool operator==(const RolledBackDisk&, const RolledBackDisk&) = default;
};

// The record by which a node detects and counts its machine's power losses.
struct MachineRecord {
  // Runtime::boot_id of the node's last start; empty: unknown.
  std::string boot_id{};
  // How often the machine stopped without a clean stop of the node, or a log write failed. Unsynced
  // writes may have been lost each time.
  uint64_t power_losses = 0;

  friend bool operator==(const MachineRecord&, const MachineRecord&) = default;
};

// docs/internals/formats.md shows the layout.
[[nodiscard]] std::string EncodeIdentity(const NodeIdentity& identity);
// Is safe on any input. Fails with kDataLoss, or kUnimplemented for a newer format.
[[nodiscard]] absl::StatusOr<NodeIdentity> DecodeIdentity(std::string_view bytes);

// Any thread may call it, and calls block on the disk. `store` must outlive it. Reads fail like
// DecodeIdentity. Writes are durable on return, and a failed one poisons the store.
class NodeRecords {
 public:
  explicit NodeRecords(LogStore* store) : store_(store) {}

  // Returns nothing for a new data directory.
  [[nodiscard]] absl::StatusOr<std::optional<NodeIdentity>> LoadIdentity() const;
  absl::Status SaveIdentity(const NodeIdentity& identity);

  // Returns zeros if no rollback was ever detected.
  [[nodiscard]] absl::StatusOr<RolledBackDisk> LoadRolledBack() const;
  absl::Status SaveRolledBack(const RolledBackDisk& disk);

  // Returns nothing if the data directory is new, or from a version without this record.
  [[nodiscard]] absl::StatusOr<std::optional<MachineRecord>> LoadMachine() const;
  absl::Status SaveMachine(const MachineRecord& machine);

  // The last cluster state that this node saw, kept so that it knows its peers after a restart. It
  // is a text (state_row.h), which is empty if none is stored.
  [[nodiscard]] absl::StatusOr<std::string> LoadClusterCache() const;
  absl::Status SaveClusterCache(std::string_view state);

 private:
  LogStore* const store_;
};

}  // namespace quorate

#endif  // SERVER_STORAGE_NODE_RECORDS_H_
