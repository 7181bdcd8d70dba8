#include "tools/kvctl/output/encoding.h"

#include <array>

#include "fmt/format.h"

namespace quorate::kvctl {
namespace {

int HexDigit(char digit) {
  if (digit >= '0' && digit <= '9') {
    return digit - '0';
  }
  if (digit >= 'a' && digit <= 'f') {
    return digit - 'a' + 10;
  }
  if (digit >= 'A' && digit <= 'F') {
    return digit - 'A' + 10;
  }
  return -1;
}

}  // namespace

std::string ToHex(std::string_view bytes) {
  std::string hex;
  hex.reserve(2 * bytes.size());
  for (const char byte : bytes) {
    fmt::format_to(std::back_inserter(hex), "{:02x}", static_cast<uint8_t>(byte));
  }
  return hex;
}

absl::StatusOr<std::string> FromHex(std::string_view text) {
  std::string bytes;
  if (text.size() % 2 != 0) {
    return absl::InvalidArgumentError("hexadecimal text has an odd number of digits");
  }
  for (size_t i = 0; i < text.size(); i += 2) {
    const int high = HexDigit(text[i]);
    const int low = HexDigit(text[i + 1]);
    if (high < 0 || low < 0) {
      return absl::InvalidArgumentError(
          fmt::format("not hexadecimal at character {}", high < 0 ? i + 1 : i + 2));
    }
    bytes += static_cast<char>(high * 16 + low);
  }
  return bytes;
}

std::string Encode(std::string_view bytes, Encoding encoding) {
  switch (encoding) {
    case Encoding::kHex:
      return ToHex(bytes);
    case Encoding::kBase64:
      return ToBase64(bytes);
    case Encoding::kText:
      break;
  }
  return std::string(bytes);
}

absl::StatusOr<std::string> Decode(std::string_view text, Encoding encoding) {
  switch (encoding) {
    case Encoding::kHex:
      return FromHex(text);
    case Encoding::kBase64:
      return FromBase64(text);
    case Encoding::kText:
      break;
  }
  return std::string(text);
}

std::string Printable(std::string_view bytes) {
  bool plain = IsUtf8(bytes);
  for (const char byte : bytes) {
    plain = plain && static_cast<uint8_t>(byte) >= 0x20 && byte != 0x7f;
  }
  if (plain) {
    return std::string(bytes);
  }
  std::string out = "\"";
  for (const char byte : bytes) {
    const auto value = static_cast<uint8_t>(byte);
    if (byte == '"' || byte == '\\') {
      out += '\\';
      out += byte;
    } else if (value >= 0x20 && value < 0x7f) {
      out += byte;
    } else {
      out += fmt::format("\\x{:02x}", value);
    }
  }
  return out + "\"";
}

}  // namespace quorate::kvctl
