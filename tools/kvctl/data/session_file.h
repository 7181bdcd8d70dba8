// --session-file carries a session token from one command to the next.
#ifndef TOOLS_KVCTL_DATA_SESSION_FILE_H_
#define TOOLS_KVCTL_DATA_SESSION_FILE_H_

#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "quorate/session.h"

namespace quorate::kvctl {

// Returns nullopt if `path` is empty, and a new session if the file does not exist.
absl::StatusOr<std::optional<client::Session>> LoadSession(const std::string& path);
// Replaces the file atomically. Of two concurrent commands, the last writer wins.
absl::Status SaveSession(const std::string& path, const client::Session& session);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_DATA_SESSION_FILE_H_
