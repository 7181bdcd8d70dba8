// Tokens: "quorate.USER.SECRET". The secret is 256 random bits, so a plain hash keeps it.
#ifndef COMMON_TLS_TOKEN_H_
#define COMMON_TLS_TOKEN_H_

#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace quorate {

[[nodiscard]] std::string DrawToken(std::string_view user);
// Empty: it has not the form of a token.
[[nodiscard]] std::string_view UserOfToken(std::string_view token);
// SHA-256.
[[nodiscard]] std::string HashOfToken(std::string_view token);

// The one that the file holds, with blanks, line ends or a byte order mark around it. Errors are
// INVALID_ARGUMENT, name the file, and show nothing of what it holds.
[[nodiscard]] absl::StatusOr<std::string> ReadTokenFile(const std::string& path);

}  // namespace quorate

#endif  // COMMON_TLS_TOKEN_H_
