// How large the volume of a folder is, and how much of it is free.
#ifndef SERVER_RUNTIME_VOLUME_H_
#define SERVER_RUNTIME_VOLUME_H_

#include <cstdint>
#include <string>

namespace rocksdb {
class Env;
}  // namespace rocksdb

namespace quorate {

// As df counts: what is reserved for the superuser is part of neither.
struct VolumeSpace {
  uint64_t total_bytes = 0;  // 0: unknown
  uint64_t free_bytes = 0;
};

// A second base of an Env whose files are not the process's: RocksDB has no word for a volume's
// size.
class SizedVolumes {
 public:
  virtual ~SizedVolumes() = default;
  [[nodiscard]] virtual VolumeSpace SpaceAt(const std::string& folder) const = 0;
};

// `env` is Runtime::env. Unknown where that cannot tell. May wait for the disk.
[[nodiscard]] VolumeSpace SpaceOfVolume(const rocksdb::Env* env, const std::string& folder);

// The total size of the files under `folder`, or 0 if `env` is simulated. May wait for the disk.
[[nodiscard]] uint64_t SizeOfDirectory(const rocksdb::Env* env, const std::string& folder);

}  // namespace quorate

#endif  // SERVER_RUNTIME_VOLUME_H_
