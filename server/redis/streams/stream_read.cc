#include "server/redis/streams/stream_read.h"

#include <optional>
#include <string>
#include <utility>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "server/redis/stored_key.h"
#include "server/redis/streams/consumer_group.h"
#include "server/redis/streams/stream_replies.h"

namespace quorate::redis {
namespace {

struct StreamRead {
  bool as_group = false;
  std::optional<uint64_t> timeout_ms{};  // unset: it does not block
  bool leaves_pending = true;
  uint64_t count = UINT64_MAX;  // for each stream
  std::string_view group{};
  std::string_view consumer{};
  // Positions in the arguments.
  size_t keys_at = 0;
  size_t ids_at = 0;
};

absl::StatusOr<uint64_t> ParseStreamTimeout(std::string_view text) {
  const absl::StatusOr<int64_t> timeout_ms = ParseInteger(text);
  if (!timeout_ms.ok()) {
    return CommandError("ERR timeout is not an integer or out of range");
  }
  if (*timeout_ms < 0) {
    return CommandError("ERR timeout is negative");
  }
  return static_cast<uint64_t>(*timeout_ms);
}

absl::StatusOr<StreamRead> ParseStreamRead(Arguments words, bool as_group, bool in_script = false) {
  StreamRead read;
  for (size_t i = 1; i < words.size() && read.keys_at == 0; ++i) {
    const size_t more = words.size() - i - 1;
    const bool is_group = IsKeyword(words[i], "group") && more >= 2;
    if (IsKeyword(words[i], "block") && more > 0) {
      if (in_script) {
        return CommandError(
            fmt::format("ERR {} command is not allowed with BLOCK option from scripts", words[0]));
      }
      ASSIGN_OR_RETURN(read.timeout_ms, ParseStreamTimeout(words[++i]));
    } else if (IsKeyword(words[i], "count") && more > 0) {
      ASSIGN_OR_RETURN(const int64_t count, ParseInteger(words[++i]));
      read.count = count > 0 ? count : UINT64_MAX;
    } else if (IsKeyword(words[i], "streams") && more > 0) {
      if (more % 2 != 0) {
        return CommandError(
            "ERR Unbalanced XREAD list of streams: for each stream key an ID or '$' must be "
            "specified.");
      }
      read.keys_at = i + 1;
      read.ids_at = read.keys_at + more / 2;
    } else if (!is_group && !IsKeyword(words[i], "noack")) {
      return SyntaxError();
    } else if (!as_group) {
      return CommandError(fmt::format(
          "ERR The {} option is only supported by XREADGROUP. You called XREAD instead.",
          UpperCase(words[i])));
    } else if (is_group) {
      read.as_group = true;
      read.group = words[++i];
      read.consumer = words[++i];
    } else {
      read.leaves_pending = false;
    }
  }
  if (read.keys_at == 0) {
    return SyntaxError();
  }
  if (as_group && !read.as_group) {
    return CommandError("ERR Missing GROUP option for XREADGROUP");
  }
  RETURN_IF_ERROR(ConsumerGroup::CheckName(read.consumer));
  return read;
}

// Returns the id after which to read. As in Redis, ">" is the same as the highest id.
absl::StatusOr<StreamId> StreamReadStart(const Call& call, const StreamRead& read, size_t key_at,
                                         const Stream& stream) {
  const std::string_view text = call.arguments[key_at - read.keys_at + read.ids_at];
  if (text == "$" && read.as_group) {
    return CommandError(
        "ERR The $ ID is meaningless in the context of XREADGROUP: you want to read the history of "
        "this consumer by specifying a proper ID, or use the > ID to get new messages. The $ ID "
        "would just return an empty result set.");
  }
  if (text == ">" && !read.as_group) {
    return CommandError(
        "ERR The > ID can be specified only when calling XREADGROUP using the GROUP <group> "
        "<consumer> option.");
  }
  return text == "$" ? stream.last_id : text == ">" ? kStreamIdMax : ParseStreamId(text);
}

// After a wait, the cursor has the id that each stream had as its start, so "$" stays what it was.
bool HasWaitedForStreams(const Call& call) {
  return call.cursor != nullptr && !call.cursor->empty();
}

void BlockOnStreams(const Call& call, const StreamRead& read, uint64_t timeout_ms) {
  Awaited awaited{.type = kStreamType, .timeout_ms = timeout_ms};
  for (size_t i = read.keys_at; i < read.ids_at; ++i) {
    awaited.keys.push_back(UserKey(call, i).stored());
  }
  if (read.as_group) {
    awaited.group = read.group;
  }
  call.environment.records->Block(awaited);
}

// An error about a later stream must not follow a delivery from an earlier one.
absl::Status CheckStreamsOfGroup(const Call& call, const StreamRead& read) {
  for (size_t i = read.keys_at; i < read.ids_at; ++i) {
    const bool has_waited = HasWaitedForStreams(call);
    if (has_waited && TypeNameOf(UserKey(call, i).Find(Lookup::kPeek)) != "stream") {
      return CommandError("UNBLOCKED the stream key no longer exists");
    }
    ASSIGN_OR_RETURN(Stream stream, Stream::Open(call, i, Lookup::kPeek));
    if (!ConsumerGroup(&stream, read.group).exists()) {
      return has_waited
                 ? CommandError(
                       "NOGROUP the consumer group this client was blocked on no longer exists")
                 : NoStreamOrGroupError(call.arguments[i], read.group,
                                        " in XREADGROUP with GROUP option");
    }
    RETURN_IF_ERROR(StreamReadStart(call, read, i, stream).status());
  }
  return absl::OkStatus();
}

void DeliverNewStreamEntries(ConsumerGroup& group, const StreamRead& read, ReplyList& list) {
  Stream& stream = group.stream();
  uint64_t rank = stream.entries().RankOf(group.last_id.Packed() + '\0');
  while (const auto entry = list.HasRoom() ? stream.entries().At(rank++) : std::nullopt) {
    const StreamId id = StreamId::OfKey(entry->key);
    WriteStreamEntry(id, entry->value, list.Add());
    group.Advance(id);
    if (read.leaves_pending) {
      group.PutPending({id, std::string(read.consumer), stream.NowMs()});
    }
  }
}

// Returns whether the stream belongs in the reply.
bool ReadOneStream(Stream& stream, const StreamRead& read, StreamId after, ReplyList& list) {
  if (!read.as_group) {
    ListStreamEntries(stream, StreamInterval::After(after), list);
    return list.size() > 0;
  }
  ConsumerGroup group(&stream, read.group);
  if (after == kStreamIdMax) {
    DeliverNewStreamEntries(group, read, list);
    if (list.size() == 0) {
      return false;
    }
    group.Store();
  } else {
    group.VisitPending(read.consumer, StreamInterval::After(after), [&](const PendingEntry& entry) {
      const std::string fields = stream.Find(entry.id).value_or("");
      WriteStreamEntry(entry.id, fields, list.Add());
      if (!fields.empty()) {
        group.PutPending({entry.id, entry.consumer, stream.NowMs(), entry.deliveries + 1});
      }
      return list.HasRoom();
    });
  }
  if (list.size() > 0 || group.CountConsumers() <= ConsumerGroup::kIdleConsumersMax) {
    group.TouchConsumer(read.consumer);
    stream.Save();
  }
  return true;
}

}  // namespace

absl::Status ReadStreams(const Call& call, bool as_group) {
  ASSIGN_OR_RETURN(const StreamRead read, ParseStreamRead(call.arguments, as_group));
  if (as_group) {
    RETURN_IF_ERROR(CheckStreamsOfGroup(call, read));
  }
  const bool has_waited = HasWaitedForStreams(call);
  std::string starts = has_waited ? *call.cursor : "";
  const size_t id_bytes = kStreamIdMax.Packed().size();
  ReplyList streams(call);
  for (size_t i = read.keys_at; i < read.ids_at && streams.HasRoom(); ++i) {
    auto opened = Stream::Open(call, i, as_group || has_waited ? Lookup::kPeek : Lookup::kRead);
    if (has_waited && !opened.ok()) {
      continue;  // the key has another type now
    }
    ASSIGN_OR_RETURN(Stream stream, std::move(opened));
    const size_t offset = (i - read.keys_at) * id_bytes;
    if (starts.size() <= offset) {
      ASSIGN_OR_RETURN(const StreamId start, StreamReadStart(call, read, i, stream));
      starts += start.Packed();
    }
    const StreamId after = StreamId::OfKey(std::string_view(starts).substr(offset, id_bytes));
    if (ReplyList entries(call, read.count); ReadOneStream(stream, read, after, entries)) {
      ReplyWriter& item = streams.Add();
      if (!item.resp3()) {
        item.Array(2);
      }
      item.Bulk(call.arguments[i]);
      entries.WriteTo(item);
    }
  }
  if (streams.size() > 0) {
    streams.WriteTo(call.reply, /*as_map=*/call.reply.resp3());
  } else if (read.timeout_ms && call.cursor != nullptr) {
    *call.cursor = std::move(starts);
    BlockOnStreams(call, read, *read.timeout_ms);
  } else {
    call.reply.NullArray();
  }
  return absl::OkStatus();
}

absl::Status CheckStreamReadInScript(const CommandSpec& spec, Arguments arguments) {
  return spec.Has(CommandSpec::kNamesStreams)
             ? ParseStreamRead(arguments, spec.name == "xreadgroup", /*in_script=*/true).status()
             : absl::OkStatus();
}

}  // namespace quorate::redis
