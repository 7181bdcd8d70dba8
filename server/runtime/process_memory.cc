#include "server/runtime/process_memory.h"

#include <malloc.h>
#include <sched.h>
#include <sys/mman.h>
#include <unistd.h>

#include <algorithm>
#include <charconv>
#include <fstream>
#include <sstream>
#include <utility>

#include "server/runtime/proc_file.h"

// Defined only in programs that link jemalloc.
extern "C" int mallctl(const char* name, void* old_value, size_t* old_size, void* new_value,
                       size_t new_size) __attribute__((weak));

namespace quorate {
namespace {

// The number that a file begins with; 0: there is none ("max", no file).
size_t NumberIn(const std::string& path) {
  const std::string text = ReadProcFile(path);
  size_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

// Lower of two limits of which 0 means none.
size_t Lower(size_t a, size_t b) {
  if (a == 0 || b == 0) {
    return std::max(a, b);
  }
  return std::min(a, b);
}

// Reads one cgroup's limit from its directory, which ends with a slash.
using ReadLimit = size_t (*)(const std::string& directory, bool version_2);

// Returns the lowest limit of the process's cgroups and their ancestors. In a container the path
// may be visible only to the host, but the root, which is the container's own cgroup, has its
// files.
size_t LowestLimit(const std::string& root, const std::string& self_cgroup,
                   const std::string& controller, ReadLimit read) {
  // Lines are "number:controllers:path"; version 2's is "0::path".
  size_t lowest = 0;
  std::stringstream lines(self_cgroup);
  std::string line;
  while (std::getline(lines, line)) {
    const size_t first = line.find(':');
    const size_t second = line.find(':', first + 1);
    if (first == std::string::npos || second == std::string::npos) {
      continue;
    }
    const std::string controllers = "," + line.substr(first + 1, second - first - 1) + ",";
    const bool version_2 = controllers == ",,";
    if (!version_2 && controllers.find("," + controller + ",") == std::string::npos) {
      continue;
    }
    const std::string mount = version_2 ? root : root + "/" + controller;
    std::string group = line.substr(second + 1);
    for (size_t end = group.size(); end != std::string::npos; end = group.rfind('/')) {
      group.resize(end);
      lowest = Lower(lowest, read(mount + group + "/", version_2));
    }
  }
  return lowest;
}

size_t MemoryLimitIn(const std::string& directory, bool version_2) {
  // Above memory.high, the kernel slows the process almost to a halt.
  return version_2 ? Lower(NumberIn(directory + "memory.max"), NumberIn(directory + "memory.high"))
                   : NumberIn(directory + "memory.limit_in_bytes");
}

size_t CoreLimitIn(const std::string& directory, bool version_2) {
  // Microseconds in each period. No quota is "max" or -1.
  std::stringstream text(version_2 ? ReadProcFile(directory + "cpu.max")
                                   : ReadProcFile(directory + "cpu.cfs_quota_us") + " " +
                                         ReadProcFile(directory + "cpu.cfs_period_us"));
  int64_t quota = 0;
  int64_t period = 0;
  text >> quota >> period;
  return quota > 0 && period > 0 ? static_cast<size_t>((quota + period - 1) / period) : 0;
}

}  // namespace

size_t ResidentBytes() {
  std::ifstream statm("/proc/self/statm");
  size_t virtual_pages = 0;
  size_t resident_pages = 0;
  statm >> virtual_pages >> resident_pages;
  return resident_pages * static_cast<size_t>(sysconf(_SC_PAGESIZE));
}

size_t ControlGroupLimit(const std::string& root, const std::string& self_cgroup) {
  return LowestLimit(root, self_cgroup, "memory", MemoryLimitIn);
}

size_t ControlGroupCores(const std::string& root, const std::string& self_cgroup) {
  return LowestLimit(root, self_cgroup, "cpu", CoreLimitIn);
}

size_t AvailableCores() {
  cpu_set_t allowed;
  const long cores = sched_getaffinity(0, sizeof(allowed), &allowed) == 0
                         ? CPU_COUNT(&allowed)
                         : sysconf(_SC_NPROCESSORS_ONLN);
  return Lower(static_cast<size_t>(std::max(cores, 1L)),
               ControlGroupCores("/sys/fs/cgroup", ReadProcFile("/proc/self/cgroup")));
}

size_t AvailableMemoryBytes() {
  const long pages = sysconf(_SC_PHYS_PAGES);
  const size_t machine =
      pages <= 0 ? 0 : static_cast<size_t>(pages) * static_cast<size_t>(sysconf(_SC_PAGESIZE));
  return Lower(machine, ControlGroupLimit("/sys/fs/cgroup", ReadProcFile("/proc/self/cgroup")));
}

void ReturnFreeMemory() {
  if (mallctl != nullptr) {
    constexpr const char* kAllArenas = "arena.4096.purge";  // MALLCTL_ARENAS_ALL
    mallctl(kAllArenas, nullptr, nullptr, nullptr, 0);
  } else {
    malloc_trim(0);
  }
}

void FlushThreadCache() {
  if (mallctl != nullptr) {
    mallctl("thread.tcache.flush", nullptr, nullptr, nullptr, 0);
  }
}

void DisableThreadCache() {
  thread_local bool is_done = false;
  if (bool enabled = false; !std::exchange(is_done, true) && mallctl != nullptr) {
    mallctl("thread.tcache.enabled", nullptr, nullptr, &enabled, sizeof(enabled));
  }
}

void PagePrefaulter::Expect(const void* bytes, size_t size) {
  constexpr uintptr_t kWindowBytes = 128 << 10;
  const auto address = reinterpret_cast<uintptr_t>(bytes);
  const uintptr_t before = address % kWindowBytes;
  if (window_.load(std::memory_order_relaxed) == address - before) {
    return;
  }
  window_.store(address - before, std::memory_order_relaxed);
  // This fails at the edge of a mapping, and the pages then fault in as usual.
  madvise(const_cast<char*>(static_cast<const char*>(bytes)) - before,
          std::max(kWindowBytes, before + size), MADV_POPULATE_WRITE);
}

}  // namespace quorate
