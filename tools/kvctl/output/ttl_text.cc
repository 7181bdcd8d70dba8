#include "tools/kvctl/output/ttl_text.h"

#include <cmath>
#include <cstdint>
#include <utility>

#include "common/text_parsing.h"
#include "fmt/format.h"
#include "quorate/options.h"
#include "tools/kvctl/output/encoding.h"

namespace quorate::kvctl {

absl::StatusOr<std::chrono::milliseconds> ParseTtl(std::string_view text) {
  if (text == "never") {
    return client::kNeverExpires;
  }
  const auto refuse = [text](std::string_view why) {
    return absl::InvalidArgumentError(fmt::format("'{}' {}", Printable(text), why));
  };
  const auto bare = ParsePlainNumber(text);
  const auto milliseconds = bare ? bare : ParseMilliseconds(text);
  if (!milliseconds) {
    return refuse("is not a time such as 500ms, 90s, 30m, 1h30m, 7d or 2w, nor never");
  }
  if (*milliseconds == 0) {
    return refuse("is no time: say never for no expiry; kvctl del removes a key now");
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
    return refuse("is more than 100 years: say never for no expiry");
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
  // 30d reads better than 4w2d.
  for (const auto& [size, unit] :
       {std::pair(86'400'000, "d"), std::pair(3'600'000, "h"), std::pair(60'000, "m"),
        std::pair(1000, "s"), std::pair(1, "ms")}) {
    if (left >= size) {
      text += fmt::format("{}{}", left / size, unit);
      left %= size;
    }
  }
  return text.empty() ? "never" : text;
}

std::string TimeLeftText(Ttl left) {
  if (left && *left >= std::chrono::seconds(10)) {
    left = std::chrono::floor<std::chrono::seconds>(*left);
  }
  return TtlText(left);
}

}  // namespace quorate::kvctl
