// Bearer tokens, "quorate.USER.SECRET". The secret is 256 random bits, so a plain hash protects it.
#ifndef COMMON_TLS_TOKEN_H_
#define COMMON_TLS_TOKEN_H_

#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace quorate {

[[nodiscard]] std::string GenerateToken(std::string_view user);
// Returns an empty view if the token is malformed.
[[nodiscard]] std::string_view UserOfToken(std::string_view token);
// SHA-256.
[[nodiscard]] std::string HashOfToken(std::string_view token);

// Reads a token, ignoring surrounding white space and a byte order mark. Errors are
// INVALID_ARGUMENT, name the file, and never quote its content.
[[nodiscard]] absl::StatusOr<std::string> ReadTokenFile(const std::string& path);

}  // namespace quorate

#endif  // COMMON_TLS_TOKEN_H_
