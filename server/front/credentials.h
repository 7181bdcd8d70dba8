// Converts the credentials that a client presents to the Caller that the Guard authorizes.
#ifndef SERVER_FRONT_CREDENTIALS_H_
#define SERVER_FRONT_CREDENTIALS_H_

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "server/entry/services.h"

namespace quorate {

struct Credentials {
  std::string address;
  bool has_tls = false;
  std::string certificate_name{};                   // empty without a certificate
  std::optional<std::string_view> authorization{};  // the Authorization header
  std::string_view region{};                        // Caller.region
  bool is_other_account = false;                    // the port's LocalAccounts do not admit it
};

// The Caller keeps only a token's hash and user name, never the token.
[[nodiscard]] std::shared_ptr<const internal::v1::Caller> CallerOf(Credentials credentials);

}  // namespace quorate

#endif  // SERVER_FRONT_CREDENTIALS_H_
