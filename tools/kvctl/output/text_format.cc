#include "tools/kvctl/output/text_format.h"

#include <algorithm>
#include <array>

#include "fmt/format.h"
#include "fmt/ranges.h"

namespace quorate::kvctl {
namespace {

// `column`: where the first line begins.
std::string Broken(std::string_view text, size_t width, size_t indent, size_t column = 0) {
  std::string out;
  while (!text.empty()) {
    const std::string_view word = text.substr(0, text.find(' '));
    text.remove_prefix(std::min(text.size(), word.size() + 1));
    if (!out.empty() && column + 1 + word.size() > width) {
      out += "\n" + std::string(indent, ' ');
      column = indent;
    } else if (!out.empty()) {
      out += ' ';
      ++column;
    }
    out += word;
    column += word.size();
  }
  return out + "\n";
}

}  // namespace

std::string DurationText(uint64_t milliseconds) {
  const uint64_t seconds = milliseconds / 1000;
  if (seconds < 60) {
    return fmt::format("{}s", seconds);
  }
  if (seconds < 3600) {
    return fmt::format("{}m{:02}s", seconds / 60, seconds % 60);
  }
  return fmt::format("{}h{:02}m", seconds / 3600, seconds / 60 % 60);
}

std::string BytesText(uint64_t bytes) {
  static constexpr std::array<const char*, 5> kUnits = {"B", "KiB", "MiB", "GiB", "TiB"};
  auto number = static_cast<double>(bytes);
  size_t unit = 0;
  while (number >= 1024 && unit + 1 < kUnits.size()) {
    number /= 1024;
    ++unit;
  }
  return fmt::format("{:.{}f} {}", number, unit == 0 ? 0 : 1, kUnits[unit]);
}

std::string Counted(uint64_t count, std::string_view noun) {
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

std::string Cut(std::string_view text, size_t width) {
  size_t characters = 0;
  size_t last = 0;  // where the last one that fits begins
  for (size_t i = 0; i < text.size(); ++i) {
    if ((static_cast<uint8_t>(text[i]) & 0xc0) == 0x80) {
      continue;
    }
    if (++characters > width) {
      return std::string(text.substr(0, last)) + "…";
    }
    last = i;
  }
  return std::string(text);
}

std::string Wrapped(std::string_view text, size_t width) { return Broken(text, width, 2); }

std::string FittedHelp(std::string_view help, size_t column) {
  std::string out;
  while (!help.empty()) {
    const std::string_view line = help.substr(0, help.find('\n'));
    help.remove_prefix(std::min(help.size(), line.size() + 1));
    const size_t indent = line.find_first_not_of(' ');
    if (line.size() <= kTerminalWidth || line.starts_with("  kvctl ")) {  // an example stays whole
      out += std::string(line) + "\n";
    } else {
      const size_t at = indent == 2 || indent > column ? column : indent;
      out += std::string(line.substr(0, at)) +
             Broken(line.substr(at), kTerminalWidth, std::max<size_t>(at, 2), at);
    }
  }
  return out;
}

std::string FirstOf(const std::vector<std::string>& names, size_t most, uint64_t total) {
  const size_t named = std::min(names.size(), most);
  return fmt::format("{}{}",
                     fmt::join(names.begin(), names.begin() + static_cast<ptrdiff_t>(named), ", "),
                     total > named ? fmt::format(" and {} more", total - named) : "");
}

}  // namespace quorate::kvctl
