#ifndef CLIENT_SRC_SESSION_TOKENS_H_
#define CLIENT_SRC_SESSION_TOKENS_H_

#include <cstdint>

#include "common/mutex.h"
#include "kv/v1/placement.pb.h"

namespace quorate::client {

// A session's token, shared by all copies of the Session and by its calls. Thread-safe.
class SessionTokens {
 public:
  SessionTokens() = default;
  explicit SessionTokens(kv::v1::SessionToken token) : token_(std::move(token)) {}

  // Merges the token of a response.
  void Add(const kv::v1::SessionToken& seen);
  // Returns the part of the token to send for a routing key with this hash.
  [[nodiscard]] kv::v1::SessionToken PartOf(uint64_t hash) const;
  [[nodiscard]] kv::v1::SessionToken All() const;

 private:
  mutable Mutex mutex_;
  kv::v1::SessionToken token_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate::client

#endif  // CLIENT_SRC_SESSION_TOKENS_H_
