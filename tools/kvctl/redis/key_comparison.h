#ifndef TOOLS_KVCTL_REDIS_KEY_COMPARISON_H_
#define TOOLS_KVCTL_REDIS_KEY_COMPARISON_H_

#include <optional>
#include <string>

#include "tools/kvctl/redis/copy_step.h"
#include "tools/kvctl/redis/key_problems.h"
#include "tools/kvctl/redis/key_scan.h"

namespace quorate::kvctl {

struct KeySummary {
  std::string type = "none";
  CopyDigest digest{};
  std::optional<double> due_seconds{};  // on the steady clock
  bool is_readable = true;
};

// Returns "missing", "extra", "type", "value", "groups", "ttl" or "unreadable"; empty if none.
[[nodiscard]] std::string KeyDifference(const KeySummary& source, const KeySummary& target,
                                        double now_seconds);

// Reads the keys at both ends, and adds those that differ twice in a row.
absl::Status CompareRedisKeys(const CopyScope& scope, uint32_t database, RedisKeys keys,
                              KeyProblems* differences);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_REDIS_KEY_COMPARISON_H_
