// Makes authorities, and certificates for nodes and users.
#ifndef COMMON_TLS_ISSUER_H_
#define COMMON_TLS_ISSUER_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "common/tls/tls_material.h"

namespace quorate {

// In PEM. Keys are ECDSA on P-256, the curve that every gRPC takes.
struct Issued {
  std::string cert;
  std::string key;
};

struct Validity {
  WallSeconds from;
  WallSeconds until;
};

// An authority with its key, which signs. Any thread.
class Issuer {
 public:
  // Its name ends in digits of its own, so that two can be told apart in a message.
  [[nodiscard]] static absl::StatusOr<Issued> NewAuthority(Validity validity);
  // The one among the authorities in `texts.ca` whose key that is; `paths` for errors.
  [[nodiscard]] static absl::StatusOr<Issuer> Of(const TlsTexts& texts, const TlsPaths& paths);

  // What is issued ends with its authority at the latest. INVALID_ARGUMENT names a host or a name
  // that cannot be.
  //
  // Serves and dials. `hosts`: names and addresses, for clients that check these.
  [[nodiscard]] absl::StatusOr<Issued> ForNode(const std::vector<std::string>& hosts,
                                               Validity validity) const;
  // Only dials. 1 to 64 of a-z A-Z 0-9 - _ . @, the first a letter or a digit; not kNodeName.
  [[nodiscard]] absl::StatusOr<Issued> ForUser(const std::string& name, Validity validity) const;

  [[nodiscard]] const Certificate& certificate() const { return certificate_; }

 private:
  struct Subject;
  Issuer(Certificate certificate, PrivateKey key);
  // `by` null: by itself.
  static absl::StatusOr<Issued> Sign(const Subject& subject, Validity validity, const Issuer* by);

  Certificate certificate_;
  PrivateKey key_;
};

}  // namespace quorate

#endif  // COMMON_TLS_ISSUER_H_
