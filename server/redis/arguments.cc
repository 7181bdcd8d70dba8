#include "server/redis/arguments.h"

#include <algorithm>
#include <cerrno>
#include <cmath>
#include <cstdlib>
#include <utility>

#include "absl/strings/ascii.h"
#include "common/status_macros.h"
#include "common/stored_number.h"
#include "fmt/format.h"

namespace quorate::redis {

bool IsKeyword(std::string_view argument, std::string_view keyword) {
  return std::ranges::equal(argument, keyword,
                            [](char a, char b) { return absl::ascii_tolower(a) == b; });
}

std::string LowerCase(std::string_view text) {
  return absl::AsciiStrToLower({text.data(), text.size()});
}

std::string UpperCase(std::string_view text) {
  return absl::AsciiStrToUpper({text.data(), text.size()});
}

absl::StatusOr<int64_t> ParseInteger(std::string_view text) {
  constexpr size_t kIntegerBytesMax = 20;
  if (const auto number = ParseStoredNumber(text.substr(0, kIntegerBytesMax + 1))) {
    return *number;
  }
  return CommandError("ERR value is not an integer or out of range");
}

absl::StatusOr<uint32_t> ParseDatabase(std::string_view text) {
  ASSIGN_OR_RETURN(const int64_t number, ParseInteger(text));
  if (!std::in_range<int32_t>(number)) {
    return CommandError("ERR value is out of range, value must between -2147483648 and 2147483647");
  }
  if (number < 0 || number >= kDatabases) {
    return CommandError("ERR DB index is out of range");
  }
  return static_cast<uint32_t>(number);
}

absl::StatusOr<long double> ParseLongDouble(std::string_view text) {
  constexpr size_t kFloatBytesMax = 5119;  // the largest number has 4,933 digits
  if (!text.empty() && text.size() <= kFloatBytesMax && !absl::ascii_isspace(text[0])) {
    const std::string terminated(text);
    char* end = nullptr;
    errno = 0;
    const long double number = std::strtold(terminated.c_str(), &end);
    const bool out_of_range = errno == ERANGE && (std::isinf(number) || number == 0);
    if (end == terminated.c_str() + terminated.size() && !out_of_range && !std::isnan(number)) {
      return number;
    }
  }
  return CommandError("ERR value is not a valid float");
}

absl::Status CommandError(const std::string& reply) { return absl::InvalidArgumentError(reply); }

absl::Status SyntaxError() { return CommandError("ERR syntax error"); }

absl::Status ArityError(std::string_view name) {
  return CommandError(fmt::format("ERR wrong number of arguments for '{}' command", name));
}

absl::Status UnknownSubcommandError(Arguments arguments) {
  return CommandError(fmt::format("ERR unknown subcommand '{}'. Try {} HELP.",
                                  Excerpt(arguments[1]), UpperCase(arguments[0])));
}

std::string_view Excerpt(std::string_view argument, size_t bytes_max) {
  argument = argument.substr(0, bytes_max);
  return argument.substr(0, argument.find('\0'));
}

}  // namespace quorate::redis
