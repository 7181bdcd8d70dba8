#include "server/service/json_text.h"

#include <algorithm>
#include <cstdint>

#include "common/encoding.h"
#include "fmt/format.h"

namespace quorate {
namespace {

// Returns the code point of DEL, a C1 control or a line or paragraph separator, and otherwise 0.
// JSON allows these, but terminals obey them and some readers end a line there.
uint32_t RiskyCodePoint(std::string_view character) {
  const auto last = static_cast<uint8_t>(character.back());
  if (character == "\x7f" || (character.front() == '\xc2' && last <= 0x9f)) {
    return last;
  }
  return character == "\u2028" ? 0x2028 : character == "\u2029" ? 0x2029 : 0;
}

}  // namespace

void AppendJsonString(std::string_view text, std::string* json) {
  constexpr std::string_view kEscaped = "\"\\\b\f\n\r\t";
  constexpr std::string_view kEscapes = "\"\\bfnrt";
  *json += '"';
  while (!text.empty()) {
    const size_t length = Utf8Length(text);
    const auto first = static_cast<uint8_t>(text.front());
    if (length == 0) {
      *json += "\\ufffd";
    } else if (const uint32_t point = first < 0x7f ? 0 : RiskyCodePoint(text.substr(0, length));
               point != 0) {
      *json += fmt::format("\\u{:04x}", point);
    } else if (first >= 0x20 && first != '"' && first != '\\') {
      json->append(text.data(), length);
    } else if (const size_t at = kEscaped.find(text.front()); at != std::string_view::npos) {
      *json += '\\';
      *json += kEscapes[at];
    } else {
      *json += fmt::format("\\u{:04x}", first);
    }
    text.remove_prefix(std::max<size_t>(length, 1));
  }
  *json += '"';
}

void AppendJsonBytes(std::string_view name, std::string_view bytes, std::string* json) {
  *json += '"';
  *json += name;
  if (IsUtf8(bytes)) {
    *json += "\":";
    AppendJsonString(bytes, json);
    return;
  }
  *json += "_b64\":\"";
  *json += ToBase64(bytes);
  *json += '"';
}

}  // namespace quorate
