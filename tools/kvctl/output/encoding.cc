#include "tools/kvctl/output/encoding.h"

#include <algorithm>

#include "fmt/format.h"

namespace quorate::kvctl {
namespace {

// Takes one valid UTF-8 character.
uint32_t CodePointOf(std::string_view character) {
  uint32_t code = static_cast<uint8_t>(character[0]) & (0xffU >> character.size());
  for (const char byte : character.substr(1)) {
    code = (code << 6) | (static_cast<uint8_t>(byte) & 0x3fU);
  }
  return code;
}

// These are Unicode's controls, its line separators, and its Bidi_Control characters.
bool IsControlCode(uint32_t code) {
  return code < 0x20 || (code >= 0x7f && code <= 0x9f) || code == 0x61c || code == 0x200e ||
         code == 0x200f || (code >= 0x2028 && code <= 0x202e) || (code >= 0x2066 && code <= 0x2069);
}

}  // namespace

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

std::string WithoutControls(std::string_view text) {
  std::string safe;
  while (!text.empty()) {
    const std::string_view character = text.substr(0, Utf8Length(text));
    const bool is_layout = text[0] == '\n' || text[0] == '\t' || text.starts_with("\r\n");
    if (character.empty()) {
      safe += fmt::format("\\x{:02x}", static_cast<uint8_t>(text[0]));
    } else if (IsControlCode(CodePointOf(character)) && !is_layout) {
      safe += fmt::format("\\u{:04x}", CodePointOf(character));
    } else {
      safe += character;
    }
    text.remove_prefix(std::max<size_t>(character.size(), 1));
  }
  return safe;
}

std::string Printable(std::string_view bytes) {
  if (bytes.find_first_of("\n\t") == std::string_view::npos && WithoutControls(bytes) == bytes) {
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
