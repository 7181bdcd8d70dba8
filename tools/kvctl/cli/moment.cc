#include "tools/kvctl/cli/moment.h"

#include <algorithm>
#include <array>
#include <cstdlib>
#include <ctime>
#include <optional>
#include <set>
#include <sstream>

#include "absl/strings/ascii.h"
#include "common/text_parsing.h"
#include "fmt/format.h"

namespace quorate::kvctl {
namespace {

// Abseil ignores a TZ such as "JST-9", so only the C library is asked for local time.
std::tm LocalFields(absl::Time time) {
  const std::time_t seconds = absl::ToTimeT(time);
  std::tm fields{};
  tzset();
  localtime_r(&seconds, &fields);
  fields.tm_zone = fields.tm_zone == nullptr ? "" : fields.tm_zone;
  return fields;
}

absl::TimeZone LocalOffsetAt(absl::Time time) {
  return absl::FixedTimeZone(static_cast<int>(LocalFields(time).tm_gmtoff));
}

// The C library takes a zone that it does not know for UTC.
bool IsLocalZoneKnown() {
  const char* const variable = std::getenv("TZ");
  std::string name = variable == nullptr ? "" : variable;
  name.erase(0, name.starts_with(':') ? 1 : 0);
  absl::TimeZone zone;
  return name.empty() || std::ranges::any_of(name.substr(0, name.find('/')), absl::ascii_isdigit) ||
         absl::LoadTimeZone(name, &zone);
}

// Returns the offset of "UTC", "+01:00" and the like.
std::optional<absl::TimeZone> FixedZoneOf(const std::string& word) {
  const std::string name = absl::AsciiStrToUpper(word);
  absl::Time midnight = absl::UnixEpoch();
  if (name == "UTC" || name == "GMT" ||
      (word.size() <= 6 && absl::ParseTime("%Ez", word, &midnight, nullptr))) {
    return absl::FixedTimeZone(static_cast<int>(-absl::ToUnixSeconds(midnight)));
  }
  return std::nullopt;
}

struct TypedMoment {
  std::string text;  // without a word for the zone
  std::string zone;
};

TypedMoment SplitZone(const std::string& text) {
  TypedMoment typed;
  std::istringstream words(text);
  for (std::string word; words >> word;) {
    const bool is_zone =
        FixedZoneOf(word) || (word.size() > 2 && std::ranges::all_of(word, absl::ascii_isupper));
    if (is_zone && typed.zone.empty()) {
      typed.zone = word;
    } else if (!word.starts_with('(') || typed.zone.empty()) {
      std::replace(word.begin(), word.end() - 1, ',', '.');  // before a fraction of a second
      typed.text += (typed.text.empty() ? "" : " ") + word;
    }
  }
  return typed;
}

// Replaces "today" and "yesterday" with their dates, and puts today's before a bare time of day.
std::string WithDate(const std::string& text, absl::CivilDay today) {
  const std::string first = text.substr(0, text.find(' '));
  if (first == "today" || first == "yesterday") {
    return absl::FormatCivilTime(today - (first == "today" ? 0 : 1)) + text.substr(first.size());
  }
  return first.find(':') <= 2 ? absl::FormatCivilTime(today) + " " + text : text;
}

// `suffix` follows the time of day in each format. Without an offset, the result is in UTC.
std::optional<absl::Time> ParseDateAndTime(const std::string& text, const std::string& suffix) {
  constexpr std::array kDates{"%E4Y-%m-%d%ET{}",  "%E4Y-%m-%d {}",    "%a %b %d {} %E4Y",
                              "%a %d %b {} %E4Y", "%a %d %b %E4Y {}", "%a, %d %b %E4Y {}"};
  absl::Time time;
  for (const char* const date : kDates) {
    for (const char* const hour : {"%H:%M:%E*S", "%H:%M", "%I:%M:%S %p", "%I:%M %p"}) {
      if (absl::ParseTime(fmt::format(fmt::runtime(date), hour + suffix), text, &time, nullptr)) {
        return time;
      }
    }
  }
  return suffix.empty() && absl::ParseTime("%E4Y-%m-%d", text, &time, nullptr) ? std::optional(time)
                                                                               : std::nullopt;
}

// Returns when local clocks show what UTC shows at `shown`. `name` is empty, or such as "CEST".
absl::StatusOr<absl::Time> FromLocalTime(absl::Time shown, const std::string& name) {
  std::set<absl::Time> moments;
  for (const int hours : {-24, 24}) {
    const auto offset = LocalFields(shown + absl::Hours(hours)).tm_gmtoff;
    const std::tm then = LocalFields(shown - absl::Seconds(offset));
    if (then.tm_gmtoff == offset && (name.empty() || name == then.tm_zone)) {
      moments.insert(shown - absl::Seconds(offset));
    }
  }
  if (moments.size() == 1 && IsLocalZoneKnown()) {
    return *moments.begin();
  }
  return absl::InvalidArgumentError(
      (!IsLocalZoneKnown() ? "this machine does not know the time zone in TZ"
       : name.empty()      ? "the local clocks were changed at that time"
                           : name + " is not this machine's time zone on that day") +
      std::string("; give the offset, such as +01:00"));
}

}  // namespace

absl::StatusOr<absl::Time> ParseMoment(const std::string& text, absl::Time now) {
  constexpr std::string_view kAgo = " ago";
  if (text == "now") {
    return now;
  }
  if (const auto ago = ParseMilliseconds(
          text.ends_with(kAgo) ? text.substr(0, text.size() - kAgo.size()) : "")) {
    return now - absl::Milliseconds(*ago);
  }
  if (const auto seconds = ParsePlainNumber(text.starts_with('@') ? text.substr(1) : "")) {
    return absl::UnixEpoch() + absl::Seconds(*seconds);
  }
  const TypedMoment typed = SplitZone(text);
  const std::optional<absl::TimeZone> fixed = FixedZoneOf(typed.zone);
  const std::string dated =
      WithDate(typed.text, absl::ToCivilDay(now, fixed.value_or(LocalOffsetAt(now))));
  if (const auto exact = ParseDateAndTime(dated, "%Ez"); exact && typed.zone.empty()) {
    return *exact;
  }
  if (const auto shown = ParseDateAndTime(dated, "")) {
    return fixed ? *shown - absl::Seconds(fixed->At(now).offset)
                 : FromLocalTime(*shown, typed.zone);
  }
  return absl::InvalidArgumentError(
      R"(a time such as 2026-03-01T14:05:00Z, "2026-03-01 14:05" or "10m ago")");
}

std::string LocalTimeText(absl::Time time) {
  return fmt::format("{} ({})",
                     absl::FormatTime("%Y-%m-%d %H:%M:%E3S %z", time, LocalOffsetAt(time)),
                     LocalFields(time).tm_zone);
}

}  // namespace quorate::kvctl
