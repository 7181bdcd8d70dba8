// A snapshot of one replica as a byte stream that any node can install. It is the replica's records
// in key order, each as
//
//   kind (1) | suffix: length (LEB128), bytes | content: length (LEB128), bytes
//
// The stream omits the sender's replica id and the checksums seeded with it: the sender verifies
// those, and the receiver computes its own. It includes the ReplicaMeta (applied index, term,
// configuration, clock) and the deduplication table, so they are consistent with the data.
#ifndef SERVER_STORAGE_REPLICA_SNAPSHOT_H_
#define SERVER_STORAGE_REPLICA_SNAPSHOT_H_

#include <xxhash.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "raft/types.h"
#include "server/storage/data_store.h"
#include "server/storage/rocks.h"

namespace quorate {

// Computes XXH3 incrementally.
class StreamChecksum {
 public:
  StreamChecksum();
  void Update(std::string_view bytes);
  [[nodiscard]] uint64_t Value() const;

 private:
  struct Free {
    void operator()(XXH3_state_t* state) const { XXH3_freeState(state); }
  };
  std::unique_ptr<XXH3_state_t, Free> state_;
};

[[nodiscard]] uint64_t ChunkChecksum(std::string_view content);

// Produces that stream; see DataStore::ReadReplica. It holds a RocksDB snapshot, which pins old
// versions, so it should be short-lived and must not outlive the store. It is not thread-safe, and
// blocks on the disk.
class SnapshotReader {
 public:
  static constexpr size_t kChunkBytes = size_t{256} << 10;

  struct Chunk {
    std::string content{};
    bool last = false;
    uint64_t stream_checksum = 0;  // set only in the last chunk
  };

  SnapshotReader(rocksdb::DB* db, DataSnapshot snapshot, ReplicaId replica);

  // Returns the next chunk, and must not be called after the last. Fails with kUnavailable on a
  // disk error, and with kDataLoss on a damaged record; the replica must then be quarantined.
  absl::StatusOr<Chunk> Next();
  // Returns the snapshot's applied index. It is valid after the last chunk.
  [[nodiscard]] raft::LogIndex applied_index() const { return applied_index_; }

 private:
  absl::Status AppendRecord();

  const ReplicaId replica_;
  const DataSnapshot snapshot_;
  RangeIterator records_;
  StreamChecksum checksum_;
  raft::LogIndex applied_index_;
  std::string buffer_;
  size_t taken_ = 0;  // the bytes of buffer_ already returned
};

}  // namespace quorate

#endif  // SERVER_STORAGE_REPLICA_SNAPSHOT_H_
