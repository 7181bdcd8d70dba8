#include "server/redis/scan_options.h"

#include <algorithm>
#include <charconv>

#include "common/status_macros.h"
#include "server/redis/stored_key.h"

namespace quorate::redis {

absl::StatusOr<uint64_t> ParseScanCursor(std::string_view text) {
  text = text.substr(0, text.find('\0'));  // Redis reads no further
  const bool negative = text.starts_with('-');
  const char* begin = text.data() + (negative || text.starts_with('+') ? 1 : 0);
  const char* end = text.data() + text.size();
  uint64_t cursor = 0;
  const auto parsed = std::from_chars(begin, end, cursor);
  if (!text.empty() && (parsed.ec != std::errc() || parsed.ptr != end)) {
    return CommandError("ERR invalid cursor");
  }
  return std::min(negative ? -cursor : cursor, kPositions - 1);
}

absl::StatusOr<ScanOptions> ParseScanOptions(Arguments words, bool allows_type) {
  ScanOptions options;
  for (; words.size() >= 2 && options.count > 0; words = words.subspan(2)) {
    if (IsKeyword(words[0], "match")) {
      options.pattern = words[1];
    } else if (allows_type && IsKeyword(words[0], "type")) {
      options.type = words[1];
    } else if (IsKeyword(words[0], "count")) {
      ASSIGN_OR_RETURN(options.count, ParseInteger(words[1]));
    } else {
      break;
    }
  }
  if (!words.empty() || options.count < 1) {
    return SyntaxError();
  }
  return options;
}

}  // namespace quorate::redis
