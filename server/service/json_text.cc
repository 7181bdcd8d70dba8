#include "server/service/json_text.h"

#include <algorithm>
#include <cstdint>

#include "fmt/format.h"

namespace quorate {
namespace {

// Of the character that `bytes` begin with; 0: it is not well-formed (RFC 3629, section 4).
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
  const bool no_character = (first == 0xed && at(1) >= 0xa0) || (first == 0xf4 && at(1) >= 0x90);
  return overlong || no_character ? 0 : length;
}

bool AllIsUtf8(std::string_view bytes) {
  for (size_t length = 0; !bytes.empty(); bytes.remove_prefix(length)) {
    length = Utf8Length(bytes);
    if (length == 0) {
      return false;
    }
  }
  return true;
}

// DEL, the second set of control characters, and the separators of lines and paragraphs: JSON
// allows them, but terminals obey them and some readers end a line there. 0: another character.
uint32_t RiskyCodePoint(std::string_view character) {
  const auto last = static_cast<uint8_t>(character.back());
  if (character == "\x7f" || (character.front() == '\xc2' && last <= 0x9f)) {
    return last;
  }
  return character == "\u2028" ? 0x2028 : character == "\u2029" ? 0x2029 : 0;
}

void AppendBase64(std::string_view bytes, std::string* text) {
  constexpr std::string_view kDigits =
      "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
  for (size_t i = 0; i < bytes.size(); i += 3) {
    uint32_t word = 0;
    for (size_t j = 0; j < 3; ++j) {
      word = word << 8 | (i + j < bytes.size() ? static_cast<uint8_t>(bytes[i + j]) : 0U);
    }
    for (size_t j = 0; j < 4; ++j) {
      *text += i + j > bytes.size() ? '=' : kDigits[word >> (18 - 6 * j) & 63];
    }
  }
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
  if (AllIsUtf8(bytes)) {
    *json += "\":";
    AppendJsonString(bytes, json);
    return;
  }
  *json += "_b64\":\"";
  AppendBase64(bytes, json);
  *json += '"';
}

}  // namespace quorate
