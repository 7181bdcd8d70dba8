#ifndef COMMON_DIRECTORY_SYNC_H_
#define COMMON_DIRECTORY_SYNC_H_

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <string>

namespace quorate {

// Makes the directory's entries survive a power loss. Returns 0, or the errno. Blocks on the disk.
[[nodiscard]] inline int SyncDirectory(const std::string& path) {
  const int directory = open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (directory < 0) {
    return errno;
  }
  // Some network file systems cannot sync a directory, and need not.
  const int error = fsync(directory) != 0 && errno != EINVAL ? errno : 0;
  close(directory);
  return error;
}

}  // namespace quorate

#endif  // COMMON_DIRECTORY_SYNC_H_
