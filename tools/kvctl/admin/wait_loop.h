// The loop behind every --wait.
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
  // The wait is over. The caller has reported any code but kExitDone.
  static WaitState Ended(int code = kExitDone) { return {.code = code}; }
  // `what` describes what is awaited. It is called only when a notice is due, so it may ask nodes.
  static WaitState Pending(std::function<std::string()> what) { return {.what = std::move(what)}; }
  // The look itself failed, which says nothing about the awaited change.
  static WaitState Unseen(const client::Result& failure) { return {.failure = failure}; }

  std::optional<int> code{};
  std::function<std::string()> what{};
  client::Result failure{};
};

// Starts from `state`, and calls `look` after each interval until the wait has ended. Returns the
// exit code. It outlasts transient failures however long they take, as the awaited change does; any
// other failure ends it through Context::Fail. So a command that has changed something must call
// Context::NoteApplied first.
int WaitUntilEnded(Context& context, WaitState state, const std::function<WaitState()>& look,
                   std::chrono::milliseconds interval = kPollInterval);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_ADMIN_WAIT_LOOP_H_
