// Finds the server for an s3:// URL.
#ifndef TOOLS_KVCTL_BACKUP_S3_S3_SETTINGS_H_
#define TOOLS_KVCTL_BACKUP_S3_S3_SETTINGS_H_

#include <chrono>
#include <functional>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "tools/kvctl/backup/s3/aws_profiles.h"

namespace quorate::kvctl {

// What the user has typed. An empty field is taken from the AWS_* variables and files.
struct S3Flags {
  std::string endpoint{};
  std::string region{};
  std::string credentials_file{};
  std::string profile{};
  std::string addressing{};
};

struct HttpEndpoint {
  std::string scheme;  // "http" or "https"
  std::string host;    // with the port, if one was given
};

// Returns an empty string if the variable is not set.
using ReadVariable = std::function<std::string(const char* name)>;

struct S3Settings {
  std::string bucket;
  std::string prefix;  // empty, or ending in "/"
  std::string region;
  std::optional<HttpEndpoint> s3;  // unset: Amazon's in the region
  std::optional<HttpEndpoint> sts;
  // Which of Amazon's endpoints.
  bool uses_fips = false;
  bool s3_uses_dual_stack = false;
  bool sts_uses_dual_stack = false;
  bool bucket_in_host = false;
  std::string ca_file;  // empty: the system's authorities
  // For how long a request is retried while it gets nowhere.
  std::chrono::nanoseconds timeout = std::chrono::minutes(2);

  // Where the keys come from.
  S3Flags flags;
  ReadVariable variable;
  AwsProfiles profiles;
  std::string profile;
};

// `url` is s3://BUCKET[/PREFIX]. Errors are INVALID_ARGUMENT.
absl::StatusOr<S3Settings> S3SettingsOf(std::string_view url, const S3Flags& flags,
                                        const ReadVariable& variable);

// These return the endpoint that was given, or else Amazon's. A bucket may be in another region
// than the settings say.
[[nodiscard]] HttpEndpoint S3Endpoint(const S3Settings& settings, const std::string& region);
[[nodiscard]] HttpEndpoint StsEndpoint(const S3Settings& settings);
[[nodiscard]] bool IsRegionName(std::string_view name);
// Returns the first value that is not empty, if any.
[[nodiscard]] std::string FirstSet(std::initializer_list<std::string> values);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_BACKUP_S3_S3_SETTINGS_H_
