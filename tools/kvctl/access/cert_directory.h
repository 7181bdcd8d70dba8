// A folder of certificates: ca.crt and ca.key, and NAME.crt and NAME.key of those that they sign.
#ifndef TOOLS_KVCTL_ACCESS_CERT_DIRECTORY_H_
#define TOOLS_KVCTL_ACCESS_CERT_DIRECTORY_H_

#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "common/tls/issuer.h"
#include "common/tls/tls_settings.h"

namespace quorate::kvctl {

inline constexpr char kAuthorityName[] = "ca";

// Only its owner may read a key. Errors: INVALID_ARGUMENT for what was asked wrongly, and
// ALREADY_EXISTS for a file that is in the way; nothing was written then.
class CertFolder {
 public:
  struct Wish {
    std::string name;
    std::chrono::seconds valid = std::chrono::days(365);  // from now
    bool replace = false;
  };

  explicit CertFolder(std::string path) : path_(std::move(path)) {}

  [[nodiscard]] TlsPaths PathsOf(const std::string& name) const;

  // Never in place of another, whose certificates would all be foreign.
  absl::Status MakeAuthority(std::chrono::seconds valid) const;
  // No hosts: this machine's loopback.
  absl::Status MakeNode(const Wish& wish, std::vector<std::string> hosts) const;
  absl::Status MakeUser(const Wish& wish) const;

 private:
  // Having looked that the wish can be met.
  [[nodiscard]] absl::StatusOr<Issuer> IssuerFor(const Wish& wish) const;
  absl::Status CheckAbsent(const std::string& name, const char* advice) const;
  absl::Status Keep(const std::string& name, const absl::StatusOr<Issued>& issued) const;

  std::string path_;
};

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_ACCESS_CERT_DIRECTORY_H_
