// The size and free space of the volume that holds a directory.
#ifndef SERVER_RUNTIME_VOLUME_H_
#define SERVER_RUNTIME_VOLUME_H_

#include <cstdint>
#include <string>

namespace rocksdb {
class Env;
}  // namespace rocksdb

namespace quorate {

// Neither field includes the space reserved for the superuser, as in df.
struct VolumeSpace {
  uint64_t total_bytes = 0;  // 0: unknown
  uint64_t free_bytes = 0;
};

// An extra base class for a simulated Env, because rocksdb::Env cannot report a volume's size.
class SizedVolumes {
 public:
  virtual ~SizedVolumes() = default;
  [[nodiscard]] virtual VolumeSpace SpaceAt(const std::string& directory) const = 0;
};

// `env` is Runtime::env. Returns zeros if the size is unknown. May block on the disk.
[[nodiscard]] VolumeSpace SpaceOfVolume(const rocksdb::Env* env, const std::string& directory);

// The total size of the files under `directory`, or 0 if `env` is simulated. May wait for the disk.
[[nodiscard]] uint64_t SizeOfDirectory(const rocksdb::Env* env, const std::string& directory);

// Makes an empty file that holds this much of the volume, so that copying it costs nothing. Returns
// false, and leaves no file, if the file system cannot do that or `env` is simulated.
[[nodiscard]] bool ReserveSpace(const rocksdb::Env* env, const std::string& path, uint64_t bytes);

}  // namespace quorate

#endif  // SERVER_RUNTIME_VOLUME_H_
