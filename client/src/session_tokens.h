// The token of a Session, as it grows.
#ifndef CLIENT_SRC_SESSION_TOKENS_H_
#define CLIENT_SRC_SESSION_TOKENS_H_

#include <cstdint>

#include "common/mutex.h"
#include "kv/v1/placement.pb.h"

namespace quorate::client {

// Shared by all copies of a session and the calls that carry it. Any thread.
class SessionTokens {
 public:
  SessionTokens() = default;
  explicit SessionTokens(kv::v1::SessionToken token) : token_(std::move(token)) {}

  // What an answer told that the session has seen now.
  void Add(const kv::v1::SessionToken& seen);
  // The part that a request about a routing key of this hash has to carry.
  [[nodiscard]] kv::v1::SessionToken PartOf(uint64_t hash) const;
  [[nodiscard]] kv::v1::SessionToken All() const;

 private:
  mutable Mutex mutex_;
  kv::v1::SessionToken token_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate::client

#endif  // CLIENT_SRC_SESSION_TOKENS_H_
