// Pure parsers for the sizes, durations, ids and names that users type, for nodes and clients.
#ifndef COMMON_TEXT_PARSING_H_
#define COMMON_TEXT_PARSING_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace quorate {

// Parses bytes with an optional case-insensitive unit, such as "1.5 GiB". KiB to TiB and K to T are
// powers of 1024, KB to TB of 1000. INVALID_ARGUMENT quotes the text and says what to write.
absl::StatusOr<uint64_t> ParseSize(std::string_view text);
// Formats a size so that ParseSize reads it back exactly: "256MiB".
[[nodiscard]] std::string SizeText(uint64_t bytes);

// Accepts only digits and at most one decimal point.
[[nodiscard]] std::optional<double> ParsePlainNumber(std::string_view text);
// Parses a duration such as "1h30m" or "1.5 seconds". Units are required, range from ns to w, and
// must appear in descending order.
[[nodiscard]] std::optional<double> ParseMilliseconds(std::string_view text);

struct ParsedRequestId {
  std::string client_id;  // kClientIdBytes long
  uint64_t sequence = 0;
  uint64_t cluster_time_us = 0;
};
// Parses a hexadecimal client id and two decimal numbers, joined by "-".
[[nodiscard]] std::optional<ParsedRequestId> ParseRequestIdText(std::string_view text);

// Removes spaces and tabs from both ends.
[[nodiscard]] std::string_view TrimBlanks(std::string_view text);

// Returns the word in `known` that was most likely meant; empty if none is close.
[[nodiscard]] std::string NearestWord(std::string_view typed,
                                      const std::vector<std::string>& known);

}  // namespace quorate

#endif  // COMMON_TEXT_PARSING_H_
