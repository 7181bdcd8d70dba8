#ifndef SERVER_REDIS_STREAMS_STREAM_REPLIES_H_
#define SERVER_REDIS_STREAMS_STREAM_REPLIES_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "server/redis/command.h"
#include "server/redis/streams/stream.h"

namespace quorate::redis {

// Collects the items of a reply whose length is known only at its end. It lives within a handler.
class StreamReplyList {
 public:
  explicit StreamReplyList(const Call& call, uint64_t items_max = UINT64_MAX)
      : environment_(call.environment),
        items_max_(items_max),
        writer_(&encoded_, call.reply.resp3()) {}
  StreamReplyList(const StreamReplyList&) = delete;
  StreamReplyList& operator=(const StreamReplyList&) = delete;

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
  void WriteTo(ReplyWriter& reply, bool as_map = false) const;

 private:
  const Environment& environment_;
  uint64_t items_max_;
  uint64_t size_ = 0;
  std::string encoded_;
  ReplyWriter writer_;
};

// `fields` are packed. They are empty if the entry was deleted.
void WriteStreamEntry(StreamId id, std::string_view fields, ReplyWriter& reply);
// Adds entries while the list has room.
void ListStreamEntries(Stream& stream, StreamInterval interval, StreamReplyList& list,
                       bool backward = false);

absl::Status NoStreamOrGroupError(std::string_view key, std::string_view group,
                                  std::string_view ending = "");
// These take the arguments of XGROUP or XINFO.
absl::Status NoConsumerGroupError(Arguments arguments);
absl::Status StreamSubcommandError(Arguments arguments);

}  // namespace quorate::redis

#endif  // SERVER_REDIS_STREAMS_STREAM_REPLIES_H_
