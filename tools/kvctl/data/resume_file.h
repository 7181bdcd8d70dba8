// The file in which `kvctl watch` saves its position.
#ifndef TOOLS_KVCTL_DATA_RESUME_FILE_H_
#define TOOLS_KVCTL_DATA_RESUME_FILE_H_

#include <string>

#include "absl/status/statusor.h"
#include "quorate/watch.h"

namespace quorate::kvctl {

struct WatchedKeys {
  std::string keyspace{};
  client::WatchRange range{};
};

struct ResumePoint {
  std::string token{};  // empty: the beginning
  bool ready = false;   // "ready" was delivered, and no "reset" since
  // Set instead of a token if only part of the initial state was delivered. The deletion of such a
  // key would never be reported, so the next watch must begin with a reset.
  bool torn = false;

  friend bool operator==(const ResumePoint&, const ResumePoint&) = default;
};

// Returns the beginning if the file does not exist, and INVALID_ARGUMENT if it is unreadable,
// damaged or for other keys.
absl::StatusOr<ResumePoint> LoadResumePoint(const std::string& path, const WatchedKeys& keys);

// Replaces the file atomically.
absl::Status SaveResumePoint(const std::string& path, const WatchedKeys& keys,
                             const ResumePoint& point);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_DATA_RESUME_FILE_H_
