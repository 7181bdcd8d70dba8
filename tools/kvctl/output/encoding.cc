#include "tools/kvctl/output/encoding.h"

#include <charconv>

#include "absl/strings/escaping.h"
#include "fmt/format.h"

namespace quorate::kvctl {

std::string ToHex(std::string_view bytes) {
  return absl::BytesToHexString(absl::string_view(bytes.data(), bytes.size()));
}

absl::StatusOr<std::string> FromHex(std::string_view text) {
  std::string bytes;
  if (text.size() % 2 != 0) {
    return absl::InvalidArgumentError("hexadecimal text has an odd number of digits");
  }
  for (size_t i = 0; i < text.size(); i += 2) {
    uint8_t byte = 0;
    const char* const digits = text.data() + i;
    if (const char* end = std::from_chars(digits, digits + 2, byte, 16).ptr; end != digits + 2) {
      return absl::InvalidArgumentError(
          fmt::format("not hexadecimal at character {}", end - text.data() + 1));
    }
    bytes += static_cast<char>(byte);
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
