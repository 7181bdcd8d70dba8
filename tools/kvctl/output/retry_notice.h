// Says why a single request takes long.
#ifndef TOOLS_KVCTL_OUTPUT_RETRY_NOTICE_H_
#define TOOLS_KVCTL_OUTPUT_RETRY_NOTICE_H_

#include <functional>
#include <string_view>

#include "quorate/options.h"

namespace quorate::kvctl {

// For ClientOptions::on_retry: says why a request is tried again, once it has taken a second, and
// then every ten. A terminal hears sooner that nobody listens. `say` runs on any thread.
[[nodiscard]] std::function<void(const client::Retry&)> RetryNotice(
    std::function<void(std::string_view)> say);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_OUTPUT_RETRY_NOTICE_H_
