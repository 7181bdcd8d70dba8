// The file in which `kvctl watch` keeps how far it has come.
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
  bool ready = false;   // "ready" lies before it, and no "reset" since
  // Instead of a token: a part of the present state was handed on that no token stands for. A key
  // of it that is deleted meanwhile would never be told, so the watch must begin with a reset.
  bool torn = false;

  friend bool operator==(const ResumePoint&, const ResumePoint&) = default;
};

// The beginning where there is no such file. INVALID_ARGUMENT: it cannot be read, is damaged, or is
// of other keys.
absl::StatusOr<ResumePoint> LoadResumePoint(const std::string& path, const WatchedKeys& keys);

// Replaces the file at one stroke.
absl::Status SaveResumePoint(const std::string& path, const WatchedKeys& keys,
                             const ResumePoint& point);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_DATA_RESUME_FILE_H_
