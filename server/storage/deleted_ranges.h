#ifndef SERVER_STORAGE_DELETED_RANGES_H_
#define SERVER_STORAGE_DELETED_RANGES_H_

#include <cstdint>
#include <string>
#include <vector>

#include "raft/types.h"

namespace quorate {

class DataStore;

// A range of a replica's values or stored answers that has no live record, but still takes space.
// A queue leaves these behind. Compacting one writes almost nothing, however large its replica is.
struct DeletedRange {
  ReplicaId replica{};
  std::string begin{};
  std::string end{};
  uint64_t deletions = 0;  // of values; a generous estimate
};

struct DeletedRangeSearch {
  uint64_t bytes_min = 0;
  uint64_t seed = 0;  // in a large store, it chooses the files at which to look
};

// Returns a few such ranges, each of which contains the first key of a file. Blocks on the disk.
[[nodiscard]] std::vector<DeletedRange> FindDeletedRanges(const DataStore& data,
                                                          DeletedRangeSearch search);

}  // namespace quorate

#endif  // SERVER_STORAGE_DELETED_RANGES_H_
