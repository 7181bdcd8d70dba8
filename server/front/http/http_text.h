// Pure functions that encode and decode bytes in URLs and headers.
#ifndef SERVER_FRONT_HTTP_HTTP_TEXT_H_
#define SERVER_FRONT_HTTP_HTTP_TEXT_H_

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate {

// Reverses ToHex, or returns nullopt for any other text, even with uppercase digits.
[[nodiscard]] std::optional<std::string> BytesOfHexText(std::string_view text);

// Returns nullopt if a % is not followed by two hexadecimal digits.
[[nodiscard]] std::optional<std::string> PercentDecoded(std::string_view text);

[[nodiscard]] std::string LowerCase(std::string_view text);
// Splits at every separator, and keeps empty parts.
[[nodiscard]] std::vector<std::string_view> PartsOf(std::string_view text, char separator);

}  // namespace quorate

#endif  // SERVER_FRONT_HTTP_HTTP_TEXT_H_
