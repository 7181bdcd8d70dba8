#include "server/options/option_values.h"

#include <chrono>

#include "common/address.h"
#include "common/text_parsing.h"

namespace quorate {

Problem SetAddress(const std::string& value, std::string* address) {
  const auto typed = ParseAddress(value);
  if (!typed.ok()) {
    return std::string(typed.status().message());
  }
  if (typed->wants_tls) {
    return fmt::format("'{}': write {}; --tls says whether TLS is used", value, typed->address);
  }
  *address = typed->address;
  return "";
}

Problem SetBytes(const std::string& text, uint64_t least, uint64_t most, uint64_t* bytes) {
  const auto size = ParseSize(text);
  if (!size.ok()) {
    return std::string(size.status().message());
  }
  if (*size < least || *size > most) {
    return fmt::format("'{}' is not a size from {} to {}", text, SizeText(least), SizeText(most));
  }
  *bytes = *size;
  return "";
}

Problem SetDuration(const std::string& text, Duration least, Duration* duration) {
  const std::chrono::duration<double, std::milli> time(ParseMilliseconds(text).value_or(-1));
  if (time < least || time >= Duration::max()) {
    return fmt::format("'{}' is not a time of {} ms or more; write 500ms, 30s, 2m, 1h30m", text,
                       std::chrono::duration_cast<std::chrono::milliseconds>(least).count());
  }
  *duration = std::chrono::round<Duration>(time);
  return "";
}

}  // namespace quorate
