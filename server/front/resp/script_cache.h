#ifndef SERVER_FRONT_RESP_SCRIPT_CACHE_H_
#define SERVER_FRONT_RESP_SCRIPT_CACHE_H_

#include <array>
#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "common/mutex.h"
#include "internal/v1/redis.pb.h"

namespace quorate::resp {

// The scripts that a node knows for keyspaces with routing = redis-cluster. As in Redis Cluster,
// clients load them into each node, and again after NOSCRIPT. Those that are used least recently
// are dropped first. The Port owns it, and it is thread-safe.
class ScriptCache {
 public:
  static constexpr size_t kBytesMax = size_t{16} << 20;

  // Learns the script of EVAL or SCRIPT LOAD, and turns EVALSHA into EVAL. `name` is the command's,
  // in lower case. Returns the encoded reply to SCRIPT EXISTS, and nothing if the command must run.
  [[nodiscard]] std::string Resolve(const std::string& keyspace, std::string_view name,
                                    bool may_write, internal::v1::RedisCommand* command);

 private:
  using Key = std::pair<std::string, std::string>;  // the keyspace and the SHA-1

  const std::string* Find(const Key& key) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  const std::string* Add(const Key& key, std::string text) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  Mutex mutex_;
  // When the first is half of kBytesMax, it replaces the second.
  std::array<std::map<Key, std::string>, 2> generations_ ABSL_GUARDED_BY(mutex_);
  size_t newer_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace quorate::resp

#endif  // SERVER_FRONT_RESP_SCRIPT_CACHE_H_
