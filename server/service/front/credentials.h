// From what a client has shown at a port to the Caller that the guard judges.
#ifndef SERVER_SERVICE_FRONT_CREDENTIALS_H_
#define SERVER_SERVICE_FRONT_CREDENTIALS_H_

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "server/service/services.h"

namespace quorate {

struct Credentials {
  std::string address;
  bool has_tls = false;
  std::string certificate_name{};                   // empty: none
  std::optional<std::string_view> authorization{};  // the header of that name
};

// Keeps nothing of a token but its hash, and the name in it.
[[nodiscard]] std::shared_ptr<const internal::v1::Caller> CallerOf(Credentials shown);

}  // namespace quorate

#endif  // SERVER_SERVICE_FRONT_CREDENTIALS_H_
