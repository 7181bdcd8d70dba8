// What the operations of quorum keyspaces share.
#ifndef SERVER_QUORUM_OPERATION_PARTS_H_
#define SERVER_QUORUM_OPERATION_PARTS_H_

#include <cstddef>
#include <optional>
#include <string>

#include "internal/v1/peer.pb.h"
#include "server/quorum/quorum_partition.h"
#include "server/quorum/verdict.h"
#include "server/replication/applying/sibling_set.h"
#include "server/storage/version.h"

namespace quorate {

// What a write stores.
struct QuorumValue {
  std::string key;
  std::string value{};   // empty when deleted
  bool deleted = false;  // removes the key
  // With siblings: the writes that the writer had seen. If it is unset, a deletion replaces all
  // values and a put replaces none.
  std::optional<SeenWrites> known{};
  // Without siblings: the version that the writer had read, if it passed one.
  std::optional<Version> follows{};
  // `value` is a record of siblings (sibling_set.h).
  bool siblings = false;
  // The ttl in the request. If it is unset, the partition's default applies.
  std::optional<uint64_t> ttl_ms{};
  // The expiry that the coordinator computes from the ttl (MergeCommand.expiry_us).
  uint64_t expiry_us = 0;
};

struct QuorumWrite {
  Version version{};
  // For deletions: whether the key had a value. Also true if an owner did not say.
  bool existed = true;
  bool restamped = false;      // kv.v1.ConsistencyReceipt.restamped
  AnsweringNodes stored_by{};  // nodes that have it durably
  bool linearizable = false;   // the partition's guarantee at the time of the write
};

// Counts the live owners, and the nodes that could stand in for the others.
[[nodiscard]] size_t CountAlive(const QuorumContext& context, const QuorumPartition& partition);
// Returns this node's wall clock, which decides expiry.
[[nodiscard]] uint64_t WallMicrosOf(const QuorumContext& context);
// Returns the time against which a read counts ttls. Where the owners' clocks decide on expiry, a
// wrong local one has no say in that either.
[[nodiscard]] uint64_t ReadMicrosOf(const QuorumContext& context, const QuorumPartition& partition);
// Updates `partition` to a newer placement after owners refused it. Returns false if none is known.
[[nodiscard]] bool Renew(const QuorumContext& context, QuorumPartition* partition);
[[nodiscard]] internal::v1::OwnerRequest MergeOf(const QuorumValue& value, const Version& version);
// Sends a write that is done to the live owners in other regions, once. Repair makes up for a loss.
void SendToOtherRegions(const QuorumContext& context, const QuorumPartition& partition,
                        const QuorumValue& value, const Version& version);

// Returns an error if full disks leave too few owners for a write of a value.
[[nodiscard]] absl::Status CheckOwnersHaveRoom(const QuorumContext& context,
                                               const QuorumPartition& partition);

}  // namespace quorate

#endif  // SERVER_QUORUM_OPERATION_PARTS_H_
