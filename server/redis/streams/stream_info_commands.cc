// The commands that describe a stream and its consumer groups.
#include <optional>
#include <string>
#include <vector>

#include "common/status_macros.h"
#include "server/redis/handlers.h"
#include "server/redis/streams/consumer_group.h"
#include "server/redis/streams/stream_replies.h"

namespace quorate::redis {
namespace {

void WriteStreamFact(ReplyWriter& reply, std::string_view name, std::string_view text) {
  reply.Bulk(name);
  reply.Bulk(text);
}

void WriteStreamFact(ReplyWriter& reply, std::string_view name, std::optional<uint64_t> number) {
  reply.Bulk(name);
  number ? reply.Integer(static_cast<int64_t>(*number)) : reply.Null();
}

void WriteStreamFact(ReplyWriter& reply, std::string_view name, const ReplyList& list) {
  reply.Bulk(name);
  list.WriteTo(reply);
}

// Writes seven facts.
void WriteStreamCounters(Stream& stream, ReplyWriter& reply) {
  const uint64_t length = stream.entries().size();
  const uint64_t nodes = (length + Stream::kNodeEntries - 1) / Stream::kNodeEntries;
  WriteStreamFact(reply, "length", length);
  WriteStreamFact(reply, "radix-tree-keys", nodes);
  WriteStreamFact(reply, "radix-tree-nodes", nodes + 1);
  WriteStreamFact(reply, "last-generated-id", stream.last_id.Text());
  WriteStreamFact(reply, "max-deleted-entry-id", stream.deleted_id_max.Text());
  WriteStreamFact(reply, "entries-added", stream.added);
  WriteStreamFact(reply, "recorded-first-entry-id", stream.IdAt(0).Text());
}

// Writes three facts.
void WriteStreamGroupProgress(ConsumerGroup& group, ReplyWriter& reply) {
  WriteStreamFact(reply, "last-delivered-id", group.last_id.Text());
  WriteStreamFact(reply, "entries-read", group.entries_read);
  WriteStreamFact(reply, "lag", group.Lag());
}

// Writes the parts of XINFO STREAM FULL.
struct FullStreamInfo {
  // Writes two facts.
  void WritePending(ConsumerGroup& group, ConsumerGroup::Owner owner, ReplyWriter& reply) const {
    ReplyList list(call, count);
    group.VisitPending(owner, {}, [&](const PendingEntry& entry) {
      ReplyWriter& item = list.Add();
      item.Array(owner ? 3 : 4);
      item.Bulk(entry.id.Text());
      if (!owner) {
        item.Bulk(entry.consumer);
      }
      item.Integer(entry.delivered_ms);
      item.Integer(static_cast<int64_t>(entry.deliveries));
      return list.HasRoom();
    });
    WriteStreamFact(reply, "pel-count", group.CountPending(owner));
    WriteStreamFact(reply, "pending", list);
  }
  void WriteGroup(ConsumerGroup& group, ReplyWriter& reply) const {
    reply.Map(7);
    WriteStreamFact(reply, "name", group.name());
    WriteStreamGroupProgress(group, reply);
    WritePending(group, {}, reply);
    ReplyList consumers(call);
    group.VisitConsumers([&](std::string_view name, int64_t seen_ms) {
      ReplyWriter& item = consumers.Add();
      item.Map(4);
      WriteStreamFact(item, "name", name);
      WriteStreamFact(item, "seen-time", seen_ms);
      WritePending(group, name, item);
      return consumers.HasRoom();
    });
    WriteStreamFact(reply, "consumers", consumers);
  }
  void Write(Stream& stream) const {
    ReplyList entries(call, count);
    ListStreamEntries(stream, {}, entries);
    ReplyList groups(call);
    ConsumerGroup::VisitAll(stream, [&](ConsumerGroup& group) {
      WriteGroup(group, groups.Add());
      return groups.HasRoom();
    });
    call.reply.Map(9);
    WriteStreamCounters(stream, call.reply);
    WriteStreamFact(call.reply, "entries", entries);
    WriteStreamFact(call.reply, "groups", groups);
  }

  const Call& call;
  uint64_t count = 10;  // the most entries in each list of them
};

absl::Status DescribeStreamFully(const Call& call, Stream& stream) {
  const Arguments options = call.arguments.subspan(3);
  const bool has_count = options.size() == 3 && IsKeyword(options[1], "count");
  if (!IsKeyword(options[0], "full") || (options.size() > 1 && !has_count)) {
    return StreamSubcommandError(call.arguments);
  }
  ASSIGN_OR_RETURN(const int64_t count, has_count ? ParseInteger(options[2]) : -1);
  FullStreamInfo info{call};
  if (count >= 0) {
    info.count = count == 0 ? UINT64_MAX : count;
  }
  info.Write(stream);
  return absl::OkStatus();
}

void DescribeStreamBriefly(Stream& stream, ReplyWriter& reply) {
  reply.Map(10);
  WriteStreamCounters(stream, reply);
  WriteStreamFact(reply, "groups", ConsumerGroup::Count(stream));
  for (const bool is_first : {true, false}) {
    reply.Bulk(is_first ? "first-entry" : "last-entry");
    const auto entry = stream.entries().At(is_first ? 0 : stream.entries().size() - 1);
    entry ? WriteStreamEntry(StreamId::OfKey(entry->key), entry->value, reply) : reply.Null();
  }
}

void DescribeStreamGroups(const Call& call, Stream& stream) {
  ReplyList groups(call);
  ConsumerGroup::VisitAll(stream, [&groups](ConsumerGroup& group) {
    ReplyWriter& item = groups.Add();
    item.Map(6);
    WriteStreamFact(item, "name", group.name());
    WriteStreamFact(item, "consumers", group.CountConsumers());
    WriteStreamFact(item, "pending", group.CountPending());
    WriteStreamGroupProgress(group, item);
    return groups.HasRoom();
  });
  groups.WriteTo(call.reply);
}

absl::Status DescribeStreamConsumers(const Call& call, Stream& stream) {
  ConsumerGroup group(&stream, call.arguments[3]);
  if (!group.exists()) {
    return NoConsumerGroupError(call.arguments);
  }
  ReplyList consumers(call);
  group.VisitConsumers([&](std::string_view name, int64_t seen_ms) {
    ReplyWriter& item = consumers.Add();
    item.Map(3);
    WriteStreamFact(item, "name", name);
    WriteStreamFact(item, "pending", group.CountPending(name));
    WriteStreamFact(item, "idle", stream.MsSince(seen_ms));
    return consumers.HasRoom();
  });
  consumers.WriteTo(call.reply);
  return absl::OkStatus();
}

absl::Status DescribeStream(const Call& call) {
  const std::string_view subcommand = call.arguments[1];
  if (IsKeyword(subcommand, "help")) {
    call.reply.Array(4);
    call.reply.Simple("XINFO <subcommand> <key> [<argument> ...]. Subcommands are:");
    call.reply.Simple("STREAM [FULL [COUNT <n>]]: the stream's counters and entries.");
    call.reply.Simple("GROUPS: its consumer groups.");
    call.reply.Simple("CONSUMERS <group>: the consumers in a group.");
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(Stream stream, Stream::Open(call, 2, Lookup::kRead));
  if (!stream.exists()) {
    return CommandError("ERR no such key");
  }
  if (IsKeyword(subcommand, "consumers")) {
    return DescribeStreamConsumers(call, stream);
  }
  if (call.arguments.size() > 3) {
    return DescribeStreamFully(call, stream);
  }
  IsKeyword(subcommand, "groups") ? DescribeStreamGroups(call, stream)
                                  : DescribeStreamBriefly(stream, call.reply);
  return absl::OkStatus();
}

// The arguments of XPENDING after the group.
struct PendingEntryQuery {
  int64_t idle_ms_min = 0;
  StreamInterval interval;
  int64_t count = 0;
  ConsumerGroup::Owner owner;
};

absl::StatusOr<PendingEntryQuery> ParsePendingEntryQuery(Arguments words) {
  PendingEntryQuery query;
  if (words.size() < 3 || words.size() > 6) {
    return SyntaxError();
  }
  if (IsKeyword(words[0], "idle")) {
    ASSIGN_OR_RETURN(query.idle_ms_min, ParseInteger(words[1]));
    words = words.subspan(2);
    if (words.size() < 3) {
      return SyntaxError();
    }
  }
  ASSIGN_OR_RETURN(query.count, ParseInteger(words[2]));
  ASSIGN_OR_RETURN(query.interval, ParseStreamInterval(words[0], words[1]));
  if (words.size() > 3) {
    query.owner = words[3];
  }
  return query;
}

void ListPendingEntries(const Call& call, const PendingEntryQuery& query, ConsumerGroup& group) {
  if (query.count <= 0) {
    return call.reply.Array(0);
  }
  ReplyList list(call, query.count);
  group.VisitPending(query.owner, query.interval, [&](const PendingEntry& entry) {
    const int64_t idle_ms = group.stream().MsSince(entry.delivered_ms);
    if (idle_ms >= query.idle_ms_min) {
      ReplyWriter& item = list.Add();
      item.Array(4);
      item.Bulk(entry.id.Text());
      item.Bulk(entry.consumer);
      item.Integer(idle_ms);
      item.Integer(static_cast<int64_t>(entry.deliveries));
    }
    return list.HasRoom();
  });
  list.WriteTo(call.reply);
}

void SumUpPendingEntries(const Call& call, ConsumerGroup& group) {
  const uint64_t total = group.CountPending();
  call.reply.Array(4);
  call.reply.Integer(static_cast<int64_t>(total));
  if (total == 0) {
    call.reply.Null();
    call.reply.Null();
    return call.reply.NullArray();
  }
  const StreamInterval interval = group.PendingInterval();
  call.reply.Bulk(interval.first.Text());
  call.reply.Bulk(interval.last.Text());
  ReplyList owners(call);
  group.VisitConsumers([&](std::string_view name, int64_t) {
    if (const uint64_t count = group.CountPending(name); count > 0) {
      ReplyWriter& item = owners.Add();
      item.Array(2);
      item.Bulk(name);
      item.Bulk(std::to_string(count));
    }
    return owners.HasRoom();
  });
  owners.WriteTo(call.reply);
}

absl::Status DescribePendingEntries(const Call& call) {
  std::optional<PendingEntryQuery> query;
  if (call.arguments.size() > 3) {
    ASSIGN_OR_RETURN(query, ParsePendingEntryQuery(call.arguments.subspan(3)));
  }
  ASSIGN_OR_RETURN(Stream stream, Stream::Open(call, 1, Lookup::kRead));
  ConsumerGroup group(&stream, call.arguments[2]);
  if (!group.exists()) {
    return NoStreamOrGroupError(call.arguments[1], call.arguments[2]);
  }
  query ? ListPendingEntries(call, *query, group) : SumUpPendingEntries(call, group);
  return absl::OkStatus();
}

}  // namespace

std::vector<CommandSpec> StreamInfoCommands() {
  return {
      {"xinfo", -2, Replying<DescribeStream>, kReads, {2, 2, 1}},
      {"xpending", -3, Replying<DescribePendingEntries>, kReads, kOneKey},
  };
}

}  // namespace quorate::redis
