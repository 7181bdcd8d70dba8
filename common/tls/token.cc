#include "common/tls/token.h"

#include <fmt/format.h>
#include <openssl/rand.h>
#include <openssl/sha.h>

#include <algorithm>
#include <array>

#include "common/check.h"
#include "common/status_macros.h"
#include "common/tls/tls_material.h"
#include "common/tls/user_names.h"

namespace quorate {
namespace {

constexpr std::string_view kTokenPrefix = "quorate.";
constexpr size_t kSecretDigits = 64;

}  // namespace

std::string GenerateToken(std::string_view user) {
  std::array<unsigned char, kSecretDigits / 2> secret{};
  QUORATE_CHECK(RAND_priv_bytes(secret.data(), secret.size()) == 1);
  std::string token = fmt::format("{}{}.", kTokenPrefix, user);
  for (const unsigned char byte : secret) {
    token += fmt::format("{:02x}", byte);
  }
  return token;
}

std::string_view UserOfToken(std::string_view token) {
  if (!token.starts_with(kTokenPrefix)) {
    return {};
  }
  token.remove_prefix(kTokenPrefix.size());
  const size_t dot = token.rfind('.');
  const bool has_secret = dot != std::string_view::npos &&
                          token.size() - dot == kSecretDigits + 1 &&
                          token.find_last_not_of("0123456789abcdef") == dot;
  return has_secret && IsUserName(token.substr(0, dot)) ? token.substr(0, dot) : std::string_view();
}

std::string HashOfToken(std::string_view token) {
  std::string hash(kTokenHashBytes, '\0');
  SHA256(reinterpret_cast<const unsigned char*>(token.data()), token.size(),
         reinterpret_cast<unsigned char*>(hash.data()));
  return hash;
}

absl::StatusOr<std::string> ReadTokenFile(const std::string& path) {
  if (!UserOfToken(path).empty()) {
    return absl::InvalidArgumentError("expected a file name, but got the token itself");
  }
  ASSIGN_OR_RETURN(const auto text, ReadSmallFile(path));
  constexpr std::string_view kAround = " \t\r\n\xef\xbb\xbf";
  std::string token = text.substr(std::min(text.find_first_not_of(kAround), text.size()));
  token.erase(token.find_last_not_of(kAround) + 1);
  if (UserOfToken(token).empty()) {
    return InFile(path, absl::InvalidArgumentError("must contain only a token, in UTF-8, as "
                                                   "`kvctl user create --save` writes it"));
  }
  return token;
}

}  // namespace quorate
