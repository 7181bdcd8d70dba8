// --session-file: what a user has seen, from one command to the next.
#ifndef TOOLS_KVCTL_DATA_SESSION_FILE_H_
#define TOOLS_KVCTL_DATA_SESSION_FILE_H_

#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "quorate/session.h"

namespace quorate::kvctl {

// Nothing when `path` is empty; a new session when there is no such file yet.
absl::StatusOr<std::optional<client::Session>> LoadSession(const std::string& path);
// All or nothing. Of two commands at a time the later one's stays.
absl::Status SaveSession(const std::string& path, const client::Session& session);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_DATA_SESSION_FILE_H_
