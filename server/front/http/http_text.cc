#include "server/front/http/http_text.h"

#include <algorithm>
#include <charconv>
#include <cstdint>

namespace quorate {
namespace {

std::optional<char> ByteOfDigits(std::string_view two) {
  uint8_t byte = 0;
  const char* const end = two.data() + two.size();
  if (two.size() != 2 || std::from_chars(two.data(), end, byte, 16).ptr != end) {
    return std::nullopt;
  }
  return static_cast<char>(byte);
}

}  // namespace

std::string HexText(std::string_view bytes) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  std::string text;
  for (const char byte : bytes) {
    text += kDigits[static_cast<uint8_t>(byte) >> 4];
    text += kDigits[static_cast<uint8_t>(byte) & 15];
  }
  return text;
}

std::optional<std::string> BytesOfHexText(std::string_view text) {
  std::string bytes;
  for (size_t i = 0; i < text.size(); i += 2) {
    const std::optional<char> byte = ByteOfDigits(text.substr(i, 2));
    if (!byte) {
      return std::nullopt;
    }
    bytes += *byte;
  }
  return HexText(bytes) == text ? std::optional(bytes) : std::nullopt;
}

std::optional<std::string> PercentDecoded(std::string_view text) {
  std::string bytes;
  for (size_t i = 0; i < text.size(); ++i) {
    if (text[i] != '%') {
      bytes += text[i];
      continue;
    }
    const std::optional<char> byte = ByteOfDigits(text.substr(i + 1, 2));
    if (!byte) {
      return std::nullopt;
    }
    bytes += *byte;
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
