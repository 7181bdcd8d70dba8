#ifndef TOOLS_KVCTL_PROCESS_FILTER_PROGRAM_H_
#define TOOLS_KVCTL_PROCESS_FILTER_PROGRAM_H_

#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace quorate::kvctl {

// Returns a file in memory. Unlike a pipe, it may be left unread. On failure, returns -1 and sets
// errno.
[[nodiscard]] int MemoryFileWith(std::string_view bytes);

// Runs a program on `input`, for two minutes at most, and returns its output. Fails with
// INVALID_ARGUMENT if it cannot be started, and else with FAILED_PRECONDITION and the first line of
// its errors. `inherited` is as in ChildOptions. Main thread only.
absl::StatusOr<std::string> RunFilter(const std::vector<std::string>& command,
                                      std::string_view input, size_t output_bytes_max,
                                      int inherited = -1);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_PROCESS_FILTER_PROGRAM_H_
