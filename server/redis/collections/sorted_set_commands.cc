// The commands for single members of a sorted set, and its pops.
#include <algorithm>
#include <cmath>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/status_macros.h"
#include "server/redis/collections/counts.h"
#include "server/redis/collections/members.h"
#include "server/redis/collections/sorted_set.h"
#include "server/redis/handlers.h"

namespace quorate::redis {
namespace {

// The arguments of ZADD and ZINCRBY.
struct ScoreUpdate {
  bool only_new = false;
  bool only_old = false;
  bool only_greater = false;
  bool only_less = false;
  bool counts_changes = false;
  bool increments = false;
  std::vector<std::pair<double, std::string_view>> members{};
};

absl::StatusOr<ScoreUpdate> ParseScoreUpdate(Arguments words, bool increments) {
  ScoreUpdate update{.increments = increments};
  const std::pair<std::string_view, bool*> flags[] = {
      {"nx", &update.only_new},  {"xx", &update.only_old},       {"gt", &update.only_greater},
      {"lt", &update.only_less}, {"ch", &update.counts_changes}, {"incr", &update.increments}};
  for (; !words.empty(); words = words.subspan(1)) {
    const auto* flag = std::ranges::find_if(
        flags, [&](const auto& each) { return IsKeyword(words[0], each.first); });
    if (flag == std::end(flags)) {
      break;
    }
    *flag->second = true;
  }
  if (words.empty() || words.size() % 2 != 0) {
    return SyntaxError();
  }
  if (update.only_new && update.only_old) {
    return CommandError("ERR XX and NX options at the same time are not compatible");
  }
  if (update.only_new + update.only_greater + update.only_less > 1) {
    return CommandError("ERR GT, LT, and/or NX options at the same time are not compatible");
  }
  if (update.increments && words.size() > 2) {
    return CommandError("ERR INCR option supports a single increment-element pair");
  }
  for (; !words.empty(); words = words.subspan(2)) {
    ASSIGN_OR_RETURN(const double score, ParseScore(words[0]));
    update.members.emplace_back(score, words[1]);
  }
  return update;
}

// Returns nothing if the options forbid the update. The score may be NaN.
std::optional<double> UpdatedScore(const ScoreUpdate& update, std::optional<double> old,
                                   double score) {
  if (!old) {
    return update.only_old ? std::nullopt : std::optional(score);
  }
  score = update.increments ? *old + score : score;
  const bool is_forbidden = update.only_new || (update.only_greater && score <= *old) ||
                            (update.only_less && score >= *old);
  return is_forbidden ? std::nullopt : std::optional(score);
}

void ReplyScoreOrNull(std::optional<double> score, ReplyWriter& reply) {
  score ? reply.Double(*score) : reply.Null();
}

absl::Status SortedSetAdd(const Call& call, bool increments) {
  ASSIGN_OR_RETURN(const auto update, ParseScoreUpdate(call.arguments.subspan(2), increments));
  ASSIGN_OR_RETURN(SortedSet set, SortedSet::Open(UserKey(call), Lookup::kPeek));
  int64_t added = 0;
  int64_t changed = 0;
  std::optional<double> score;
  for (const auto& [given, member] : update.members) {
    const std::optional<double> old = set.ScoreOf(member);
    score = UpdatedScore(update, old, given);
    if (!score || score == old) {
      continue;
    }
    if (std::isnan(*score)) {
      return CommandError("ERR resulting score is not a number (NaN)");
    }
    if (!old) {
      RETURN_IF_ERROR(set.CheckFits(member));
      ++added;
    }
    set.Put(member, *score);
    ++changed;
  }
  if (changed > 0) {
    set.Save();
  }
  update.increments ? ReplyScoreOrNull(score, call.reply)
                    : call.reply.Integer(update.counts_changes ? changed : added);
  return absl::OkStatus();
}

absl::Status SortedSetRemove(const Call& call) {
  ASSIGN_OR_RETURN(SortedSet set, SortedSet::Open(UserKey(call), Lookup::kPeek));
  int64_t removed = 0;
  for (const std::string_view member : call.arguments.subspan(2)) {
    removed += set.Remove(member) ? 1 : 0;
  }
  if (removed > 0) {
    set.Save();
  }
  call.reply.Integer(removed);
  return absl::OkStatus();
}

absl::Status SortedSetScores(const Call& call, bool as_array) {
  ASSIGN_OR_RETURN(SortedSet set, SortedSet::Open(UserKey(call), Lookup::kRead));
  const size_t begin = call.reply.size();
  if (as_array) {
    call.reply.Array(call.arguments.size() - 2);
  }
  for (const std::string_view member : call.arguments.subspan(2)) {
    ReplyScoreOrNull(set.ScoreOf(member), call.reply);
    if (!CheckReplyBytes(call.environment, call.reply.size() - begin)) {
      break;
    }
  }
  return absl::OkStatus();
}

absl::Status SortedSetRank(const Call& call, bool backward) {
  ASSIGN_OR_RETURN(SortedSet set, SortedSet::Open(UserKey(call), Lookup::kRead));
  const std::optional<uint64_t> rank = set.RankOf(call.arguments[2]);
  rank ? call.reply.Integer(static_cast<int64_t>(backward ? set.size() - 1 - *rank : *rank))
       : call.reply.Null();
  return absl::OkStatus();
}

void PopScored(const Call& call, SortedSet& set, const MultiPop& pop, ScoredReply::Shape shape) {
  const uint64_t size = set.size();
  const uint64_t count = std::min(pop.count, size);
  const Ranks ranks = pop.from_back ? Ranks{size - count, size} : Ranks{0, count};
  set.Visit(ranks, ScoredReply(call, shape, count), pop.from_back);
  set.EraseAndSave(ranks);
}

absl::Status SortedSetPop(const Call& call, bool highest) {
  if (call.arguments.size() > 3) {
    return SyntaxError();
  }
  const bool has_count = call.arguments.size() == 3;
  ASSIGN_OR_RETURN(const uint64_t count, ParseCount(has_count ? call.arguments[2] : "1"));
  ASSIGN_OR_RETURN(SortedSet set, SortedSet::Open(UserKey(call), Lookup::kPeek));
  PopScored(call, set, {.keys = {}, .from_back = highest, .count = count},
            has_count && call.reply.resp3() ? ScoredReply::kPairs : ScoredReply::kFlat);
  return absl::OkStatus();
}

absl::Status SortedSetMultiPop(const Call& call) {
  ASSIGN_OR_RETURN(const MultiPop pop, ParseMultiPop(call.arguments.subspan(1), "min", "max"));
  for (const std::string_view name : pop.keys) {
    const UserKey key(call.environment, call.database, name);
    ASSIGN_OR_RETURN(SortedSet set, SortedSet::Open(key, Lookup::kPeek));
    if (set.size() > 0) {
      call.reply.Array(2);
      call.reply.Bulk(name);
      PopScored(call, set, pop, ScoredReply::kPairs);
      return absl::OkStatus();
    }
  }
  call.reply.NullArray();
  return absl::OkStatus();
}

void ReplyPackedScore(std::string_view packed, ReplyWriter& reply) {
  reply.Double(UnpackScore(packed));
}

std::string SortedSetOrder(std::string_view member, std::string_view packed) {
  return std::string(packed).append(member);
}

constexpr MemberFormat kSortedSetFormat{.type = kSortedSetType,
                                        .reply_value = ReplyPackedScore,
                                        .with_values = "withscores",
                                        .order = SortedSetOrder};

}  // namespace

std::vector<CommandSpec> SortedSetCommands() {
  return {
      {"zadd", -4, Replying<SortedSetAdd, false>, kStores, kOneKey},
      {"zcard", 2, Replying<CountElements, kSortedSetType>, kReads, kOneKey},
      {"zincrby", 4, Replying<SortedSetAdd, true>, kStores, kOneKey},
      {"zmpop", -4, Replying<SortedSetMultiPop>, kWrites, {.count_at = 1}},
      {"zmscore", -3, Replying<SortedSetScores, true>, kReads, kOneKey},
      {"zpopmax", -2, Replying<SortedSetPop, true>, kWrites, kOneKey},
      {"zpopmin", -2, Replying<SortedSetPop, false>, kWrites, kOneKey},
      {"zrandmember", -2, Replying<RandomMembers, &kSortedSetFormat>, kReads, kOneKey},
      {"zrank", 3, Replying<SortedSetRank, false>, kReads, kOneKey},
      {"zrem", -3, Replying<SortedSetRemove>, kWrites, kOneKey},
      {"zrevrank", 3, Replying<SortedSetRank, true>, kReads, kOneKey},
      {"zscan", -3, Replying<ScanMembers, &kSortedSetFormat>, kReads, kOneKey, CommandSpec::kScans},
      {"zscore", 3, Replying<SortedSetScores, false>, kReads, kOneKey},
  };
}

}  // namespace quorate::redis
