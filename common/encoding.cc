#include "common/encoding.h"

#include <charconv>
#include <cstdint>

#include "absl/strings/escaping.h"
#include "fmt/format.h"

namespace quorate {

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

std::string ToBase64(std::string_view bytes) {
  return absl::Base64Escape(absl::string_view(bytes.data(), bytes.size()));
}

absl::StatusOr<std::string> FromBase64(std::string_view text) {
  std::string bytes;
  // Abseil alone also accepts white space, missing padding and stray bits after the last byte.
  if (!absl::Base64Unescape(absl::string_view(text.data(), text.size()), &bytes) ||
      ToBase64(bytes) != text) {
    return absl::InvalidArgumentError("not base64 (with padding)");
  }
  return bytes;
}

size_t Utf8Length(std::string_view bytes) {
  const auto at = [&](size_t i) { return static_cast<uint8_t>(bytes[i]); };
  const uint8_t first = at(0);
  if (first < 0x80) {
    return 1;
  }
  const size_t length = first >= 0xf0 ? 4 : first >= 0xe0 ? 3 : 2;
  if (first < 0xc2 || first > 0xf4 || bytes.size() < length) {
    return 0;
  }
  for (size_t i = 1; i < length; ++i) {
    if ((at(i) & 0xc0) != 0x80) {
      return 0;
    }
  }
  const bool overlong = (first == 0xe0 && at(1) < 0xa0) || (first == 0xf0 && at(1) < 0x90);
  const bool surrogate = first == 0xed && at(1) >= 0xa0;
  const bool too_high = first == 0xf4 && at(1) >= 0x90;
  return overlong || surrogate || too_high ? 0 : length;
}

bool IsUtf8(std::string_view bytes) {
  uint8_t all = 0;
  for (const char byte : bytes) {
    all |= static_cast<uint8_t>(byte);
  }
  while (all >= 0x80 && !bytes.empty()) {
    const size_t length = Utf8Length(bytes);
    if (length == 0) {
      return false;
    }
    bytes.remove_prefix(length);
  }
  return true;
}

}  // namespace quorate
