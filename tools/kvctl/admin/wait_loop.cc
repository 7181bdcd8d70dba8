#include "tools/kvctl/admin/wait_loop.h"

#include <thread>

#include "tools/kvctl/admin/node_statuses.h"

namespace quorate::kvctl {

int WaitUntilEnded(Context& context, WaitState state, const std::function<WaitState()>& look,
                   std::chrono::milliseconds interval) {
  for (WaitNotice notice(context); !state.code; state = look()) {
    if (state.failure.ok()) {
      notice.Report(state.what);
    } else if (IsTransient(state.failure.reason)) {
      notice.Report(
          [&state] { return WithoutDenial(std::string(state.failure.status.message())); });
    } else {
      return context.Fail(state.failure);
    }
    std::this_thread::sleep_for(interval);
  }
  return *state.code;
}

}  // namespace quorate::kvctl
