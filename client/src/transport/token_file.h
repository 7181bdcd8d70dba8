// The token that a client shows, as its file holds it now.
#ifndef CLIENT_SRC_TRANSPORT_TOKEN_FILE_H_
#define CLIENT_SRC_TRANSPORT_TOKEN_FILE_H_

#include <memory>
#include <string>
#include <utility>

#include "common/executor.h"
#include "common/mutex.h"

namespace quorate::client {

// Owned by the transport; outlives its calls. Any thread.
class TokenFile {
 public:
  // The value of the metadata "authorization". The same object until the token is another.
  using Header = std::shared_ptr<const std::string>;

  // `clock` outlives it. An empty `path`: there is no token.
  TokenFile(const Clock* clock, std::string path) : clock_(clock), path_(std::move(path)) {}

  // Null: there is none. The file is read again after a second; while it holds no token, as when
  // it is being written, the last one counts.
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
