#ifndef SERVER_REPLICATION_CHUNK_SIZES_H_
#define SERVER_REPLICATION_CHUNK_SIZES_H_

#include <cstddef>
#include <cstdint>

namespace quorate {

// Says which writes are logged in chunks (applying/command_chunks.h). By default, none is.
struct ChunkSizes {
  size_t whole_bytes_max = SIZE_MAX;
  size_t chunk_bytes = size_t{256} << 10;  // not 0
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_CHUNK_SIZES_H_
