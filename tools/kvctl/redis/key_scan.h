#ifndef TOOLS_KVCTL_REDIS_KEY_SCAN_H_
#define TOOLS_KVCTL_REDIS_KEY_SCAN_H_

#include <functional>
#include <map>
#include <span>
#include <string>

#include "tools/kvctl/redis/redis_server.h"

namespace quorate::kvctl {

// The keys that a copy is about, and its two ends.
struct CopyScope {
  RedisServer* source;
  RedisServer* target;
  std::string pattern = "*";
  bool has_one_database = false;  // otherwise all are copied, and keep their numbers
  uint32_t source_database = 0;
  uint32_t target_database = 0;

  // Elsewhere a database goes by its number in the source. This returns its number in `server`.
  [[nodiscard]] uint32_t DatabaseIn(const RedisServer* server, uint32_t database) const {
    return has_one_database && server == target ? target_database : database;
  }
};

inline constexpr size_t kCopyBatchKeys = 1000;
using RedisKeys = std::span<const std::string>;
using VisitRedisKeys = std::function<absl::Status(uint32_t database, RedisKeys keys)>;

// Visits the scope's keys at one of its ends, in batches. An empty `type` means any.
absl::Status ScanRedisKeys(const CopyScope& scope, RedisServer* server, const VisitRedisKeys& visit,
                           const std::string& type = "");
// Visits the keys of the target that the source does not report as existing.
absl::Status ScanExtraRedisKeys(const CopyScope& scope, const VisitRedisKeys& visit);

struct SourceSize {
  uint64_t keys = 0;  // 0 if unknown: with a pattern, or from Quorate
  bool has_field_ttls = false;
};
absl::StatusOr<SourceSize> MeasureSource(const CopyScope& scope);

// What changes when keys come or go unseen by SCAN or by keyspace notifications.
struct RedisEpoch {
  std::map<std::string, std::string> run_ids;  // by master
  std::string calls;                           // of FLUSHALL, FLUSHDB, SWAPDB and MIGRATE
  std::map<int64_t, std::string> slots;        // some servers move them without MIGRATE
  bool is_replica = false;
  std::map<std::string, uint64_t> uptimes_s;  // by master; they are not compared
};
absl::StatusOr<RedisEpoch> ReadRedisEpoch(RedisServer* server);
// Returns ABORTED if the server has another epoch by now. `end` is "source" or "target".
absl::Status CheckRedisEpoch(RedisServer* server, const RedisEpoch& epoch, const std::string& end);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_REDIS_KEY_SCAN_H_
