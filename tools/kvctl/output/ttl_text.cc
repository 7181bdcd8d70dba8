#include "tools/kvctl/output/ttl_text.h"

#include <cstdint>
#include <utility>

#include "fmt/format.h"
#include "proto/json_lines.h"
#include "quorate/options.h"
#include "tools/kvctl/output/encoding.h"

namespace quorate::kvctl {

absl::StatusOr<std::chrono::milliseconds> ParseTtl(std::string_view text) {
  const auto ttl = TtlOfText(text);
  return ttl.ok() ? ttl
                  : absl::InvalidArgumentError(fmt::format("'{}' {}", Printable(text),
                                                           std::string(ttl.status().message())));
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
