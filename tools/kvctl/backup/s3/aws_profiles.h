#ifndef TOOLS_KVCTL_BACKUP_S3_AWS_PROFILES_H_
#define TOOLS_KVCTL_BACKUP_S3_AWS_PROFILES_H_

#include <map>
#include <string>
#include <utility>

namespace quorate::kvctl {

// The profiles in files like ~/.aws/config and ~/.aws/credentials, as botocore reads them. A file
// that cannot be read has none. Not thread-safe.
class AwsProfiles {
 public:
  AwsProfiles() = default;
  AwsProfiles(std::string config_path, std::string credentials_path);

  // Reads the files again, except for a pipe.
  void Reload();
  // Returns an empty string if it is not set. A nested setting is named as in
  // "s3.addressing_style".
  [[nodiscard]] std::string Get(const std::string& profile, const std::string& name) const;
  [[nodiscard]] std::string GetFromCredentials(const std::string& profile,
                                               const std::string& name) const;
  [[nodiscard]] const std::string& credentials_path() const { return credentials_.path; }

 private:
  struct File {
    std::string path;
    std::map<std::pair<std::string, std::string>, std::string> values{};  // by profile and name

    void Read(bool is_config);
    [[nodiscard]] std::string Get(const std::string& profile, const std::string& name) const;
  };

  File config_;
  File credentials_;
};

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_BACKUP_S3_AWS_PROFILES_H_
