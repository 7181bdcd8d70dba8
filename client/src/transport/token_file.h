#ifndef CLIENT_SRC_TRANSPORT_TOKEN_FILE_H_
#define CLIENT_SRC_TRANSPORT_TOKEN_FILE_H_

#include <memory>
#include <string>
#include <utility>

#include "common/executor.h"
#include "common/mutex.h"

namespace quorate::client {

// Reads the client's token from a file. The transport owns it, beyond its last call. Thread-safe.
class TokenFile {
 public:
  // The "authorization" metadata value. The pointer changes only when the token does.
  using Header = std::shared_ptr<const std::string>;

  // `clock` must outlive this object. An empty `path` means no token.
  TokenFile(const Clock* clock, std::string path) : clock_(clock), path_(std::move(path)) {}

  // Returns null if there is no token. It rereads the file after a second, and keeps the last token
  // while the file holds none, as during a rewrite.
  [[nodiscard]] Header Current() ABSL_LOCKS_EXCLUDED(mutex_);

 private:
  const Clock* const clock_;
  const std::string path_;
  Mutex mutex_;
  MonotonicTime read_again_ ABSL_GUARDED_BY(mutex_){};
  Header header_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate::client

#endif  // CLIENT_SRC_TRANSPORT_TOKEN_FILE_H_
