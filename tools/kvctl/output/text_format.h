// Pure functions that format numbers and sentences for a terminal.
#ifndef TOOLS_KVCTL_OUTPUT_TEXT_FORMAT_H_
#define TOOLS_KVCTL_OUTPUT_TEXT_FORMAT_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::kvctl {

inline constexpr size_t kTerminalWidth = 80;

// "12s", "3m07s", "5h02m".
std::string DurationText(uint64_t milliseconds);
// "12.3 MiB".
std::string BytesText(uint64_t bytes);
// "1 key", "3 keys".
std::string Counted(uint64_t count, std::string_view noun);

// Truncates to `width` UTF-8 characters, ending in "…" if any were dropped.
std::string Cut(std::string_view text, size_t width);
// Wraps between words, indents continuation lines and appends a newline.
std::string Wrapped(std::string_view text, size_t width = kTerminalWidth);
// Wraps the descriptions in a help text, which begin at `column`.
std::string FittedHelp(std::string_view help, size_t column);
// "a, b, c and 4 more": at most `most` of `names`, which are the first of `total`.
std::string FirstOf(const std::vector<std::string>& names, size_t most, uint64_t total);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_OUTPUT_TEXT_FORMAT_H_
