#include "tools/kvctl/data/session_file.h"

#include <cerrno>
#include <fstream>
#include <iterator>

#include "fmt/format.h"
#include "tools/kvctl/cli/config_file.h"

namespace quorate::kvctl {

absl::StatusOr<std::optional<client::Session>> LoadSession(const std::string& path) {
  if (path.empty()) {
    return std::optional<client::Session>();
  }
  std::ifstream file(path);
  if (!file.is_open()) {
    if (errno == ENOENT) {
      return std::optional(client::Session());
    }
    return absl::InvalidArgumentError(fmt::format("--session-file: {} cannot be read", path));
  }
  std::string text((std::istreambuf_iterator<char>(file)), {});
  text.erase(text.find_last_not_of(" \n") + 1);
  auto session = client::Session::Restore(text);
  if (!session.ok()) {
    return absl::InvalidArgumentError(fmt::format(
        "--session-file: {} holds no session; name another file, or remove it to start again",
        path));
  }
  return std::optional(*std::move(session));
}

absl::Status SaveSession(const std::string& path, const client::Session& session) {
  return WriteAtomically(session.Export() + "\n", path);
}

}  // namespace quorate::kvctl
