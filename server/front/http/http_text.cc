#include "server/front/http/http_text.h"

#include <algorithm>

#include "common/encoding.h"

namespace quorate {

std::optional<std::string> BytesOfHexText(std::string_view text) {
  const auto bytes = FromHex(text);
  return bytes.ok() && ToHex(*bytes) == text ? std::optional(*bytes) : std::nullopt;
}

std::optional<std::string> PercentDecoded(std::string_view text) {
  std::string bytes;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '%') {
      bytes += text[i];
      continue;
    }
    const std::string byte = FromHex(text.substr(i + 1, 2)).value_or("");
    if (byte.empty()) {
      return std::nullopt;
    }
    bytes += byte;
    i += 2;
  }
  return bytes;
}

std::string LowerCase(std::string_view text) {
  std::string lower(text);
  for (char& letter : lower) {
    if (letter >= 'A' && letter <= 'Z') {
      letter = static_cast<char>(letter - 'A' + 'a');
    }
  }
  return lower;
}

std::vector<std::string_view> PartsOf(std::string_view text, char separator) {
  std::vector<std::string_view> parts;
  for (size_t end = 0; end != std::string_view::npos; text.remove_prefix(end + 1)) {
    end = text.find(separator);
    parts.push_back(text.substr(0, end));
  }
  return parts;
}

}  // namespace quorate
