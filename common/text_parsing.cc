#include "common/text_parsing.h"

#include <algorithm>
#include <cctype>
#include <charconv>
#include <cmath>
#include <limits>

#include "common/api_limits.h"
#include "common/encoding.h"
#include "fmt/format.h"

namespace quorate {
namespace {

struct TimeUnit {
  int64_t nanoseconds = 0;
  std::string_view letters;
  std::string_view abbreviation;  // this and the word may take a plural s
  std::string_view word;
};

constexpr int64_t kNanosecondsOfMs = 1'000'000;
constexpr int64_t kNanosecondsOfDay = 86'400'000 * kNanosecondsOfMs;

constexpr TimeUnit kTimeUnits[] = {{7 * kNanosecondsOfDay, "w", "wk", "week"},
                                   {kNanosecondsOfDay, "d", "day", "day"},
                                   {3'600'000 * kNanosecondsOfMs, "h", "hr", "hour"},
                                   {60'000 * kNanosecondsOfMs, "m", "min", "minute"},
                                   {1000 * kNanosecondsOfMs, "s", "sec", "second"},
                                   {kNanosecondsOfMs, "ms", "msec", "millisecond"},
                                   {1000, "us", "usec", "microsecond"},
                                   {1, "ns", "nsec", "nanosecond"}};

// 0: there is no such unit.
int64_t NanosecondsOfUnit(std::string_view name) {
  const std::string_view singular = name.ends_with('s') ? name.substr(0, name.size() - 1) : name;
  for (const TimeUnit& unit : kTimeUnits) {
    if (name == unit.letters || singular == unit.abbreviation || singular == unit.word) {
      return unit.nanoseconds;
    }
  }
  return 0;
}

// Consumes the longest prefix of *text that consists of `characters`, and the spaces after it.
std::string_view TakeRunOf(std::string_view characters, std::string_view* text) {
  const std::string_view run = text->substr(0, text->find_first_not_of(characters));
  text->remove_prefix(std::min(text->find_first_not_of(' ', run.size()), text->size()));
  return run;
}

std::string LowerCaseOf(std::string_view text) {
  std::string lower(text);
  for (char& c : lower) {
    c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  }
  return lower;
}

// 0: there is no such unit.
uint64_t BytesOfUnit(const std::string& unit) {
  if (unit.empty() || unit == "b") {
    return 1;
  }
  const size_t power = std::string_view("kmgt").find(unit.front());
  const std::string rest = unit.substr(1);
  if (power == std::string_view::npos ||
      !(rest.empty() || rest == "i" || rest == "ib" || rest == "b")) {
    return 0;
  }
  uint64_t bytes = 1;
  for (size_t i = 0; i <= power; ++i) {
    bytes *= rest == "b" ? 1000 : 1024;
  }
  return bytes;
}

// Insertions, deletions, changes, and swaps of neighbours.
size_t EditsBetween(std::string_view from, std::string_view to) {
  std::vector<std::vector<size_t>> edits(from.size() + 1, std::vector<size_t>(to.size() + 1));
  for (size_t i = 0; i <= from.size(); ++i) {
    for (size_t j = 0; j <= to.size(); ++j) {
      size_t& least = edits[i][j] = std::max(i, j);
      if (i > 0 && j > 0) {
        least = std::min({edits[i - 1][j] + 1, edits[i][j - 1] + 1,
                          edits[i - 1][j - 1] + (from[i - 1] == to[j - 1] ? 0 : 1)});
      }
      if (i > 1 && j > 1 && from[i - 1] == to[j - 2] && from[i - 2] == to[j - 1]) {
        least = std::min(least, edits[i - 2][j - 2] + 1);
      }
    }
  }
  return edits.back().back();
}

}  // namespace

absl::StatusOr<uint64_t> ParseSize(std::string_view text) {
  constexpr double kMost = 0x1p63;
  std::string_view rest = text;
  const std::string_view digits = TakeRunOf("0123456789.", &rest);
  const std::optional<double> number = ParsePlainNumber(digits);
  const uint64_t unit = BytesOfUnit(LowerCaseOf(rest));
  const bool is_whole = !digits.contains('.');
  // In some locales, "1.000" means a thousand.
  if (!number || unit == 0 || (unit == 1 && !is_whole) ||
      *number * static_cast<double>(unit) >= kMost) {
    return absl::InvalidArgumentError(
        fmt::format("'{}' is not a size; write bytes, or 512KiB, 256MiB, 4GiB", text));
  }
  uint64_t whole = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), whole);
  return is_whole ? whole * unit
                  : static_cast<uint64_t>(std::llround(*number * static_cast<double>(unit)));
}

std::string SizeText(uint64_t bytes) {
  for (const char* unit : {"", "KiB", "MiB"}) {
    if (bytes == 0 || bytes % 1024 != 0) {
      return fmt::format("{}{}", bytes, unit);
    }
    bytes /= 1024;
  }
  return fmt::format("{}GiB", bytes);
}

std::optional<double> ParsePlainNumber(std::string_view text) {
  if (text.empty() || text.find_first_not_of("0123456789.") != std::string_view::npos) {
    return std::nullopt;
  }
  double number = 0;
  const char* const end = text.data() + text.size();
  const auto parsed = std::from_chars(text.data(), end, number, std::chars_format::fixed);
  return parsed.ec == std::errc() && parsed.ptr == end ? std::optional(number) : std::nullopt;
}

std::optional<double> ParseMilliseconds(std::string_view text) {
  double sum = 0;
  int64_t unit_before = std::numeric_limits<int64_t>::max();
  do {
    const auto number = ParsePlainNumber(TakeRunOf("0123456789.", &text));
    const int64_t unit = NanosecondsOfUnit(TakeRunOf("abcdefghijklmnopqrstuvwxyz", &text));
    if (!number || unit == 0 || unit >= unit_before) {
      return std::nullopt;
    }
    sum += *number * (static_cast<double>(unit) / kNanosecondsOfMs);
    unit_before = unit;
  } while (!text.empty());
  return sum;
}

std::optional<ParsedRequestId> ParseRequestIdText(std::string_view text) {
  const auto parse = [](std::string_view digits, uint64_t& number) {
    const auto parsed = std::from_chars(digits.data(), digits.data() + digits.size(), number);
    return parsed.ec == std::errc() && parsed.ptr == digits.data() + digits.size();
  };
  const size_t first = text.find('-');
  const size_t last = text.rfind('-');
  ParsedRequestId id{.client_id = FromHex(text.substr(0, first)).value_or("")};
  if (first == last || id.client_id.size() != kClientIdBytes ||
      !parse(text.substr(first + 1, last - first - 1), id.sequence) ||
      !parse(text.substr(last + 1), id.cluster_time_us)) {
    return std::nullopt;
  }
  return id;
}

std::string_view TrimBlanks(std::string_view text) {
  text.remove_prefix(std::min(text.find_first_not_of(" \t"), text.size()));
  return text.substr(0, text.find_last_not_of(" \t") + 1);
}

std::string NearestWord(std::string_view typed, const std::vector<std::string>& known) {
  constexpr size_t kWordBytesMax = 256;
  const std::string word = LowerCaseOf(typed.substr(0, kWordBytesMax));
  std::string nearest;
  size_t least = word.size() / 4 + 2;
  for (const std::string& each : known) {
    const std::string lower = LowerCaseOf(each);
    const bool is_begun = word.size() >= 3 && lower.starts_with(word);
    const size_t edits = std::min(EditsBetween(word, lower), is_begun ? 1 : SIZE_MAX);
    const bool is_shorter = edits == least && is_begun && each.size() < nearest.size();
    if ((edits < least || is_shorter) && edits < word.size()) {
      least = edits;
      nearest = each;
    }
  }
  return nearest;
}

}  // namespace quorate
