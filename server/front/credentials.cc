#include "server/front/credentials.h"

#include <strings.h>

#include <utility>

#include "common/tls/token.h"
#include "internal/v1/caller.pb.h"
#include "proto/regions.h"

namespace quorate {

std::shared_ptr<const internal::v1::Caller> CallerOf(Credentials credentials) {
  constexpr std::string_view kScheme = "Bearer ";
  constexpr size_t kNameBytesMax = 256;
  auto caller = std::make_shared<internal::v1::Caller>();
  caller->set_address(std::move(credentials.address));
  caller->set_plaintext(!credentials.has_tls);
  caller->set_certificate_name(credentials.certificate_name.substr(0, kNameBytesMax));
  caller->set_other_account(credentials.is_other_account && credentials.certificate_name.empty());
  // A malformed name is kept as one, so that a `local` quorum refuses it.
  caller->set_region(std::string(credentials.region.substr(0, kRegionNameBytesMax + 1)));
  caller->set_has_token(credentials.authorization.has_value());
  const std::string_view header = credentials.authorization.value_or("");
  if (header.size() > kScheme.size() &&
      strncasecmp(header.data(), kScheme.data(), kScheme.size()) == 0) {
    const std::string_view token = header.substr(kScheme.size());
    if (const std::string_view user = UserOfToken(token); !user.empty()) {
      caller->set_token_user(std::string(user));
      caller->set_token_hash(HashOfToken(token));
    }
  }
  return caller;
}

}  // namespace quorate
