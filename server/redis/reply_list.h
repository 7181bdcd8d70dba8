#ifndef SERVER_REDIS_REPLY_LIST_H_
#define SERVER_REDIS_REPLY_LIST_H_

#include <cstdint>
#include <string>

#include "server/redis/command.h"

namespace quorate::redis {

// Collects the items of a reply whose length is known only at its end. It lives within a handler.
class ReplyList {
 public:
  explicit ReplyList(const Call& call, uint64_t items_max = UINT64_MAX)
      : environment_(call.environment),
        items_max_(items_max),
        writer_(&encoded_, call.reply.resp3()) {}
  ReplyList(const ReplyList&) = delete;
  ReplyList& operator=(const ReplyList&) = delete;

  // Counts one more item, which the caller then writes.
  ReplyWriter& Add() {
    ++size_;
    return writer_;
  }
  // Returns false if the list is full, or the command must stop.
  [[nodiscard]] bool HasRoom() const {
    return CheckReplyBytes(environment_, encoded_.size()) && size_ < items_max_;
  }
  [[nodiscard]] uint64_t size() const { return size_; }
  void WriteTo(ReplyWriter& reply, bool as_map = false) const {
    if (CheckReplyBytes(environment_, encoded_.size())) {
      as_map ? reply.Map(size_) : reply.Array(size_);
      reply.Raw(encoded_);
    }
  }

 private:
  const Environment& environment_;
  uint64_t items_max_;
  uint64_t size_ = 0;
  std::string encoded_;
  ReplyWriter writer_;
};

}  // namespace quorate::redis

#endif  // SERVER_REDIS_REPLY_LIST_H_
