// X.509 certificates and their keys: what they say, and whether they are to be trusted.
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

// Errors, here and of ParseCertificates, go behind the name of the file, and show nothing of it.
[[nodiscard]] absl::StatusOr<PrivateKey> ParsePrivateKey(std::string_view pem);

// One certificate; copies share it, on any threads. Its texts are a stranger's: they come cut short
// and in printable ASCII, other bytes, quotes and backslashes as \xNN.
class Certificate {
 public:
  // Takes over one reference.
  explicit Certificate(X509* x509);

  // The common name of its subject. Several are joined by commas, which no user's name has.
  [[nodiscard]] std::string name() const;
  [[nodiscard]] std::string issuer() const;
  // Host names and addresses, of its subject's alternative names.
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

// A chain begins with its holder's own.
using Certificates = std::vector<Certificate>;

// All that the text holds, one at least.
[[nodiscard]] absl::StatusOr<Certificates> ParseCertificates(std::string_view pem);

// The common name in there, as Certificate gives it.
[[nodiscard]] std::string CommonNameText(const X509_NAME* name);

// Whom a trusted certificate names, on every port: as Certificate::name, or kNoCommonName.
[[nodiscard]] std::string HolderName(const X509* certificate);
[[nodiscard]] std::string HolderNameInPem(std::string_view pem);

enum class TlsSide : uint8_t { kServer, kClient };

// Until when `authorities` vouch for the chain's holder as that side of a connection: the first
// expiry on the way to one of them. UNAUTHENTICATED says why they do not.
[[nodiscard]] absl::StatusOr<WallSeconds> VerifyChain(const Certificates& chain,
                                                      const Certificates& authorities, TlsSide side,
                                                      WallSeconds now);

// What VerifyChain says of a chain that leads to none of the authorities of these names.
[[nodiscard]] absl::Status ForeignChain(const Certificates& chain,
                                        const std::vector<std::string>& trusted);

// UNAUTHENTICATED unless it has kNodeName as its name, which those look at whom it dials, and among
// its hosts, which those look at who dial it.
[[nodiscard]] absl::Status CheckNamedNode(const Certificate& certificate);

}  // namespace quorate

#endif  // COMMON_TLS_CERTIFICATE_H_
