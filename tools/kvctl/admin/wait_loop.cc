#include "tools/kvctl/admin/wait_loop.h"

#include <cstdio>
#include <thread>

#include "fmt/format.h"
#include "tools/kvctl/admin/node_statuses.h"
#include "tools/kvctl/cli/duration.h"

namespace quorate::kvctl {

absl::Status WaitUntilEnded(Context& context, WaitState state,
                            const std::function<WaitState()>& look,
                            std::chrono::milliseconds interval) {
  for (WaitNotice notice(context); !state.end; state = look()) {
    if (state.failure.ok()) {
      notice.Report(state.what);
    } else if (IsTransient(state.failure.reason)) {
      notice.Report(
          [&state] { return WithoutDenial(std::string(state.failure.status.message())); });
    } else {
      return context.Check(state.failure);
    }
    std::this_thread::sleep_for(interval);
  }
  return *state.end;
}

absl::StatusOr<std::chrono::nanoseconds> ParseWatchInterval(const std::string& text) {
  if (const auto interval = ParseDuration(text.empty() ? "2s" : text)) {
    return *interval;
  }
  return UsageError(fmt::format("--watch: '{}' is not a time such as 2s, 500ms or 1m", text));
}

absl::Status ShowRepeatedly(Context& context, std::chrono::nanoseconds interval, uint64_t count,
                            const std::function<absl::Status()>& show) {
  for (uint64_t number = 1;; ++number) {
    absl::Status status = show();
    if (number == count || (number == 1 && !status.ok()) || std::ferror(stdout) != 0) {
      return status;
    }
    context.Report(status);
    std::this_thread::sleep_for(interval);
  }
}

}  // namespace quorate::kvctl
