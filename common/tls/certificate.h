// Parses, inspects and verifies X.509 certificates and their keys.
#ifndef COMMON_TLS_CERTIFICATE_H_
#define COMMON_TLS_CERTIFICATE_H_

#include <openssl/types.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "common/executor.h"

namespace quorate {

using WallSeconds = std::chrono::sys_seconds;

inline WallSeconds WallSecondsOf(const Clock& clock) {
  return WallSeconds(std::chrono::seconds(clock.WallNow() / 1'000'000));
}
// "2027-01-31T08:00:00Z".
[[nodiscard]] std::string DateText(WallSeconds time);

using PrivateKey = std::shared_ptr<EVP_PKEY>;

// Errors here and from ParseCertificates are worded to follow a file name, and quote no content.
[[nodiscard]] absl::StatusOr<PrivateKey> ParsePrivateKey(std::string_view pem);

// A certificate. Copies share it and may be used on any thread. Its strings are untrusted, so they
// are truncated, and quotes, backslashes and bytes outside printable ASCII are escaped as \xNN.
class Certificate {
 public:
  // Takes over one reference.
  explicit Certificate(X509* x509);

  // The subject's common name. Several are joined by commas, which no user name can contain.
  [[nodiscard]] std::string name() const;
  [[nodiscard]] std::string issuer() const;
  // The host names and addresses among the subject alternative names.
  [[nodiscard]] std::vector<std::string> hosts() const;
  [[nodiscard]] WallSeconds valid_from() const;
  [[nodiscard]] WallSeconds valid_until() const;
  [[nodiscard]] bool is_authority() const;
  [[nodiscard]] bool HasKey(const PrivateKey& key) const;
  // UNAUTHENTICATED: it has expired, or is not valid yet.
  [[nodiscard]] absl::Status CheckTime(WallSeconds now) const;
  [[nodiscard]] X509* x509() const { return x509_.get(); }

 private:
  std::shared_ptr<X509> x509_;
};

// In a chain, the leaf certificate comes first.
using Certificates = std::vector<Certificate>;

// Returns all certificates in `pem`. Fails if there is none.
[[nodiscard]] absl::StatusOr<Certificates> ParseCertificates(std::string_view pem);

// Returns the common name, formatted like Certificate::name.
[[nodiscard]] std::string CommonNameText(const X509_NAME* name);

// Returns the identity of a trusted certificate on any port: Certificate::name, or kNoCommonName.
[[nodiscard]] std::string HolderName(const X509* certificate);
[[nodiscard]] std::string HolderNameInPem(std::string_view pem);

enum class TlsSide : uint8_t { kServer, kClient };

// Verifies `chain` against `authorities` for use on that side of a connection. Returns the earliest
// expiry on the verified path, or UNAUTHENTICATED with the cause.
[[nodiscard]] absl::StatusOr<WallSeconds> VerifyChain(const Certificates& chain,
                                                      const Certificates& authorities, TlsSide side,
                                                      WallSeconds now);

// Returns VerifyChain's error for a chain that leads to none of the CAs named in `trusted`.
[[nodiscard]] absl::Status UntrustedChainError(const Certificates& chain,
                                               const std::vector<std::string>& trusted);

// Returns UNAUTHENTICATED unless kNodeName is both the common name, which the accepting side
// checks, and one of the hosts, which the connecting side checks.
[[nodiscard]] absl::Status CheckNamedNode(const Certificate& certificate);

}  // namespace quorate

#endif  // COMMON_TLS_CERTIFICATE_H_
