#include <utility>

#include "quorate/lock.h"

namespace quorate::client {

Election::Election(Keyspace keyspace, std::string_view name, std::chrono::milliseconds ttl)
    : keyspace_(std::move(keyspace)), name_(name), ttl_(ttl) {}

LockResult Election::Campaign(std::string_view value, const LockOptions& options) const {
  LockOptions with_value = options;
  with_value.value = value;
  return Lock::Acquire(keyspace_, name_, ttl_, with_value);
}

GetResult Election::Leader() const {
  return keyspace_.Get(name_, {.read = ReadMode::kLinearizable});
}

Watch Election::Observe(const WatchOptions& options) const {
  return keyspace_.Watch({.key = name_}, options);
}

}  // namespace quorate::client
