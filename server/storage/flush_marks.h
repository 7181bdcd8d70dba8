#ifndef SERVER_STORAGE_FLUSH_MARKS_H_
#define SERVER_STORAGE_FLUSH_MARKS_H_

#include <cstddef>
#include <cstdint>
#include <deque>

#include "absl/container/btree_map.h"
#include "absl/container/flat_hash_map.h"
#include "common/mutex.h"
#include "raft/types.h"

namespace quorate {

// Tracks each replica's flushed applied index in a store without a write-ahead log. RocksDB flushes
// in sequence number order and reports how far it got, so this class notes each batch's sequence
// number and applied indexes. Consecutive batches share a note, which counts as flushed with the
// last of them, so the result is never too high.
// Shared by the data store and its RocksDB listener. Thread-safe.
class FlushMarks {
 public:
  using Indexes = absl::btree_map<ReplicaId, uint64_t>;

  // Batches of up to `note_bytes` share a note.
  explicit FlushMarks(size_t note_bytes) : note_bytes_(note_bytes) {}

  // Records a batch written to the memtable. `sequence` is at least its last sequence number.
  void Applied(uint64_t sequence, size_t bytes, const Indexes& indexes);
  // Records that RocksDB has flushed everything up to `sequence`.
  void Flushed(uint64_t sequence);
  // Records an applied index that is known to be on disk.
  void Durable(ReplicaId replica, uint64_t index);
  // Like Durable, for an index read from the store. It is ignored if a batch may have written it.
  void FoundStored(ReplicaId replica, uint64_t index);
  void Forget(ReplicaId replica);

  // Returns the replica's flushed index, or 0 if none is known.
  [[nodiscard]] uint64_t Get(ReplicaId replica) const;

 private:
  void SettleNotes() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  struct Note {
    uint64_t sequence = 0;
    size_t bytes = 0;
    Indexes indexes{};
  };

  const size_t note_bytes_;
  mutable Mutex mutex_;
  uint64_t flushed_sequence_ ABSL_GUARDED_BY(mutex_) = 0;
  std::deque<Note> notes_ ABSL_GUARDED_BY(mutex_);
  absl::flat_hash_map<ReplicaId, uint64_t> durable_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_STORAGE_FLUSH_MARKS_H_
