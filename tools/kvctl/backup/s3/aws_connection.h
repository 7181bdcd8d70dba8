#ifndef TOOLS_KVCTL_BACKUP_S3_AWS_CONNECTION_H_
#define TOOLS_KVCTL_BACKUP_S3_AWS_CONNECTION_H_

#include <tinyxml2.h>

#include <chrono>
#include <memory>
#include <string>

#include "tools/kvctl/backup/s3/libcurl.h"
#include "tools/kvctl/backup/s3/s3_settings.h"
#include "tools/kvctl/backup/s3/s3_signature.h"

namespace quorate::kvctl {

struct AwsAnswer {
  // UNAVAILABLE is worth a retry, and PERMISSION_DENIED one with other keys.
  absl::Status status{};
  long code = 0;  // of HTTP; 0: no answer came
  std::string body{};
  std::string region{};  // of the bucket, if the server has named it
  std::chrono::steady_clock::time_point moved_at =
      std::chrono::steady_clock::now();  // the last byte
};

// Sends single requests to S3 or STS, and explains their errors. It follows no redirect. Not
// thread-safe.
class AwsConnection {
 public:
  // `settings` must outlive it.
  AwsConnection(const Libcurl& lib, const S3Settings* settings) : lib_(lib), settings_(*settings) {}

  // Gives up if no byte moves for half of the timeout.
  [[nodiscard]] AwsAnswer Send(const std::string& scheme, const S3Request& request,
                               const S3Keys& keys);

 private:
  const Libcurl lib_;
  const S3Settings& settings_;
  const std::unique_ptr<CURL, decltype(&curl_easy_cleanup)> curl_{lib_.easy_init(),
                                                                  lib_.easy_cleanup};
};

// Returns an empty string if there is no such element, or no parent.
[[nodiscard]] std::string ChildText(const tinyxml2::XMLElement* parent, const char* name);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_BACKUP_S3_AWS_CONNECTION_H_
