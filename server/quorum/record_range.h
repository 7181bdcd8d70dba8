// Records of one owner between two keys, as they are compared with another owner's.
#ifndef SERVER_QUORUM_RECORD_RANGE_H_
#define SERVER_QUORUM_RECORD_RANGE_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "internal/v1/peer.pb.h"
#include "server/replication/replica_host.h"
#include "server/runtime/runtime.h"

namespace quorate {

struct RecordQuery {
  std::string begin;
  std::string end;  // exclusive; empty: to the end
  // See OwnerCompare.parts and OwnerCompare.purged.
  std::string parts;
  uint64_t purged = 0;
};

struct RecordRange {
  struct Record {
    std::string key;
    uint64_t fingerprint = 0;
  };
  std::vector<Record> records;  // in key order
  uint64_t scanned = 0;         // records, those of other parts too
  // Where it stopped, since there was much; empty: it went to the end.
  std::string next;
};

// Reads what the owner, on this node, has of the parts asked for, page by page. `host` outlives it.
// `done` comes on any thread.
void ReadRecords(ReplicaHost* host, ReplicaId owner, RecordQuery query, MonotonicTime deadline,
                 Callback<RecordRange> done);

// What an owner with these records answers to another one's fingerprints. Pure.
[[nodiscard]] internal::v1::OwnerAnswer CompareRecords(RecordRange here,
                                                       const internal::v1::OwnerCompare& there);

}  // namespace quorate

#endif  // SERVER_QUORUM_RECORD_RANGE_H_
