#include "tools/kvctl/cli/duration.h"

#include "common/text_parsing.h"

namespace quorate::kvctl {

std::optional<std::chrono::nanoseconds> ParseDuration(std::string_view text) {
  const auto seconds = ParsePlainNumber(text);
  const std::chrono::duration<double, std::milli> time(
      seconds ? *seconds * 1000 : ParseMilliseconds(text).value_or(0));
  if (time.count() <= 0 || time > std::chrono::hours(24)) {
    return std::nullopt;
  }
  return std::chrono::round<std::chrono::nanoseconds>(time);
}

}  // namespace quorate::kvctl
