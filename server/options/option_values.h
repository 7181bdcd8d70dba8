// Parsers for option values. Each returns an empty string on success, or else a message that the
// caller prefixes with the option's name.
#ifndef SERVER_OPTIONS_OPTION_VALUES_H_
#define SERVER_OPTIONS_OPTION_VALUES_H_

#include <fmt/format.h>

#include <charconv>
#include <cstdint>
#include <string>
#include <system_error>
#include <utility>

#include "common/clock.h"

namespace quorate {

using Problem = std::string;

template <class T>
Problem SetNumber(const std::string& text, T least, T most, T* number) {
  T parsed = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), parsed);
  if (error != std::errc() || end != text.data() + text.size() || parsed < least || parsed > most) {
    return fmt::format("'{}' is not a number from {} to {}", text, least, most);
  }
  *number = parsed;
  return "";
}

// These accept the syntax of common/address.h and common/text_parsing.h.
Problem SetAddress(const std::string& value, std::string* address);
Problem SetBytes(const std::string& text, uint64_t least, uint64_t most, uint64_t* bytes);
Problem SetDuration(const std::string& text, Duration least, Duration* duration);

}  // namespace quorate

#endif  // SERVER_OPTIONS_OPTION_VALUES_H_
