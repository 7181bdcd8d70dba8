// Texts of options as values.
//
// Each answers a message without the option's name, which the caller puts in front; empty: fine.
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

// These three as common/address.h and text_parsing.h read them.
Problem SetAddress(const std::string& value, std::string* address);
Problem SetBytes(const std::string& text, uint64_t least, uint64_t most, uint64_t* bytes);
Problem SetDuration(const std::string& text, Duration least, Duration* duration);

}  // namespace quorate

#endif  // SERVER_OPTIONS_OPTION_VALUES_H_
