// The numbers that increments act on. Nodes and the client's transactions must agree on them.
#ifndef COMMON_STORED_NUMBER_H_
#define COMMON_STORED_NUMBER_H_

#include <charconv>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>

namespace quorate {

// Only the text that an increment itself would write is a number: "7", not "07", "+7" or " 7". So a
// number has one text, whoever wrote it.
[[nodiscard]] inline std::optional<int64_t> ParseStoredNumber(std::string_view text) {
  int64_t number = 0;
  const auto parsed = std::from_chars(text.data(), text.data() + text.size(), number);
  if (parsed.ec != std::errc() || std::to_string(number) != text) {
    return std::nullopt;
  }
  return number;
}

[[nodiscard]] inline bool SumFits(int64_t a, int64_t b) {
  using Limits = std::numeric_limits<int64_t>;
  return b > 0 ? a <= Limits::max() - b : a >= Limits::min() - b;
}

}  // namespace quorate

#endif  // COMMON_STORED_NUMBER_H_
