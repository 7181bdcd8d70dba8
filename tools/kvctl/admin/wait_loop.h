// The loop behind every --wait, and the one behind every --watch.
#ifndef TOOLS_KVCTL_ADMIN_WAIT_LOOP_H_
#define TOOLS_KVCTL_ADMIN_WAIT_LOOP_H_

#include <chrono>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "quorate/result.h"
#include "tools/kvctl/cli/context.h"
#include "tools/kvctl/output/wait_notice.h"

namespace quorate::kvctl {

// What one look at the cluster has shown.
struct WaitState {
  // The wait is over. `status` is its result.
  static WaitState Ended(absl::Status status = absl::OkStatus()) {
    return {.end = std::move(status)};
  }
  // `what` describes what is awaited. It is called only when a notice is due, so it may ask nodes.
  static WaitState Pending(std::function<std::string()> what) { return {.what = std::move(what)}; }
  // The look itself failed, which says nothing about the awaited change.
  static WaitState Unseen(const client::Result& failure) { return {.failure = failure}; }

  std::optional<absl::Status> end{};
  std::function<std::string()> what{};
  client::Result failure{};
};

// Starts from `state`, and calls `look` after each interval until the wait has ended. It outlasts
// transient failures however long they take, as the awaited change does, and returns any other. So
// a command that has changed something must call Context::NoteApplied first.
absl::Status WaitUntilEnded(Context& context, WaitState state,
                            const std::function<WaitState()>& look,
                            std::chrono::milliseconds interval = kPollInterval);

// Parses the value of --watch, which may be empty.
absl::StatusOr<std::chrono::nanoseconds> ParseWatchInterval(const std::string& text);
// Calls `show` `count` times, or without end if that is 0. Returns the last call's status, at once
// if the first fails. Failures in between are only printed.
absl::Status ShowRepeatedly(Context& context, std::chrono::nanoseconds interval, uint64_t count,
                            const std::function<absl::Status()>& show);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_ADMIN_WAIT_LOOP_H_
