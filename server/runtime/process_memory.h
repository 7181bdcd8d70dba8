// The process's memory usage, and its limits on memory and processors.
#ifndef SERVER_RUNTIME_PROCESS_MEMORY_H_
#define SERVER_RUNTIME_PROCESS_MEMORY_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <string>

namespace quorate {

// Any thread may call these functions; each reads small files of /proc or /sys.

// Returns the resident set size; 0 if unknown.
[[nodiscard]] size_t ResidentBytes();

// Returns the lower of the machine's memory and the process's cgroup limit; 0 if unknown.
[[nodiscard]] size_t AvailableMemoryBytes();

// Returns the lower of the processors that the process may run on and its cgroup's quota.
[[nodiscard]] size_t AvailableCores();

// Gives memory that was freed back to the kernel. The allocator keeps it otherwise, and a process
// that once was large would look short of memory for ever. Takes milliseconds to a tenth of a
// second and makes allocations wait meanwhile.
void ReturnFreeMemory();

// The allocator caches freed blocks for each thread. ReturnFreeMemory cannot reach them, and an
// idle thread keeps them for ever. These empty the calling thread's cache, once or for good.
void FlushThreadCache();
void DisableThreadCache();

// Prefaults memory that is about to be written, 128 KiB per system call, at half the cost of a
// fault per page. Changes no byte, and does nothing before Linux 5.14. Thread-safe.
class PagePrefaulter {
 public:
  // Announces a write to these bytes. Later writes are assumed to be adjacent, on either side.
  void Expect(const void* bytes, size_t size);

 private:
  std::atomic<uintptr_t> window_{0};  // the window prefaulted last
};

// Returns the lowest memory limit of the cgroups in `self_cgroup`, the text of /proc/self/cgroup; 0
// if there is none. The v1 and v2 hierarchies are mounted at `root` (/sys/fs/cgroup).
[[nodiscard]] size_t ControlGroupLimit(const std::string& root, const std::string& self_cgroup);
// The same for the quota of processor time, in processors, rounded up.
[[nodiscard]] size_t ControlGroupCores(const std::string& root, const std::string& self_cgroup);

}  // namespace quorate

#endif  // SERVER_RUNTIME_PROCESS_MEMORY_H_
