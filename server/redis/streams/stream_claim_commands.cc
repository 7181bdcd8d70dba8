// The commands that pass pending entries to another consumer.
#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "server/redis/handlers.h"
#include "server/redis/streams/consumer_group.h"
#include "server/redis/streams/stream_replies.h"

namespace quorate::redis {
namespace {

struct StreamClaim {
  std::string_view consumer;
  int64_t idle_ms_min = 0;
  bool only_ids = false;
  // Only XCLAIM has these.
  int64_t delivered_ms = -1;  // negative: now
  int64_t deliveries = -1;    // negative: count on
  bool is_forced = false;
  StreamId last_id;
};

absl::StatusOr<int64_t> ParseStreamClaimNumber(Arguments words, size_t at, std::string_view what) {
  if (const auto number = ParseInteger(words[at]); number.ok()) {
    return *number;
  }
  return CommandError(fmt::format("ERR Invalid {} argument for {}", what, UpperCase(words[0])));
}

// Parses what the two commands have in common.
absl::StatusOr<StreamClaim> ParseStreamClaim(Arguments words) {
  StreamClaim claim;
  claim.consumer = words[3];
  RETURN_IF_ERROR(ConsumerGroup::CheckName(claim.consumer));
  ASSIGN_OR_RETURN(claim.idle_ms_min, ParseStreamClaimNumber(words, 4, "min-idle-time"));
  return claim;
}

absl::Status ParseStreamClaimOptions(Arguments words, size_t first, int64_t now_ms,
                                     StreamClaim& claim) {
  for (size_t i = first; i < words.size(); ++i) {
    const bool has_value = i + 1 < words.size();
    if (IsKeyword(words[i], "force")) {
      claim.is_forced = true;
    } else if (IsKeyword(words[i], "justid")) {
      claim.only_ids = true;
    } else if (IsKeyword(words[i], "idle") && has_value) {
      ASSIGN_OR_RETURN(const int64_t idle_ms, ParseStreamClaimNumber(words, ++i, "IDLE option"));
      claim.delivered_ms = now_ms - std::max<int64_t>(idle_ms, 0);
    } else if (IsKeyword(words[i], "time") && has_value) {
      ASSIGN_OR_RETURN(const int64_t time_ms, ParseStreamClaimNumber(words, ++i, "TIME option"));
      claim.delivered_ms = std::min(time_ms, now_ms);
    } else if (IsKeyword(words[i], "retrycount") && has_value) {
      ASSIGN_OR_RETURN(claim.deliveries, ParseStreamClaimNumber(words, ++i, "RETRYCOUNT option"));
    } else if (IsKeyword(words[i], "lastid") && has_value) {
      ASSIGN_OR_RETURN(claim.last_id, ParseStreamId(words[++i]));
    } else {
      return CommandError(fmt::format("ERR Unrecognized XCLAIM option '{}'", Excerpt(words[i])));
    }
  }
  return absl::OkStatus();
}

// Claims entries for one command, and collects its reply.
struct StreamClaimer {
  void Try(StreamId id, const std::optional<PendingEntry>& old) {
    if (!old && !claim.is_forced) {
      return;
    }
    Stream& stream = group.stream();
    const std::optional<std::string> fields = stream.Find(id);
    if (!fields) {
      if (group.RemovePending(id)) {
        deleted.Add().Bulk(id.Text());
      }
    } else if (!old || stream.MsSince(old->delivered_ms) >= claim.idle_ms_min) {
      const uint64_t counted = (old ? old->deliveries : 1) + (claim.only_ids ? 0 : 1);
      group.PutPending({id, std::string(claim.consumer),
                        claim.delivered_ms < 0 ? stream.NowMs() : claim.delivered_ms,
                        claim.deliveries < 0 ? counted : static_cast<uint64_t>(claim.deliveries)});
      claim.only_ids ? claimed.Add().Bulk(id.Text()) : WriteStreamEntry(id, *fields, claimed.Add());
    }
  }
  [[nodiscard]] uint64_t Changes() const { return claimed.size() + deleted.size(); }
  [[nodiscard]] bool HasRoom() const { return claimed.HasRoom() && deleted.HasRoom(); }
  void Save() {
    const bool advances = claim.last_id > group.last_id;
    if (advances) {
      group.last_id = claim.last_id;
      group.Store();
    }
    if (claimed.size() > 0) {
      group.TouchConsumer(claim.consumer);
    }
    if (advances || Changes() > 0) {
      group.stream().Save();
    }
  }

  ConsumerGroup& group;
  const StreamClaim& claim;
  ReplyList claimed;
  ReplyList deleted;  // the ids that were pending, but are no longer in the stream
};

absl::Status ClaimNamedStreamEntries(const Call& call) {
  constexpr size_t kIdsAt = 5;
  const Arguments words = call.arguments;
  ASSIGN_OR_RETURN(Stream stream, Stream::Open(call, 1, Lookup::kPeek));
  ConsumerGroup group(&stream, words[2]);
  if (!group.exists()) {
    return NoStreamOrGroupError(words[1], words[2]);
  }
  ASSIGN_OR_RETURN(StreamClaim claim, ParseStreamClaim(words));
  size_t options_at = kIdsAt;
  while (options_at < words.size() && ParseStreamId(words[options_at]).ok()) {
    ++options_at;
  }
  RETURN_IF_ERROR(ParseStreamClaimOptions(words, options_at, stream.NowMs(), claim));
  StreamClaimer claimer{group, claim, ReplyList(call), ReplyList(call)};
  for (size_t i = kIdsAt; i < options_at && claimer.HasRoom(); ++i) {
    ASSIGN_OR_RETURN(const StreamId id, ParseStreamId(words[i]));
    claimer.Try(id, group.FindPending(id));
  }
  claimer.Save();
  claimer.claimed.WriteTo(call.reply);
  return absl::OkStatus();
}

absl::Status ClaimIdleStreamEntries(const Call& call) {
  constexpr uint64_t kCountMax = INT64_MAX / 16;
  constexpr uint64_t kTriesPerClaim = 10;
  const Arguments words = call.arguments;
  ASSIGN_OR_RETURN(StreamClaim claim, ParseStreamClaim(words));
  ASSIGN_OR_RETURN(const StreamInterval interval, ParseStreamInterval(words[5], "+"));
  uint64_t count = 100;
  for (size_t i = 6; i < words.size(); ++i) {
    if (IsKeyword(words[i], "count") && i + 1 < words.size()) {
      count = ParseInteger(words[++i]).value_or(0);
      if (count == 0 || count > kCountMax) {
        return CommandError("ERR COUNT must be > 0");
      }
    } else if (IsKeyword(words[i], "justid")) {
      claim.only_ids = true;
    } else {
      return SyntaxError();
    }
  }
  ASSIGN_OR_RETURN(Stream stream, Stream::Open(call, 1, Lookup::kPeek));
  ConsumerGroup group(&stream, words[2]);
  if (!group.exists()) {
    return NoStreamOrGroupError(words[1], words[2]);
  }
  StreamClaimer claimer{group, claim, ReplyList(call), ReplyList(call)};
  StreamId next;
  uint64_t tries = 0;
  group.VisitPending({}, interval, [&](const PendingEntry& entry) {
    if (claimer.Changes() == count || ++tries > count * kTriesPerClaim) {
      next = entry.id;
      return false;
    }
    claimer.Try(entry.id, entry);
    return claimer.HasRoom();
  });
  claimer.Save();
  call.reply.Array(3);
  call.reply.Bulk(next.Text());
  claimer.claimed.WriteTo(call.reply);
  claimer.deleted.WriteTo(call.reply);
  return absl::OkStatus();
}

}  // namespace

std::vector<CommandSpec> StreamClaimCommands() {
  return {
      {"xautoclaim", -6, Replying<ClaimIdleStreamEntries>, kWrites, kOneKey},
      {"xclaim", -6, Replying<ClaimNamedStreamEntries>, kWrites, kOneKey},
  };
}

}  // namespace quorate::redis
