// JSON taken apart one value at a time, so that an array or a map may be larger than the memory,
// and a number or an object keeps the very text that it was written with.
#ifndef TOOLS_KVCTL_IMPORT_JSON_SPLITTER_H_
#define TOOLS_KVCTL_IMPORT_JSON_SPLITTER_H_

#include <string>
#include <string_view>

#include "absl/status/statusor.h"
#include "tools/kvctl/import/text_stream.h"

namespace quorate::kvctl {

// A string as its bytes; any other value, which is checked, as its text.
struct JsonPiece {
  std::string text;
  bool is_string = false;
};

// All fail with INVALID_ARGUMENT, saying what stands in the place of what was expected.
absl::StatusOr<JsonPiece> TakeJsonValue(TextStream* text);
// A member's name, and the colon behind it.
absl::StatusOr<std::string> TakeJsonName(TextStream* text);
// Within an array or object that ends with `close`: takes the comma before its next element and
// says true, or takes its end. `is_first`: none was taken yet.
absl::StatusOr<bool> TakeJsonComma(TextStream* text, char close, bool is_first);

// How many brackets of a valid text are open at most.
[[nodiscard]] size_t DepthOfJson(std::string_view json);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_IMPORT_JSON_SPLITTER_H_
