// Reads and compares the record fingerprints of a key range, for repair.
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
  uint64_t scanned = 0;         // includes records of other digest parts
  // The key to continue from if a limit ended the read. Empty if the range is complete.
  std::string next;
};

// Reads a local owner's records in the requested digest parts. `host` must outlive the read. `done`
// runs on any thread.
void ReadRecords(ReplicaHost* host, ReplicaId owner, RecordQuery query, MonotonicTime deadline,
                 Callback<RecordRange> done);

// Returns the local keys and the remote fingerprints that have no match on the other side.
[[nodiscard]] internal::v1::OwnerAnswer CompareRecords(RecordRange here,
                                                       const internal::v1::OwnerCompare& there);

}  // namespace quorate

#endif  // SERVER_QUORUM_RECORD_RANGE_H_
