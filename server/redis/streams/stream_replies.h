#ifndef SERVER_REDIS_STREAMS_STREAM_REPLIES_H_
#define SERVER_REDIS_STREAMS_STREAM_REPLIES_H_

#include <string_view>

#include "absl/status/status.h"
#include "server/redis/command.h"
#include "server/redis/reply_list.h"
#include "server/redis/streams/stream.h"

namespace quorate::redis {

// `fields` are packed. They are empty if the entry was deleted.
void WriteStreamEntry(StreamId id, std::string_view fields, ReplyWriter& reply);
// Adds entries while the list has room.
void ListStreamEntries(Stream& stream, StreamInterval interval, ReplyList& list,
                       bool backward = false);

absl::Status NoStreamOrGroupError(std::string_view key, std::string_view group,
                                  std::string_view ending = "");
// These take the arguments of XGROUP or XINFO.
absl::Status NoConsumerGroupError(Arguments arguments);
absl::Status StreamSubcommandError(Arguments arguments);

}  // namespace quorate::redis

#endif  // SERVER_REDIS_STREAMS_STREAM_REPLIES_H_
