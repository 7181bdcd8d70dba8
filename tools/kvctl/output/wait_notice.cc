#include "tools/kvctl/output/wait_notice.h"

namespace quorate::kvctl {

void WaitNotice::Report(const std::function<std::string()>& what) {
  const auto now = SteadyClock::now();
  if (context_.json() || now < next_) {
    return;
  }
  next_ = now + std::chrono::seconds(2);
  if (std::string text = what(); text != reported_ || now >= again_) {
    context_.Notify("waiting", text);
    reported_ = std::move(text);
    again_ = now + std::chrono::seconds(30);
  }
}

}  // namespace quorate::kvctl
