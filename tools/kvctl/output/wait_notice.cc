#include "tools/kvctl/output/wait_notice.h"

namespace quorate::kvctl {

void WaitNotice::Tell(const std::function<std::string()>& what) {
  const auto now = SteadyClock::now();
  if (context_.json() || now < next_) {
    return;
  }
  next_ = now + std::chrono::seconds(2);
  if (std::string text = what(); text != told_ || now >= again_) {
    context_.Notify("waiting", text);
    told_ = std::move(text);
    again_ = now + std::chrono::seconds(30);
  }
}

}  // namespace quorate::kvctl
