// Hexadecimal, Base64 (RFC 4648, section 4) and UTF-8 validation (RFC 3629, section 4).
#ifndef COMMON_ENCODING_H_
#define COMMON_ENCODING_H_

#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace quorate {

// Returns lowercase digits.
std::string ToHex(std::string_view bytes);
// Accepts pairs of digits in either case. Anything else is INVALID_ARGUMENT.
absl::StatusOr<std::string> FromHex(std::string_view text);

std::string ToBase64(std::string_view bytes);
// Accepts only text that ToBase64 can produce. Anything else is INVALID_ARGUMENT.
absl::StatusOr<std::string> FromBase64(std::string_view text);

// Returns the length of the first character of `bytes`, which must not be empty, or 0 if it is
// malformed, overlong, a surrogate or above U+10FFFF. Abseil and Protobuf have no public validator.
size_t Utf8Length(std::string_view bytes);
bool IsUtf8(std::string_view bytes);

}  // namespace quorate

#endif  // COMMON_ENCODING_H_
