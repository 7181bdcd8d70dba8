#include "client/src/transport/token_file.h"

#include <chrono>

#include "common/tls/token.h"

namespace quorate::client {

TokenFile::Header TokenFile::Current() {
  if (path_.empty()) {
    return nullptr;
  }
  const MonotonicTime now = clock_->Now();
  {
    const MutexLock lock(&mutex_);
    if (header_ != nullptr && now < read_again_) {
      return header_;
    }
  }
  const auto token = ReadTokenFile(path_);
  const std::string header = token.ok() ? "Bearer " + *token : "";
  const MutexLock lock(&mutex_);
  read_again_ =
      now + std::chrono::seconds(1);  // not before: others would take the old one meanwhile
  // Never drop the token, or the caller would take on its certificate's identity.
  if (header_ == nullptr || (token.ok() && *header_ != header)) {
    header_ = std::make_shared<const std::string>(header);
  }
  return header_;
}

}  // namespace quorate::client
