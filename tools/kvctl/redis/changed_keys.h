#ifndef TOOLS_KVCTL_REDIS_CHANGED_KEYS_H_
#define TOOLS_KVCTL_REDIS_CHANGED_KEYS_H_

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "tools/kvctl/redis/key_scan.h"

namespace quorate::kvctl {

// Fails unless all masters send the keyspace notifications that ChangedKeys needs. Returns false
// if one does not tell, as hosted services forbid CONFIG.
absl::StatusOr<bool> CheckKeyNotifications(RedisServer* source);

// Collects the keys that the source's keyspace notifications name. For the main thread. ABORTED
// means that some may have been missed, and that the object is useless.
class ChangedKeys {
 public:
  absl::Status Subscribe(const CopyScope& scope);
  // Reads what has arrived. Call it often, since Redis drops a subscriber that lags. It fails only
  // once.
  absl::Status Poll();
  // Visits and forgets the keys that changed before this call. `visit` may call Poll.
  absl::Status Drain(const VisitRedisKeys& visit);

 private:
  // Returns how many replies came.
  absl::StatusOr<size_t> Read(RedisConnection& connection, size_t count);
  absl::Status CatchUp();

  std::vector<std::unique_ptr<RedisConnection>> connections_;
  std::map<uint32_t, std::set<std::string>> keys_;
  size_t bytes_ = 0;  // of `keys_`
  bool awaits_pong_ = false;
};

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_REDIS_CHANGED_KEYS_H_
