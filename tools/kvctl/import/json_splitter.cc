#include "tools/kvctl/import/json_splitter.h"

#include <endian.h>

#include <algorithm>
#include <array>
#include <bit>
#include <cstdint>
#include <cstring>
#include <optional>
#include <utility>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "tools/kvctl/output/encoding.h"
#include "tools/kvctl/output/json.h"
#include "tools/kvctl/output/text_format.h"

namespace quorate::kvctl {
namespace {

constexpr size_t kNoEnd = std::string_view::npos;

absl::Status NotJson(TextStream* text, std::string_view expected) {
  const std::string_view rest = text->held().substr(0, 40);
  return absl::InvalidArgumentError(
      rest.empty() ? fmt::format("not JSON: it ends where {} should follow", expected)
                   : fmt::format("not JSON: expected {} at {}", expected,
                                 Cut(Printable(rest.substr(0, rest.find_first_of("\r\n"))), 30)));
}

// Returns the offset after the string that starts at `begin`.
size_t EndOfJsonString(TextStream* text, size_t begin) {
  size_t from = begin + 1;
  do {
    const std::string_view held = text->held();
    for (size_t quote = held.find('"', from); quote != kNoEnd; quote = held.find('"', quote + 1)) {
      if ((quote - held.find_last_not_of('\\', quote - 1)) % 2 == 1) {
        return quote + 1;
      }
    }
    from = held.size();
  } while (text->More());
  return kNoEnd;
}

// Returns the offset after the next value, by matching brackets only.
size_t EndOfJsonValue(TextStream* text) {
  size_t depth = 0;
  size_t at = 0;
  while (text->Has(at + 1)) {
    const char byte = text->held()[at];
    const bool closes = byte == '}' || byte == ']';
    if (depth == 0 && (closes || byte == ',' || static_cast<uint8_t>(byte) <= ' ')) {
      return at;
    }
    at = byte == '"' ? EndOfJsonString(text, at) : at + 1;
    depth += byte == '{' || byte == '[' ? 1 : 0;
    depth -= closes ? 1 : 0;
    if (at == kNoEnd || (depth == 0 && (closes || byte == '"'))) {
      return at;
    }
  }
  return depth == 0 ? at : kNoEnd;
}

// By the byte behind a backslash; 0: it is no simple escape.
constexpr auto kUnescaped = [] {
  constexpr std::string_view kEscapes = "\"\\/bfnrt";
  constexpr std::string_view kEscaped = "\"\\/\b\f\n\r\t";
  std::array<char, 256> table{};
  for (size_t i = 0; i < kEscapes.size(); ++i) {
    table[static_cast<uint8_t>(kEscapes[i])] = kEscaped[i];
  }
  return table;
}();

// How many of eight bytes come before the first backslash or control character.
size_t OrdinaryBytesAt(const char* bytes) {
  constexpr uint64_t kOnes = 0x0101010101010101;
  uint64_t word = 0;
  std::memcpy(&word, bytes, sizeof(word));
  word = le64toh(word);
  // Either subtraction borrows at such a byte, and at none before the first.
  const uint64_t borrows = (word - kOnes * ' ') | ((word ^ (kOnes * '\\')) - kOnes);
  return static_cast<size_t>(std::countr_zero(borrows & ~word & (kOnes * 0x80))) / 8;
}

// Most strings have no escapes but the simple ones, and are read ten times as fast without the
// library. Nothing: this one has others, or is malformed.
std::optional<std::string> PlainJsonString(std::string_view inner) {
  if (!IsUtf8(inner)) {
    return std::nullopt;
  }
  std::string bytes(inner.size(), '\0');
  char* to = bytes.data();
  const char* const end = inner.data() + inner.size();
  for (const char* from = inner.data(); from != end;) {
    if (end - from > 8) {
      const size_t ordinary = OrdinaryBytesAt(from);
      std::memcpy(to, from, 8);
      // A branch lets the processor run ahead, where a sum would make it wait for each word.
      if (ordinary == 8) {
        from += 8;
        to += 8;
        continue;
      }
      from += ordinary;
      to += ordinary;
    }
    const char byte = *from++;
    *to = byte == '\\' ? kUnescaped[static_cast<uint8_t>(*from++)] : byte;
    if (static_cast<uint8_t>(byte) < ' ' || *to++ == 0) {
      return std::nullopt;
    }
  }
  bytes.resize(static_cast<size_t>(to - bytes.data()));
  return bytes;
}

absl::Status WhyNoJson(TextStream* text, std::string_view value) {
  if (!IsUtf8(value)) {
    return absl::InvalidArgumentError(
        "it is not UTF-8: name its encoding, as in --encoding windows-1252");
  }
  return NotJson(text, value.starts_with('"') ? "a string with valid escapes and no line end or tab"
                                              : "a value");
}

}  // namespace

absl::StatusOr<JsonPiece> TakeJsonValue(TextStream* text) {
  text->SkipSpace();
  const size_t end = EndOfJsonValue(text);
  if (end == kNoEnd) {
    return NotJson(text, "a value that is closed");
  }
  const std::string_view value = text->held().substr(0, end);
  JsonPiece piece{.text = {}, .is_string = value.starts_with('"')};
  if (!piece.is_string) {
    // The library would pass over a byte order mark, and stop at a zero.
    if (value.starts_with('\xef') || value.find('\0') != kNoEnd ||
        !Json::accept(value.begin(), value.end())) {
      return WhyNoJson(text, value);
    }
    piece.text = text->Take(end);
    return piece;
  }
  if (auto plain = PlainJsonString(value.substr(1, end - 2))) {
    piece.text = *std::move(plain);
  } else {
    auto json = Json::parse(value.begin(), value.end(), nullptr,
                            /*allow_exceptions=*/false);
    if (!json.is_string()) {
      return WhyNoJson(text, value);
    }
    piece.text = std::move(json.get_ref<std::string&>());
  }
  text->TakeWithinLine(end);
  return piece;
}

absl::StatusOr<std::string> TakeJsonName(TextStream* text) {
  if (text->SkipSpace() != '"') {
    return NotJson(text, "a name in double quotes");
  }
  ASSIGN_OR_RETURN(auto name, TakeJsonValue(text));
  if (text->SkipSpace() != ':') {
    return NotJson(text, "a colon");
  }
  text->TakeWithinLine(1);
  return std::move(name.text);
}

absl::StatusOr<bool> TakeJsonComma(TextStream* text, char close, bool is_first) {
  const int next = text->SkipSpace();
  if (next == close || (next == ',' && !is_first)) {
    text->TakeWithinLine(1);
  } else if (!is_first) {
    return NotJson(text, fmt::format("a comma or {}", close));
  }
  return next != close;
}

}  // namespace quorate::kvctl
