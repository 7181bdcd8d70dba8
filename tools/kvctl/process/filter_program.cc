#include "tools/kvctl/process/filter_program.h"

#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>
#include <algorithm>
#include <array>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <thread>

#include "absl/cleanup/cleanup.h"
#include "common/status_macros.h"
#include "fmt/format.h"
#include "tools/kvctl/output/encoding.h"
#include "tools/kvctl/process/child_process.h"

namespace quorate::kvctl {
namespace {

constexpr std::chrono::minutes kFilterTimeMax(2);
constexpr size_t kFilterErrorBytesMax = 300;

size_t BytesInFile(int file) {
  struct stat status{};
  return fstat(file, &status) == 0 ? static_cast<size_t>(status.st_size) : 0;
}

std::string StartOfFile(int file, size_t bytes_max) {
  std::string bytes(std::min(BytesInFile(file), bytes_max), '\0');
  bytes.resize(
      static_cast<size_t>(std::max<ssize_t>(pread(file, bytes.data(), bytes.size(), 0), 0)));
  return bytes;
}

}  // namespace

int MemoryFileWith(std::string_view bytes) {
  const int file = memfd_create("kvctl", MFD_CLOEXEC);
  if (file >= 0 && pwrite(file, bytes.data(), bytes.size(), 0) != std::ssize(bytes)) {
    close(file);
    errno = ENOSPC;
    return -1;
  }
  return file;
}

absl::StatusOr<std::string> RunFilter(const std::vector<std::string>& command,
                                      std::string_view input, size_t output_bytes_max,
                                      int inherited) {
  const std::array files{MemoryFileWith(input), MemoryFileWith(""), MemoryFileWith("")};
  const absl::Cleanup closer = [&files] { std::ranges::for_each(files, close); };
  if (std::ranges::min(files) < 0) {
    return absl::ResourceExhaustedError("there is no memory for its input");
  }
  std::signal(SIGCHLD, SIG_DFL);  // if it were ignored, the exit code would be lost
  ASSIGN_OR_RETURN(auto child, ChildProcess::Start({.command = command,
                                                    .input = files[0],
                                                    .output = files[1],
                                                    .errors = files[2],
                                                    .inherited = inherited}));
  const auto deadline = std::chrono::steady_clock::now() + kFilterTimeMax;
  for (std::string why;; std::this_thread::sleep_for(std::chrono::milliseconds(1))) {
    const std::optional<int> code = child.ExitCode();
    if (BytesInFile(files[1]) + BytesInFile(files[2]) > output_bytes_max) {
      why = fmt::format("it printed more than {} bytes", output_bytes_max);
    } else if (!code && std::chrono::steady_clock::now() > deadline) {
      why = "it did not end within two minutes";
    }
    if (code == 0 && why.empty()) {
      return StartOfFile(files[1], output_bytes_max);
    }
    if (code) {
      const std::string said = StartOfFile(files[2], kFilterErrorBytesMax);
      return absl::FailedPreconditionError(!why.empty() ? why
                                           : said.empty()
                                               ? fmt::format("it exited with {}", *code)
                                               : Printable(said.substr(0, said.find('\n'))));
    }
    if (!why.empty()) {
      child.Signal(SIGKILL);
    }
  }
}

}  // namespace quorate::kvctl
