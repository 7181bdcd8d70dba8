#include "server/runtime/volume.h"

#include <fcntl.h>
#include <rocksdb/env.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <filesystem>
#include <system_error>

namespace quorate {

VolumeSpace SpaceOfVolume(const rocksdb::Env* env, const std::string& directory) {
  if (env != nullptr && env != rocksdb::Env::Default()) {
    const auto* const volumes = dynamic_cast<const SizedVolumes*>(env);
    return volumes == nullptr ? VolumeSpace() : volumes->SpaceAt(directory);
  }
  struct statvfs stats{};
  if (statvfs(directory.c_str(), &stats) != 0 || stats.f_bfree > stats.f_blocks) {
    return {};
  }
  return {.total_bytes = (stats.f_blocks - stats.f_bfree + stats.f_bavail) * stats.f_frsize,
          .free_bytes = stats.f_bavail * stats.f_frsize};
}

uint64_t SizeOfDirectory(const rocksdb::Env* env, const std::string& directory) {
  if (env != nullptr && env != rocksdb::Env::Default()) {
    return 0;
  }
  uint64_t total = 0;
  std::error_code error;
  std::filesystem::recursive_directory_iterator file(
      directory, std::filesystem::directory_options::skip_permission_denied, error);
  for (; !error && file != end(file); file.increment(error)) {
    // Blocks, not lengths: RocksDB allocates tens of megabytes ahead of what it has written.
    constexpr uint64_t kBlockBytes = 512;
    struct stat status{};
    if (stat(file->path().c_str(), &status) == 0 &&
        status.st_size > 0) {  // not deleted, nor reserved
      total += static_cast<uint64_t>(status.st_blocks) * kBlockBytes;
    }
  }
  return total;
}

bool ReserveSpace(const rocksdb::Env* env, const std::string& path, uint64_t bytes) {
  const bool is_real = env == nullptr || env == rocksdb::Env::Default();
  const int file =
      is_real ? open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, S_IRUSR | S_IWUSR) : -1;
  if (file < 0) {
    return false;
  }
  const bool reserved = fallocate(file, FALLOC_FL_KEEP_SIZE, 0, static_cast<off_t>(bytes)) == 0;
  close(file);
  if (!reserved) {
    unlink(path.c_str());
  }
  return reserved;
}

}  // namespace quorate
