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
  // Partitions that keep siblings: what the writer knew of. Nothing: a deletion is meant for all
  // there is, and a value for none of it.
  std::optional<SeenWrites> known{};
  // Others: the version that the writer had read. Nothing: it does not say.
  std::optional<Version> follows{};
  // `value` is a record of siblings (sibling_set.h).
  bool siblings = false;
  // As the writer gave it; nothing: the partition's.
  std::optional<uint64_t> ttl_ms{};
  // What the coordinator makes of it (MergeCommand.expiry_us).
  uint64_t expiry_us = 0;
};

struct QuorumWrite {
  Version version{};
  // Deletions: there was a value. Also true where an owner has not told.
  bool existed = true;
  bool restamped = false;      // kv.v1.ConsistencyReceipt.restamped
  AnsweringNodes stored_by{};  // nodes that have it durably
  bool linearizable = false;   // as the partition had it when it was stored
};

// Of owners, and of nodes that could stand in for the others.
[[nodiscard]] size_t CountAlive(const QuorumContext& context, const QuorumPartition& partition);
// This node's wall clock, by which values expire.
[[nodiscard]] uint64_t WallMicrosOf(const QuorumContext& context);
// Goes on by a newer placement, if there is one, after owners refused the one it went by.
[[nodiscard]] bool Renew(const QuorumContext& context, QuorumPartition* partition);
[[nodiscard]] internal::v1::OwnerRequest MergeOf(const QuorumValue& value, const Version& version);

}  // namespace quorate

#endif  // SERVER_QUORUM_OPERATION_PARTS_H_
