// Preloaded into a program by tools/compare. While the file named by SLOW_READS exists, each pread
// takes 1 ms longer, as on a network disk. The reads of several threads overlap, as they do there.
#include <sys/syscall.h>
#include <unistd.h>

#include <cstdlib>

namespace quorate::kvbench {

// The labels give these the names of the C library's functions.
ssize_t SlowRead(int file, void* buffer, size_t size, off_t offset) __asm__("pread");
ssize_t SlowRead64(int file, void* buffer, size_t size, off_t offset) __asm__("pread64");

ssize_t SlowRead(int file, void* buffer, size_t size, off_t offset) {
  static const char* const flag = std::getenv("SLOW_READS");
  if (flag != nullptr && access(flag, F_OK) == 0) {
    usleep(1000);
  }
  return syscall(SYS_pread64, file, buffer, size, offset);
}

ssize_t SlowRead64(int file, void* buffer, size_t size, off_t offset) {
  return SlowRead(file, buffer, size, offset);
}

}  // namespace quorate::kvbench
