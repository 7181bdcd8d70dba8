#include "tools/kvctl/ttl_text.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstdint>
#include <limits>

#include "fmt/format.h"
#include "quorate/options.h"
#include "tools/kvctl/encoding.h"

namespace quorate::kvctl {
namespace {

struct TtlUnit {
  int64_t nanoseconds = 0;
  std::string_view letters;
  std::string_view abbreviation;  // this and the word also with an s
  std::string_view word;
};

constexpr int64_t kNanosecondsOfMs = 1'000'000;
constexpr int64_t kNanosecondsOfDay = 86'400'000 * kNanosecondsOfMs;

// Descending. Those below a millisecond are known in order to be refused for what they are.
constexpr TtlUnit kTtlUnits[] = {{7 * kNanosecondsOfDay, "w", "wk", "week"},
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
  for (const TtlUnit& unit : kTtlUnits) {
    if (name == unit.letters || singular == unit.abbreviation || singular == unit.word) {
      return unit.nanoseconds;
    }
  }
  return 0;
}

// Takes the longest beginning of *text that consists of `characters`, and the spaces behind it.
std::string_view TakeRunOf(std::string_view characters, std::string_view* text) {
  const std::string_view run = text->substr(0, text->find_first_not_of(characters));
  text->remove_prefix(std::min(text->find_first_not_of(' ', run.size()), text->size()));
  return run;
}

// Digits with one point at most, and nothing else.
std::optional<double> PlainNumberOf(std::string_view text) {
  if (text.empty() || text.find_first_not_of("0123456789.") != std::string_view::npos) {
    return std::nullopt;
  }
  double number = 0;
  const char* const end = text.data() + text.size();
  const auto parsed = std::from_chars(text.data(), end, number, std::chars_format::fixed);
  return parsed.ec == std::errc() && parsed.ptr == end ? std::optional(number) : std::nullopt;
}

// Of numbers with units, each unit smaller than the one before it.
std::optional<double> MillisecondsOfParts(std::string_view text) {
  double sum = 0;
  int64_t unit_before = std::numeric_limits<int64_t>::max();
  do {
    const auto number = PlainNumberOf(TakeRunOf("0123456789.", &text));
    const int64_t unit = NanosecondsOfUnit(TakeRunOf("abcdefghijklmnopqrstuvwxyz", &text));
    if (!number || unit == 0 || unit >= unit_before) {
      return std::nullopt;
    }
    sum += *number * (static_cast<double>(unit) / kNanosecondsOfMs);
    unit_before = unit;
  } while (!text.empty());
  return sum;
}

}  // namespace

absl::StatusOr<std::chrono::milliseconds> ParseTtl(std::string_view text) {
  if (text == "never") {
    return client::kNeverExpires;
  }
  const auto refuse = [text](std::string_view why) {
    return absl::InvalidArgumentError(fmt::format("'{}' {}", Printable(text), why));
  };
  const auto bare = PlainNumberOf(text);
  const auto milliseconds = bare ? bare : MillisecondsOfParts(text);
  if (!milliseconds) {
    return refuse("is not a time such as 500ms, 90s, 30m, 1h30m, 7d or 2w, nor never");
  }
  if (*milliseconds == 0) {
    return refuse("is no time: say never for what shall stay; kvctl del removes a key now");
  }
  if (bare) {
    return refuse(fmt::format("has no unit: say {0}ms, {0}s, {0}m, {0}h, {0}d or {0}w", text));
  }
  // To whole microseconds first: 1.1s is a little more than 1100 in binary.
  const double rounded = std::round(*milliseconds * 1000) / 1000;
  if (rounded < 1) {
    return refuse("is less than a millisecond: say 1ms or more");
  }
  if (rounded > static_cast<double>(client::kTtlMax.count())) {
    return refuse("is more than 100 years: say never for what shall stay");
  }
  return std::chrono::milliseconds(static_cast<int64_t>(std::ceil(rounded)));
}

absl::StatusOr<Ttl> TtlOfFlag(const std::optional<std::string>& typed) {
  if (!typed) {
    return Ttl();
  }
  const auto ttl = ParseTtl(*typed);
  if (!ttl.ok()) {
    return absl::InvalidArgumentError("--ttl: " + std::string(ttl.status().message()));
  }
  return Ttl(*ttl);
}

std::string TtlText(Ttl ttl) {
  int64_t left = ttl.value_or(client::kNeverExpires).count();
  std::string text;
  for (const TtlUnit& unit : kTtlUnits) {
    const int64_t size = unit.nanoseconds / kNanosecondsOfMs;
    // 30d reads better than 4w2d.
    if (size > 0 && unit.nanoseconds <= kNanosecondsOfDay && left >= size) {
      text += fmt::format("{}{}", left / size, unit.letters);
      left %= size;
    }
  }
  return text.empty() ? "never" : text;
}

std::string TimeLeftText(Ttl left) {
  if (left && *left >= std::chrono::minutes(1)) {
    left = std::chrono::floor<std::chrono::seconds>(*left);
  }
  return TtlText(left);
}

}  // namespace quorate::kvctl
