// Splits JSON one value at a time, so that an array or object may be larger than memory, and
// numbers and objects keep their exact source text.
#ifndef TOOLS_KVCTL_IMPORT_JSON_SPLITTER_H_
#define TOOLS_KVCTL_IMPORT_JSON_SPLITTER_H_

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "tools/kvctl/import/text_stream.h"

namespace quorate::kvctl {

// Holds a string's decoded bytes, or the validated source text of any other value.
struct JsonPiece {
  std::string text;
  bool is_string = false;
};

// These fail with INVALID_ARGUMENT, saying what was expected and what was found.
absl::StatusOr<JsonPiece> TakeJsonValue(TextStream* text);
// Consumes a member's name and its colon.
absl::StatusOr<std::string> TakeJsonName(TextStream* text);
// Consumes the comma before the next element and returns true, or consumes `close` and returns
// false. With `is_first`, no comma is expected.
absl::StatusOr<bool> TakeJsonComma(TextStream* text, char close, bool is_first);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_IMPORT_JSON_SPLITTER_H_
