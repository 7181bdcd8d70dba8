// Bytes as URLs and headers carry them. Pure functions.
#ifndef SERVER_SERVICE_FRONT_HTTP_TEXT_H_
#define SERVER_SERVICE_FRONT_HTTP_TEXT_H_

#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate {

// Two small digits a byte, as kvctl shows versions.
[[nodiscard]] std::string HexText(std::string_view bytes);
// Nothing: it is not what HexText gives.
[[nodiscard]] std::optional<std::string> BytesOfHexText(std::string_view text);

// Nothing: a % without two hexadecimal digits behind it.
[[nodiscard]] std::optional<std::string> PercentDecoded(std::string_view text);

[[nodiscard]] std::string LowerCase(std::string_view text);
// One more than there are separators.
[[nodiscard]] std::vector<std::string_view> PartsOf(std::string_view text, char separator);

}  // namespace quorate

#endif  // SERVER_SERVICE_FRONT_HTTP_TEXT_H_
