#ifndef TOOLS_KVCTL_BACKUP_S3_AWS_CREDENTIALS_H_
#define TOOLS_KVCTL_BACKUP_S3_AWS_CREDENTIALS_H_

#include <map>
#include <string>

#include "tools/kvctl/backup/s3/aws_connection.h"

namespace quorate::kvctl {

// Finds keys where the AWS tools do, and renews them. It asks no metadata service of an instance or
// a container, and its errors quote no secret. Main thread only.
class AwsCredentials {
 public:
  // The pointers must outlive it.
  AwsCredentials(S3Settings* settings, AwsConnection* connection)
      : settings_(*settings), connection_(*connection) {}

  // Fails with INVALID_ARGUMENT if no keys are configured.
  absl::StatusOr<S3Keys> Get();
  // Call it when the keys were refused. Returns whether there are others now.
  absl::StatusOr<bool> Renew();

 private:
  struct Found {
    S3Keys keys;
    absl::Time expires = absl::InfiniteFuture();
  };
  using Form = std::map<std::string, std::string>;

  [[nodiscard]] std::string SettingOf(const std::string& profile, const char* name) const;
  absl::StatusOr<Found> Find();
  // `roles_left` limits the chain of source profiles.
  absl::StatusOr<Found> OfProfile(const std::string& profile, int roles_left);
  absl::StatusOr<Found> OfProfileWithoutRole(const std::string& profile);
  static absl::StatusOr<Found> OfProcess(const std::string& command);
  absl::StatusOr<Found> OfWebIdentity(Form form, const std::string& token_file);
  absl::StatusOr<Found> AssumeRole(const std::string& action, Form form, const S3Keys& keys);

  S3Settings& settings_;
  AwsConnection& connection_;
  Found current_{.keys = {}, .expires = absl::InfinitePast()};
  absl::Time renew_at_ = absl::InfinitePast();
};

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_BACKUP_S3_AWS_CREDENTIALS_H_
