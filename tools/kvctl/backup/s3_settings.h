// Finds the server and the keys for an s3:// URL.
#ifndef TOOLS_KVCTL_BACKUP_S3_SETTINGS_H_
#define TOOLS_KVCTL_BACKUP_S3_SETTINGS_H_

#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "tools/kvctl/backup/s3_signature.h"

namespace quorate::kvctl {

// What the user has typed. An empty field is taken from the AWS_* variables.
struct S3Flags {
  std::string endpoint{};
  std::string region{};
  std::string credentials_file{};
};

struct S3Settings {
  std::string bucket;
  std::string prefix;  // empty, or ending in "/"
  std::string scheme;  // "http" or "https"
  std::string host;    // with the port, if one was given
  std::string region;
  std::string ca_file;  // empty: the system's authorities
  S3Keys keys;
};

// Returns an empty string if the variable is not set.
using ReadVariable = absl::FunctionRef<std::string(const char* name)>;

// `url` is s3://BUCKET[/PREFIX]. Errors are INVALID_ARGUMENT, and never quote a key. It asks no
// instance metadata service.
absl::StatusOr<S3Settings> S3SettingsOf(std::string_view url, const S3Flags& flags,
                                        ReadVariable variable);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_BACKUP_S3_SETTINGS_H_
