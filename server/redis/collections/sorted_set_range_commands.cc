// The commands for a range of a sorted set. Each first turns its range into ranks.
#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <string>
#include <utility>
#include <vector>

#include "common/status_macros.h"
#include "server/redis/collections/range_removal.h"
#include "server/redis/collections/sorted_set.h"
#include "server/redis/handlers.h"

namespace quorate::redis {
namespace {

// With kOptions, the command's options choose one of the others, and the direction.
enum class SortedBy : uint8_t { kOptions, kRank, kScore, kName };

// One end of a range. SortedBy says which of the first three fields counts.
struct SortedBound {
  int64_t rank = 0;
  double score = 0;
  std::string_view name{};
  char mark = 0;  // '(' excludes the bound; '-' and '+' lie before and after all names
};

struct SortedRange {
  SortedBy by = SortedBy::kOptions;
  bool backward = false;
  bool stores = false;
  bool with_scores = false;
  int64_t offset = 0;
  int64_t limit = -1;
  SortedBound low{};
  SortedBound high{};
};

absl::StatusOr<SortedBound> ParseSortedBound(std::string_view text, SortedBy by) {
  // Like Redis, this ignores what follows a zero byte, except in a name. It also accepts more
  // scores than ZADD does, such as "" and "1e999".
  const std::string terminated(text.substr(0, text.find('\0')));
  SortedBound bound{.mark = terminated[0]};
  if (by == SortedBy::kRank) {
    ASSIGN_OR_RETURN(bound.rank, ParseInteger(text));
  } else if (by == SortedBy::kScore) {
    char* end = nullptr;
    bound.score = std::strtod(terminated.c_str() + (bound.mark == '(' ? 1 : 0), &end);
    if (*end != '\0' || std::isnan(bound.score)) {
      return CommandError("ERR min or max is not a float");
    }
  } else if (bound.mark == '(' || bound.mark == '[') {
    bound.name = text.substr(1);
  } else if (terminated != "-" && terminated != "+") {
    return CommandError("ERR min or max not valid string range item");
  }
  return bound;
}

// `words` follow the key. `range` holds what the command's name implies.
absl::StatusOr<SortedRange> ParseSortedRange(Arguments words, SortedRange range) {
  using enum SortedBy;
  const bool may_reverse = range.by == kOptions;
  for (size_t i = 2; i < words.size(); ++i) {
    if (IsKeyword(words[i], "withscores") && !range.stores) {
      range.with_scores = true;
    } else if (IsKeyword(words[i], "limit") && i + 2 < words.size()) {
      ASSIGN_OR_RETURN(range.offset, ParseInteger(words[++i]));
      ASSIGN_OR_RETURN(range.limit, ParseInteger(words[++i]));
    } else if (IsKeyword(words[i], "rev") && may_reverse && !range.backward) {
      range.backward = true;
    } else if (IsKeyword(words[i], "byscore") && range.by == kOptions) {
      range.by = kScore;
    } else if (IsKeyword(words[i], "bylex") && range.by == kOptions) {
      range.by = kName;
    } else {
      return SyntaxError();
    }
  }
  range.by = range.by == kOptions ? kRank : range.by;
  if (range.by == kRank && range.limit != -1) {
    return CommandError(
        "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
  }
  if (range.by == kName && range.with_scores) {
    return CommandError("ERR syntax error, WITHSCORES not supported in combination with BYLEX");
  }
  ASSIGN_OR_RETURN(range.low, ParseSortedBound(words[0], range.by));
  ASSIGN_OR_RETURN(range.high, ParseSortedBound(words[1], range.by));
  if (range.backward && range.by != kRank) {
    std::swap(range.low, range.high);
  }
  return range;
}

uint64_t CountBelowBound(SortedSet& set, SortedBy by, const SortedBound& bound, bool or_equal) {
  return by == SortedBy::kScore ? set.CountBelowScore(bound.score, or_equal)
         : bound.mark == '-'    ? 0
         : bound.mark == '+'    ? set.size()
                                : set.CountBelowName(bound.name, or_equal);
}

Ranks RanksOfSortedRange(SortedSet& set, const SortedRange& range) {
  Ranks all{0, set.size()};
  Ranks part;  // of `all`, in the range's direction
  if (range.by == SortedBy::kRank) {
    part = RanksBetween(range.low.rank, range.high.rank, all.end);
  } else {
    all.begin = CountBelowBound(set, range.by, range.low, range.low.mark == '(');
    all.end = CountBelowBound(set, range.by, range.high, range.high.mark != '(');
    const uint64_t count = all.end - std::min(all.begin, all.end);
    // A negative offset skips everything, and a negative limit is none.
    part.begin = std::min(static_cast<uint64_t>(range.offset), count);
    part.end = part.begin + std::min(static_cast<uint64_t>(range.limit), count - part.begin);
  }
  return range.backward ? Ranks{all.end - part.end, all.end - part.begin}
                        : Ranks{all.begin + part.begin, all.begin + part.end};
}

absl::Status ReadSortedRange(const Call& call, SortedBy by, bool backward) {
  ASSIGN_OR_RETURN(const auto range, ParseSortedRange(call.arguments.subspan(2), {by, backward}));
  ASSIGN_OR_RETURN(SortedSet set, SortedSet::Open(UserKey(call), Lookup::kRead));
  const Ranks ranks = RanksOfSortedRange(set, range);
  const auto shape = ScoredReply::ShapeFor(call, range.with_scores);
  set.Visit(ranks, ScoredReply(call, shape, ranks.end - ranks.begin), range.backward);
  return absl::OkStatus();
}

absl::Status StoreSortedRange(const Call& call) {
  ASSIGN_OR_RETURN(const auto range, ParseSortedRange(call.arguments.subspan(3), {.stores = true}));
  ASSIGN_OR_RETURN(SortedSet source, SortedSet::Open(UserKey(call, 2), Lookup::kRead));
  SortedSet target(UserKey(call, 1));
  source.Visit(RanksOfSortedRange(source, range),
               [&](std::string_view member, double score) { target.Put(member, score); });
  return target.SaveAndReplySize(call.reply);
}

absl::Status CountSortedRange(const Call& call, SortedBy by) {
  ASSIGN_OR_RETURN(const auto range, ParseSortedRange(call.arguments.subspan(2), {by}));
  ASSIGN_OR_RETURN(SortedSet set, SortedSet::Open(UserKey(call), Lookup::kRead));
  const Ranks ranks = RanksOfSortedRange(set, range);
  call.reply.Integer(static_cast<int64_t>(ranks.end - ranks.begin));
  return absl::OkStatus();
}

absl::Status RemoveSortedRange(const Call& call, SortedBy by) {
  ASSIGN_OR_RETURN(auto range, ParseSortedRange(call.arguments.subspan(2), {by}));
  ASSIGN_OR_RETURN(SortedSet set, SortedSet::Open(UserKey(call), Lookup::kPeek));
  RangeRemoval removal(call, set.size());
  // A rank that counts across the range has moved by what earlier runs have removed.
  range.low.rank += range.low.rank < 0 ? removal.removed() : 0;
  range.high.rank -= range.high.rank < 0 ? 0 : removal.removed();
  set.EraseAndSave(removal.Take(RanksOfSortedRange(set, range),
                                [&set](Ranks part) { return set.CostOfErasing(part); }));
  if (removal.Finish()) {
    call.reply.Integer(removal.removed());
  }
  return absl::OkStatus();
}

}  // namespace

std::vector<CommandSpec> SortedSetRangeCommands() {
  using enum SortedBy;
  return {
      {"zcount", 4, Replying<CountSortedRange, kScore>, kReads, kOneKey},
      {"zlexcount", 4, Replying<CountSortedRange, kName>, kReads, kOneKey},
      {"zrange", -4, Replying<ReadSortedRange, kOptions, false>, kReads, kOneKey},
      {"zrangebylex", -4, Replying<ReadSortedRange, kName, false>, kReads, kOneKey},
      {"zrangebyscore", -4, Replying<ReadSortedRange, kScore, false>, kReads, kOneKey},
      {"zrangestore", -5, Replying<StoreSortedRange>, kStores, kTwoKeys},
      {"zremrangebylex", 4, Replying<RemoveSortedRange, kName>, kWrites, kOneKey},
      {"zremrangebyrank", 4, Replying<RemoveSortedRange, kRank>, kWrites, kOneKey},
      {"zremrangebyscore", 4, Replying<RemoveSortedRange, kScore>, kWrites, kOneKey},
      {"zrevrange", -4, Replying<ReadSortedRange, kRank, true>, kReads, kOneKey},
      {"zrevrangebylex", -4, Replying<ReadSortedRange, kName, true>, kReads, kOneKey},
      {"zrevrangebyscore", -4, Replying<ReadSortedRange, kScore, true>, kReads, kOneKey},
  };
}

}  // namespace quorate::redis
