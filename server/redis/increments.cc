#include "server/redis/increments.h"

#include <cmath>
#include <cstdio>
#include <string_view>

#include "common/stored_number.h"
#include "server/redis/arguments.h"

namespace quorate::redis {
namespace {

// Seventeen decimals hide the rounding errors of a long double, so that 0.1 + 0.2 is 0.3.
std::string DecimalText(long double number) {
  char digits[5000];
  std::string_view text(digits, std::snprintf(digits, sizeof(digits), "%.17Lf", number));
  text = text.substr(0, text.find_last_not_of('0') + 1);
  text.remove_suffix(text.ends_with('.') ? 1 : 0);
  return std::string(text == "-0" ? "0" : text);
}

}  // namespace

absl::StatusOr<int64_t> IncrementedInteger(int64_t number, int64_t step) {
  if (!SumFits(number, step)) {
    return CommandError("ERR increment or decrement would overflow");
  }
  return number + step;
}

absl::StatusOr<std::string> IncrementedFloat(long double number, long double step) {
  if (!std::isfinite(number + step)) {
    return CommandError("ERR increment would produce NaN or Infinity");
  }
  return DecimalText(number + step);
}

}  // namespace quorate::redis
