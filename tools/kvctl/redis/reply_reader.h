#ifndef TOOLS_KVCTL_REDIS_REPLY_READER_H_
#define TOOLS_KVCTL_REDIS_REPLY_READER_H_

#include <memory>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "tools/kvctl/redis/redis_reply.h"

namespace quorate::kvctl {

// Parses a stream of RESP2 replies with hiredis. One thread uses it, and not after an error.
class ReplyReader {
 public:
  // `bytes_max` limits the memory of what is fed between two calls of Take.
  explicit ReplyReader(size_t bytes_max);
  ~ReplyReader();

  // Returns RESOURCE_EXHAUSTED at the limit, and FAILED_PRECONDITION for malformed input.
  absl::Status Feed(std::string_view bytes);
  // These count and remove the complete replies.
  [[nodiscard]] size_t size() const { return replies_.size(); }
  std::vector<RedisReply> Take();

 private:
  struct Builder;

  const size_t bytes_max_;
  std::unique_ptr<Builder> builder_;
  std::vector<RedisReply> replies_;
};

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_REDIS_REPLY_READER_H_
