// The commands that manage consumer groups, read as one, and acknowledge entries.
#include <optional>
#include <string>
#include <vector>

#include "common/status_macros.h"
#include "server/redis/handlers.h"
#include "server/redis/streams/consumer_group.h"
#include "server/redis/streams/stream_read.h"
#include "server/redis/streams/stream_replies.h"

namespace quorate::redis {
namespace {

// The options of XGROUP CREATE and SETID.
struct StreamGroupOptions {
  bool makes_stream = false;
  std::optional<uint64_t> entries_read;
};

absl::StatusOr<StreamGroupOptions> ParseStreamGroupOptions(Arguments words) {
  StreamGroupOptions options;
  for (size_t i = 5; i < words.size(); ++i) {
    if (IsKeyword(words[i], "mkstream") && IsKeyword(words[1], "create")) {
      options.makes_stream = true;
    } else if (IsKeyword(words[i], "entriesread") && i + 1 < words.size()) {
      ASSIGN_OR_RETURN(const int64_t read, ParseInteger(words[++i]));
      if (read < -1) {
        return CommandError("ERR value for ENTRIESREAD must be positive or -1");
      }
      options.entries_read = read < 0 ? std::nullopt : std::optional<uint64_t>(read);
    } else {
      return StreamSubcommandError(words);
    }
  }
  return options;
}

// A mere error would let the rest of a MULTI apply.
void UndoUnlessMayStore(const Environment& environment) {
  if (const absl::Status allowed = CheckMayStore(environment); !allowed.ok()) {
    environment.records->ExceedLimit(std::string(allowed.message()));
  }
}

// XGROUP CREATE and SETID.
absl::Status PlaceStreamGroup(const Call& call, const StreamGroupOptions& options,
                              ConsumerGroup& group) {
  const Arguments words = call.arguments;
  const bool creates = IsKeyword(words[1], "create");
  if (words.size() > (creates ? 8 : 7)) {
    return StreamSubcommandError(words);
  }
  group.last_id = group.stream().last_id;
  if (words[4] != "$") {
    ASSIGN_OR_RETURN(group.last_id, creates ? ParseStreamId(words[4]) : ParseStreamBound(words[4]));
  }
  if (creates && group.exists()) {
    return CommandError("BUSYGROUP Consumer Group name already exists");
  }
  RETURN_IF_ERROR(UserKey(call, 2).CheckFits(0));
  RETURN_IF_ERROR(ConsumerGroup::CheckName(group.name()));
  if (creates) {
    UndoUnlessMayStore(call.environment);
  }
  group.entries_read = options.entries_read;
  group.Store();
  group.stream().Save();
  call.reply.Ok();
  return absl::OkStatus();
}

void WriteStreamGroupHelp(ReplyWriter& reply) {
  reply.Array(6);
  reply.Simple("XGROUP <subcommand> <key> <group> [<argument> ...]. Subcommands are:");
  reply.Simple("CREATE <id|$> [MKSTREAM] [ENTRIESREAD <n>]: add a group that reads after the id.");
  reply.Simple("SETID <id|$> [ENTRIESREAD <n>]: let the group go on after the id.");
  reply.Simple("DESTROY: remove the group.");
  reply.Simple("CREATECONSUMER <consumer>: add a consumer.");
  reply.Simple("DELCONSUMER <consumer>: remove a consumer and its pending entries.");
}

absl::Status ManageStreamGroup(const Call& call) {
  const Arguments words = call.arguments;
  const auto is = [words](std::string_view subcommand) { return IsKeyword(words[1], subcommand); };
  if (is("help")) {
    WriteStreamGroupHelp(call.reply);
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const StreamGroupOptions options, ParseStreamGroupOptions(words));
  ASSIGN_OR_RETURN(Stream stream, Stream::Open(call, 2, Lookup::kPeek));
  if (!stream.exists() && !options.makes_stream) {
    return CommandError(
        "ERR The XGROUP subcommand requires the key to exist. Note that for CREATE you may want to "
        "use the MKSTREAM option to create an empty stream automatically.");
  }
  ConsumerGroup group(&stream, words[3]);
  if (!group.exists() && !is("create") && !is("destroy")) {
    return NoConsumerGroupError(words);
  }
  if (is("create") || is("setid")) {
    return PlaceStreamGroup(call, options, group);
  }
  bool has_changed = false;
  std::optional<uint64_t> pending;
  if (is("createconsumer")) {
    RETURN_IF_ERROR(ConsumerGroup::CheckName(words[4]));
    has_changed = group.TouchConsumer(words[4]);
    if (has_changed) {
      UndoUnlessMayStore(call.environment);
    }
  } else if (is("delconsumer")) {
    pending = group.CountPending(words[4]);
    has_changed = group.RemoveConsumer(words[4]);
  } else if (group.exists()) {
    group.Destroy();
    has_changed = true;
  }
  if (has_changed) {
    stream.Save();
  }
  call.reply.Integer(static_cast<int64_t>(pending.value_or(has_changed ? 1 : 0)));
  return absl::OkStatus();
}

absl::Status AcknowledgeStreamEntries(const Call& call) {
  ASSIGN_OR_RETURN(Stream stream, Stream::Open(call, 1, Lookup::kPeek));
  ConsumerGroup group(&stream, call.arguments[2]);
  int64_t removed = 0;
  for (size_t i = 3; i < call.arguments.size() && group.exists(); ++i) {
    ASSIGN_OR_RETURN(const StreamId id, ParseStreamId(call.arguments[i]));
    removed += group.RemovePending(id) ? 1 : 0;
  }
  if (removed > 0) {
    stream.Save();
  }
  call.reply.Integer(removed);
  return absl::OkStatus();
}

}  // namespace

std::vector<CommandSpec> StreamGroupCommands() {
  return {
      {"xack", -4, Replying<AcknowledgeStreamEntries>, kWrites, kOneKey},
      {"xgroup", -2, Replying<ManageStreamGroup>, kStores, {2, 2, 1}, CommandSpec::kAlsoWhenFull},
      {"xreadgroup",
       -7,
       Replying<ReadStreams, true>,
       kWrites,
       {},
       CommandSpec::kNamesStreams | CommandSpec::kMayBlock},
  };
}

}  // namespace quorate::redis
