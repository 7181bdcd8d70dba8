// The commands on a stream's entries.
#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "common/status_macros.h"
#include "server/redis/collections/counts.h"
#include "server/redis/collections/range_removal.h"
#include "server/redis/handlers.h"
#include "server/redis/stored_key.h"
#include "server/redis/streams/stream_read.h"
#include "server/redis/streams/stream_replies.h"
#include "server/redis/streams/stream_trim.h"

namespace quorate::redis {
namespace {

// The arguments of XADD.
struct StreamAddition {
  StreamTrim trim;
  bool may_create = true;
  StreamId id;
  bool has_ms = false;
  bool has_sequence = false;
  Arguments fields;
};

absl::StatusOr<StreamAddition> ParseStreamAddition(Arguments words) {
  StreamAddition add;
  ASSIGN_OR_RETURN(words, add.trim.Parse(words));
  while (!words.empty() && IsKeyword(words[0], "nomkstream")) {
    add.may_create = false;
    ASSIGN_OR_RETURN(words, add.trim.Parse(words.subspan(1)));
  }
  if (!words.empty() && words[0] != "*") {
    const std::string_view text = words[0];
    const size_t dash = std::min(text.find('-'), text.size());
    add.has_ms = true;
    add.has_sequence = text.substr(dash) != "-*";
    ASSIGN_OR_RETURN(add.id, ParseStreamId(add.has_sequence ? text : text.substr(0, dash)));
  }
  RETURN_IF_ERROR(add.trim.Check(/*is_required=*/false));
  if (words.size() < 3 || words.size() % 2 == 0) {
    return ArityError("xadd");
  }
  if (add.has_sequence && add.id == StreamId()) {
    return CommandError("ERR The ID specified in XADD must be greater than 0-0");
  }
  add.fields = words.subspan(1);
  return add;
}

absl::StatusOr<StreamId> NewStreamId(const Stream& stream, const StreamAddition& add) {
  const StreamId last = stream.last_id;
  if (last == kStreamIdMax) {
    return CommandError(
        "ERR The stream has exhausted the last possible ID, unable to add more items");
  }
  StreamId id = add.id;
  if (!add.has_ms) {
    id = std::max(StreamId{static_cast<uint64_t>(stream.NowMs())}, last.Next());
  } else if (!add.has_sequence && id.ms == last.ms) {
    id.sequence = last.sequence + 1;
  }
  if (id <= last) {
    return CommandError(
        "ERR The ID specified in XADD is equal or smaller than the target stream top item");
  }
  return id;
}

absl::Status AddToStream(const Call& call) {
  ASSIGN_OR_RETURN(const StreamAddition add, ParseStreamAddition(call.arguments.subspan(2)));
  ASSIGN_OR_RETURN(Stream stream, Stream::Open(call, 1, Lookup::kPeek));
  if (!stream.exists() && !add.may_create) {
    call.reply.Null();
    return absl::OkStatus();
  }
  ASSIGN_OR_RETURN(const StreamId id, NewStreamId(stream, add));
  RETURN_IF_ERROR(stream.Append(id, add.fields));
  stream.entries().Erase(add.trim.Excess(stream));
  stream.Save();
  call.reply.Bulk(id.Text());
  return absl::OkStatus();
}

absl::Status TrimStream(const Call& call) {
  StreamTrim trim;
  ASSIGN_OR_RETURN(const Arguments rest, trim.Parse(call.arguments.subspan(2)));
  RETURN_IF_ERROR(rest.empty() ? trim.Check(/*is_required=*/true) : SyntaxError());
  ASSIGN_OR_RETURN(Stream stream, Stream::Open(call, 1, Lookup::kPeek));
  RangeRemoval removal(call, stream.entries().size());
  if (const Ranks excess = trim.Excess(stream, removal.removed()); excess.end > 0) {
    removal.Erase(stream.entries(), excess);
    stream.Save();
  }
  if (removal.Finish()) {
    call.reply.Integer(removal.removed());
  }
  return absl::OkStatus();
}

absl::Status DeleteFromStream(const Call& call) {
  ASSIGN_OR_RETURN(Stream stream, Stream::Open(call, 1, Lookup::kPeek));
  int64_t removed = 0;
  for (size_t i = 2; i < call.arguments.size() && stream.exists(); ++i) {
    ASSIGN_OR_RETURN(const StreamId id, ParseStreamId(call.arguments[i]));
    if (stream.entries().Remove(id.Packed())) {
      stream.deleted_id_max = std::max(stream.deleted_id_max, id);
      ++removed;
    }
  }
  if (removed > 0) {
    stream.Save();
  }
  call.reply.Integer(removed);
  return absl::OkStatus();
}

absl::Status RangeOfStream(const Call& call, bool backward) {
  const Arguments words = call.arguments;
  ASSIGN_OR_RETURN(const StreamInterval interval,
                   ParseStreamInterval(words[backward ? 3 : 2], words[backward ? 2 : 3]));
  int64_t count = INT64_MAX;
  for (size_t i = 4; i < words.size(); i += 2) {
    if (!IsKeyword(words[i], "count") || i + 1 == words.size()) {
      return SyntaxError();
    }
    ASSIGN_OR_RETURN(count, ParseInteger(words[i + 1]));
  }
  ASSIGN_OR_RETURN(Stream stream, Stream::Open(call, 1, Lookup::kRead));
  if (count <= 0) {
    stream.exists() ? call.reply.NullArray() : call.reply.Array(0);
    return absl::OkStatus();
  }
  ReplyList entries(call, count);
  ListStreamEntries(stream, interval, entries, backward);
  entries.WriteTo(call.reply);
  return absl::OkStatus();
}

absl::Status SetStreamId(const Call& call) {
  const Arguments words = call.arguments;
  ASSIGN_OR_RETURN(const StreamId id, ParseStreamId(words[2]));
  std::optional<uint64_t> added;
  StreamId deleted;
  for (size_t i = 3; i < words.size(); i += 2) {
    if (IsKeyword(words[i], "entriesadded") && i + 1 < words.size()) {
      RETURN_IF_ERROR(ParseInteger(words[i + 1]).status());
      ASSIGN_OR_RETURN(added, ParseCount(words[i + 1], 0, "ERR entries_added must be positive"));
    } else if (IsKeyword(words[i], "maxdeletedid") && i + 1 < words.size()) {
      ASSIGN_OR_RETURN(deleted, ParseStreamId(words[i + 1]));
      if (id < deleted) {
        return CommandError(
            "ERR The ID specified in XSETID is smaller than the provided max_deleted_entry_id");
      }
    } else {
      return SyntaxError();
    }
  }
  ASSIGN_OR_RETURN(Stream stream, Stream::Open(call, 1, Lookup::kPeek));
  if (!stream.exists()) {
    return CommandError("ERR no such key");
  }
  const uint64_t length = stream.entries().size();
  if (length > 0 && id < stream.IdAt(length - 1)) {
    return CommandError(
        "ERR The ID specified in XSETID is smaller than the target stream top item");
  }
  if (added.value_or(length) < length) {
    return CommandError(
        "ERR The entries_added specified in XSETID is smaller than the target stream length");
  }
  stream.last_id = id;
  stream.added = added.value_or(stream.added);
  stream.deleted_id_max = deleted == StreamId() ? stream.deleted_id_max : deleted;
  stream.Save();
  call.reply.Ok();
  return absl::OkStatus();
}

}  // namespace

std::vector<CommandSpec> StreamCommands() {
  return {
      {"xadd", -5, Replying<AddToStream>, kStores, kOneKey},
      {"xdel", -3, Replying<DeleteFromStream>, kWrites, kOneKey},
      {"xlen", 2, Replying<CountElements, kStreamType>, kReads, kOneKey},
      {"xrange", -4, Replying<RangeOfStream, false>, kReads, kOneKey},
      {"xread",
       -4,
       Replying<ReadStreams, false>,
       kReads,
       {},
       CommandSpec::kNamesStreams | CommandSpec::kMayBlock},
      {"xrevrange", -4, Replying<RangeOfStream, true>, kReads, kOneKey},
      {"xsetid", -3, Replying<SetStreamId>, kWrites, kOneKey},
      {"xtrim", -4, Replying<TrimStream>, kWrites, kOneKey},
  };
}

}  // namespace quorate::redis
