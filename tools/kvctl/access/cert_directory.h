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

// A directory with ca.crt and ca.key, and NAME.crt and NAME.key for each certificate issued. Only
// its owner may read a key. A bad request is INVALID_ARGUMENT and an existing file ALREADY_EXISTS;
// neither writes anything.
class CertDirectory {
 public:
  struct Request {
    std::string name;
    std::chrono::seconds valid = std::chrono::days(365);  // from now
    bool replace = false;
  };

  explicit CertDirectory(std::string path) : path_(std::move(path)) {}

  [[nodiscard]] TlsPaths PathsOf(const std::string& name) const;

  // Never replaces an existing CA, because its certificates would no longer be trusted.
  absl::Status MakeAuthority(std::chrono::seconds valid) const;
  // `hosts` defaults to the loopback names and addresses.
  absl::Status MakeNode(const Request& request, std::vector<std::string> hosts) const;
  absl::Status MakeUser(const Request& request) const;

 private:
  // Checks the request, then loads the CA.
  [[nodiscard]] absl::StatusOr<Issuer> IssuerFor(const Request& request) const;
  absl::Status CheckAbsent(const std::string& name, const char* advice) const;
  absl::Status Keep(const std::string& name, const absl::StatusOr<Issued>& issued) const;

  std::string path_;
};

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_ACCESS_CERT_DIRECTORY_H_
