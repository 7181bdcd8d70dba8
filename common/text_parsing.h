// Sizes, times and names as people type them: one reading for kvd and kvctl. Pure.
#ifndef COMMON_TEXT_PARSING_H_
#define COMMON_TEXT_PARSING_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace quorate {

// Bytes, or a number with a unit in any case: KiB, MiB, GiB, TiB and K, M, G, T count by 1024, KB,
// MB, GB, TB by 1000. "1.5 GiB" is one. INVALID_ARGUMENT names the text and what to write.
absl::StatusOr<uint64_t> ParseSize(std::string_view text);
// As ParseSize reads it, exactly: "256MiB".
[[nodiscard]] std::string SizeText(uint64_t bytes);

// Digits with one point at most, and nothing else.
[[nodiscard]] std::optional<double> ParsePlainNumber(std::string_view text);
// Numbers with units from ns to w, or their words, each smaller than the one before it: "1h30m",
// "1.5 seconds". Not a number alone.
[[nodiscard]] std::optional<double> ParseMilliseconds(std::string_view text);

// Removes spaces and tabs from both ends.
[[nodiscard]] std::string_view WithoutBlanks(std::string_view text);

// The one of `known` that was most likely meant; empty: none is near.
[[nodiscard]] std::string NearestWord(std::string_view typed,
                                      const std::vector<std::string>& known);

}  // namespace quorate

#endif  // COMMON_TEXT_PARSING_H_
