#include "server/redis/set_options.h"

#include <cstddef>

#include "common/status_macros.h"
#include "server/redis/expiry.h"

namespace quorate::redis {
namespace {

struct GivenTime {
  std::optional<TimeForm> form{};
  std::string_view text{};
};

std::optional<TimeForm> TimeFormOf(std::string_view word) {
  return IsKeyword(word, "ex")     ? TimeForm::kSeconds
         : IsKeyword(word, "px")   ? TimeForm::kMilliseconds
         : IsKeyword(word, "exat") ? TimeForm::kUnixSeconds
         : IsKeyword(word, "pxat") ? TimeForm::kUnixMilliseconds
                                   : std::optional<TimeForm>();
}

// An option may be repeated, but not contradicted.
absl::StatusOr<GivenTime> ParseSetWords(Arguments words, bool is_set, SetOptions* options) {
  GivenTime time;
  bool persist = false;
  for (size_t i = 0; i < words.size(); ++i) {
    const std::optional<TimeForm> form = TimeFormOf(words[i]);
    if (form && i + 1 < words.size() && (!time.form || time.form == form)) {
      time = {form, words[++i]};
    } else if (is_set && IsKeyword(words[i], "nx")) {
      options->if_absent = true;
    } else if (is_set && IsKeyword(words[i], "xx")) {
      options->if_present = true;
    } else if (is_set && IsKeyword(words[i], "get")) {
      options->get = true;
    } else if (is_set && IsKeyword(words[i], "keepttl")) {
      options->keep_ttl = true;
    } else if (!is_set && IsKeyword(words[i], "persist")) {
      persist = true;
    } else {
      return SyntaxError();
    }
  }
  if ((options->if_absent && options->if_present) ||
      (time.form && (persist || options->keep_ttl))) {
    return SyntaxError();
  }
  return time;
}

}  // namespace

absl::StatusOr<SetOptions> ParseSetOptions(Arguments arguments, WallMicros wall_us) {
  const std::string_view name = arguments[0];
  SetOptions options;
  GivenTime time;
  if (IsKeyword(name, "set") || IsKeyword(name, "getset")) {
    options = {.value = arguments[2], .get = IsKeyword(name, "getset")};
    ASSIGN_OR_RETURN(time, ParseSetWords(arguments.subspan(3), /*is_set=*/true, &options));
  } else if (IsKeyword(name, "getex")) {
    options.keep_ttl = arguments.size() == 2;
    ASSIGN_OR_RETURN(time, ParseSetWords(arguments.subspan(2), /*is_set=*/false, &options));
  } else {
    options.value = arguments[3];
    time = {IsKeyword(name, "setex") ? TimeForm::kSeconds : TimeForm::kMilliseconds, arguments[2]};
  }
  if (time.form) {
    ASSIGN_OR_RETURN(const int64_t number, ParseInteger(time.text));
    if (number <= 0) {
      return ExpireTimeError(name);
    }
    ASSIGN_OR_RETURN(options.ttl_us, TtlUsOf(number, *time.form, wall_us, name));
  }
  return options;
}

}  // namespace quorate::redis
