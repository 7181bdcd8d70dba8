#include "server/redis/streams/stream_replies.h"

#include "fmt/format.h"
#include "server/redis/stored_key.h"

namespace quorate::redis {

void WriteStreamEntry(StreamId id, std::string_view fields, ReplyWriter& reply) {
  reply.Array(2);
  reply.Bulk(id.Text());
  Unpacker in(fields);
  const uint64_t words = in.Number();
  fields.empty() ? reply.NullArray() : reply.Array(words);
  for (uint64_t i = 0; i < words && in.ok(); ++i) {
    reply.Bulk(in.Bytes());
  }
}

void ListStreamEntries(Stream& stream, StreamInterval interval, ReplyList& list, bool backward) {
  const auto add = [&list](std::string_view key, std::string_view fields) {
    WriteStreamEntry(StreamId::OfKey(key), fields, list.Add());
    return list.HasRoom();
  };
  if (interval.first <= stream.last_id) {
    stream.entries().Visit(RanksOfIds(stream.entries(), interval), add, backward);
  }
}

absl::Status NoStreamOrGroupError(std::string_view key, std::string_view group,
                                  std::string_view ending) {
  return CommandError(fmt::format("NOGROUP No such key '{}' or consumer group '{}'{}",
                                  Excerpt(key, kKeyNameBytesMax), Excerpt(group, kKeyNameBytesMax),
                                  ending));
}

absl::Status NoConsumerGroupError(Arguments arguments) {
  return CommandError(fmt::format("NOGROUP No such consumer group '{}' for key name '{}'",
                                  Excerpt(arguments[3], kKeyNameBytesMax),
                                  Excerpt(arguments[2], kKeyNameBytesMax)));
}

absl::Status StreamSubcommandError(Arguments arguments) {
  return CommandError(
      fmt::format("ERR unknown subcommand or wrong number of arguments for '{}'. Try {} HELP.",
                  arguments[1], UpperCase(arguments[0])));
}

}  // namespace quorate::redis
