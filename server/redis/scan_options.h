// The arguments of SCAN, HSCAN, SSCAN and ZSCAN.
#ifndef SERVER_REDIS_SCAN_OPTIONS_H_
#define SERVER_REDIS_SCAN_OPTIONS_H_

#include <cstdint>
#include <optional>
#include <string_view>

#include "absl/status/statusor.h"
#include "server/redis/arguments.h"

namespace quorate::redis {

struct ScanOptions {
  std::string_view pattern = "*";
  std::optional<std::string_view> type{};
  int64_t count = 10;
};

// Redis accepts a sign, and an empty cursor. A number that is no position ends the scan.
absl::StatusOr<uint64_t> ParseScanCursor(std::string_view text);
// `words` follow the cursor.
absl::StatusOr<ScanOptions> ParseScanOptions(Arguments words, bool allows_type);

}  // namespace quorate::redis

#endif  // SERVER_REDIS_SCAN_OPTIONS_H_
