// Keys and values are bytes: how they are typed in and printed.
#ifndef TOOLS_KVCTL_OUTPUT_ENCODING_H_
#define TOOLS_KVCTL_OUTPUT_ENCODING_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "common/encoding.h"

namespace quorate::kvctl {

enum class Encoding : uint8_t { kText, kHex, kBase64 };

std::string Encode(std::string_view bytes, Encoding encoding);
absl::StatusOr<std::string> Decode(std::string_view text, Encoding encoding);

// What `byte` means after a backslash: n, r and t are control characters, others are themselves.
constexpr char UnescapedByte(char byte) {
  return byte == 'n' ? '\n' : byte == 'r' ? '\r' : byte == 't' ? '\t' : byte;
}

// Returns printable text unchanged, and anything else quoted with \xNN escapes.
std::string Printable(std::string_view bytes);
// Escapes all that a terminal would obey, except tabs and line ends. JSON keeps its meaning.
std::string WithoutControls(std::string_view text);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_OUTPUT_ENCODING_H_
