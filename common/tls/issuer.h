#ifndef COMMON_TLS_ISSUER_H_
#define COMMON_TLS_ISSUER_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/tls/tls_material.h"

namespace quorate {

// A certificate and its key in PEM. Keys are ECDSA on P-256, which every gRPC library supports.
struct Issued {
  std::string cert;
  std::string key;
};

struct Validity {
  WallSeconds from;
  WallSeconds until;
};

// A certificate authority (CA) that issues certificates for nodes and users. Thread-safe.
class Issuer {
 public:
  // Creates a CA. Its name has a random suffix, so that messages can tell two CAs apart.
  [[nodiscard]] static absl::StatusOr<Issued> NewAuthority(Validity validity);
  // Loads the CA in `texts.ca` that matches `texts.key`. `paths` is used only in errors.
  [[nodiscard]] static absl::StatusOr<Issuer> Of(const TlsTexts& texts, const TlsPaths& paths);

  // Issues a server and client certificate. `hosts` lists names and addresses, for clients that
  // verify them. Here and in ForUser, the certificate expires no later than the CA, and an invalid
  // host or name is INVALID_ARGUMENT.
  [[nodiscard]] absl::StatusOr<Issued> ForNode(const std::vector<std::string>& hosts,
                                               Validity validity) const;
  // Issues a client-only certificate. `name` must satisfy IsUserName and not be kNodeName.
  [[nodiscard]] absl::StatusOr<Issued> ForUser(const std::string& name, Validity validity) const;

  [[nodiscard]] const Certificate& certificate() const { return certificate_; }

 private:
  struct Subject;
  Issuer(Certificate certificate, PrivateKey key);
  // If `by` is null, the certificate is self-signed.
  static absl::StatusOr<Issued> Sign(const Subject& subject, Validity validity, const Issuer* by);

  Certificate certificate_;
  PrivateKey key_;
};

}  // namespace quorate

#endif  // COMMON_TLS_ISSUER_H_
