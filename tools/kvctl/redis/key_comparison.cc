#include "tools/kvctl/redis/key_comparison.h"

#include <chrono>
#include <cmath>
#include <utility>
#include <vector>

#include "common/status_macros.h"
#include "tools/kvctl/redis/key_reader.h"

namespace quorate::kvctl {
namespace {

// A copied ttl is longer by the time that its write took, and Quorate's pause during elections.
constexpr double kTtlToleranceSeconds = 30;

double ComparisonSeconds() {
  return std::chrono::duration<double>(std::chrono::steady_clock::now().time_since_epoch()).count();
}

absl::StatusOr<KeySummary> SummariseKey(RedisServer* server, uint32_t database, KeyReader reader) {
  KeySummary summary{reader.type()};
  do {
    RETURN_IF_ERROR(AdvanceKeyReaders(server, database, {&reader, 1}));
    for (CopyStep& step : std::exchange(reader.steps(), {})) {
      summary.digest.Add(std::move(step));
    }
  } while (reader.wants_more());
  if (const auto ttl = reader.ttl_ms()) {
    summary.due_seconds = ComparisonSeconds() + static_cast<double>(*ttl) / 1000;
  }
  summary.is_readable = reader.status().ok();
  return summary;
}

absl::StatusOr<std::vector<KeySummary>> SummariseKeys(const CopyScope& scope, RedisServer* server,
                                                      uint32_t database, RedisKeys keys) {
  std::vector<KeySummary> summaries;
  const auto add = [&](std::span<KeyReader> readers) -> absl::Status {
    for (KeyReader& reader : readers) {
      ASSIGN_OR_RETURN(summaries.emplace_back(),
                       SummariseKey(server, scope.DatabaseIn(server, database), std::move(reader)));
    }
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(ReadRedisKeys(scope, server, database, keys, add));
  return summaries;
}

}  // namespace

std::string KeyDifference(const KeySummary& source, const KeySummary& target, double now_seconds) {
  const auto due = [now_seconds](const KeySummary& key) {
    return key.type == "none" ? now_seconds : key.due_seconds.value_or(HUGE_VAL);
  };
  const bool end_together =
      due(source) == due(target) || std::abs(due(source) - due(target)) <= kTtlToleranceSeconds;
  if (!source.is_readable || !target.is_readable) {
    return "unreadable";
  }
  if (source.type == "none") {
    return end_together ? "" : "extra";
  }
  return target.type == "none"                          ? "missing"
         : source.type != target.type                   ? "type"
         : source.digest.value != target.digest.value   ? "value"
         : source.digest.groups != target.digest.groups ? "groups"
         : end_together                                 ? ""
                                                        : "ttl";
}

absl::Status CompareRedisKeys(const CopyScope& scope, uint32_t database, RedisKeys keys,
                              KeyProblems* differences) {
  std::vector<std::string> suspects(keys.begin(), keys.end());
  for (const bool is_final : {false, true}) {
    const std::vector<std::string> names = std::exchange(suspects, {});
    // With the target first, a key that expires in between does not look missing.
    ASSIGN_OR_RETURN(const auto target, SummariseKeys(scope, scope.target, database, names));
    ASSIGN_OR_RETURN(const auto source, SummariseKeys(scope, scope.source, database, names));
    for (size_t i = 0; i < names.size(); ++i) {
      const std::string difference = KeyDifference(source[i], target[i], ComparisonSeconds());
      if (!difference.empty() && is_final) {
        differences->Add(database, names[i], difference);
      } else if (!difference.empty()) {
        suspects.push_back(names[i]);
      }
    }
  }
  return absl::OkStatus();
}

}  // namespace quorate::kvctl
