// A list is a tree whose keys are empty, so only the ranks order its elements.
#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "common/status_macros.h"
#include "server/redis/collections/collection.h"
#include "server/redis/collections/counts.h"
#include "server/redis/collections/held_memory.h"
#include "server/redis/collections/range_removal.h"
#include "server/redis/handlers.h"
#include "server/redis/reply_list.h"
#include "server/redis/stored_key.h"

namespace quorate::redis {
namespace {

enum class ListEnd : uint8_t { kLeft, kRight };

absl::StatusOr<ListEnd> ParseListEnd(std::string_view word, std::string_view left = "left",
                                     std::string_view right = "right") {
  if (!IsKeyword(word, left) && !IsKeyword(word, right)) {
    return SyntaxError();
  }
  return IsKeyword(word, left) ? ListEnd::kLeft : ListEnd::kRight;
}

absl::StatusOr<Collection> OpenList(const Call& call, Lookup lookup, size_t argument = 1) {
  return Collection::Open(UserKey(call, argument), kListType, lookup);
}

// An index before the first element wraps around to a rank beyond the last.
absl::StatusOr<uint64_t> ParseListIndex(std::string_view word, const Tree& list) {
  ASSIGN_OR_RETURN(const int64_t index, ParseInteger(word));
  return static_cast<uint64_t>(index) + (index < 0 ? list.size() : 0);
}

Ranks RanksAtListEnd(const Tree& list, ListEnd end, uint64_t count) {
  const uint64_t size = list.size();
  count = std::min(count, size);
  return end == ListEnd::kLeft ? Ranks{0, count} : Ranks{size - count, size};
}

void ReplyListElements(const Call& call, Tree& list, Ranks ranks, ListEnd from) {
  const size_t begin = call.reply.size();
  const auto write = [&](std::string_view, std::string_view element) {
    call.reply.Bulk(element);
    return CheckReplyBytes(call.environment, call.reply.size() - begin);
  };
  list.Visit(ranks, write, from == ListEnd::kRight);
}

absl::Status ListPush(const Call& call, ListEnd end, bool creates) {
  ASSIGN_OR_RETURN(Collection list, OpenList(call, Lookup::kPeek));
  if (creates || list.exists()) {
    for (const std::string_view element : call.arguments.subspan(2)) {
      RETURN_IF_ERROR(list.CheckFits(element.size()));
      list.elements().InsertAt(end == ListEnd::kLeft ? 0 : UINT64_MAX, element);
    }
    list.Save();
  }
  call.reply.Integer(static_cast<int64_t>(list.elements().size()));
  return absl::OkStatus();
}

// The reply is an array if there is a count.
void PopFromList(const Call& call, Collection& list, ListEnd end, std::optional<uint64_t> count) {
  const Ranks ranks = RanksAtListEnd(list.elements(), end, count.value_or(1));
  if (count) {
    call.reply.Array(ranks.end - ranks.begin);
  }
  if (ranks.begin < ranks.end) {
    ReplyListElements(call, list.elements(), ranks, end);
    list.elements().Erase(ranks);
    list.Save();
  }
}

absl::Status ListPop(const Call& call, ListEnd end) {
  if (call.arguments.size() > 3) {
    return ArityError(LowerCase(call.arguments[0]));
  }
  std::optional<uint64_t> count;
  if (call.arguments.size() == 3) {
    ASSIGN_OR_RETURN(count, ParseCount(call.arguments[2]));
  }
  ASSIGN_OR_RETURN(Collection list, OpenList(call, Lookup::kPeek));
  if (list.elements().empty()) {
    count ? call.reply.NullArray() : call.reply.Null();
  } else {
    PopFromList(call, list, end, count);
  }
  return absl::OkStatus();
}

absl::Status ListMultiPop(const Call& call) {
  ASSIGN_OR_RETURN(const MultiPop pop, ParseMultiPop(call.arguments.subspan(1), "left", "right"));
  for (size_t i = 0; i < pop.keys.size(); ++i) {
    ASSIGN_OR_RETURN(Collection list, OpenList(call, Lookup::kPeek, 2 + i));
    if (list.exists()) {
      call.reply.Array(2);
      call.reply.Bulk(pop.keys[i]);
      PopFromList(call, list, pop.from_back ? ListEnd::kRight : ListEnd::kLeft, pop.count);
      return absl::OkStatus();
    }
  }
  call.reply.NullArray();
  return absl::OkStatus();
}

absl::Status MoveListElement(const Call& call, ListEnd from, ListEnd to) {
  ASSIGN_OR_RETURN(Collection source, OpenList(call, Lookup::kPeek));
  const Ranks ranks = RanksAtListEnd(source.elements(), from, 1);
  const std::optional<Tree::Element> element = source.elements().At(ranks.begin);
  if (!element) {
    call.reply.Null();
    return absl::OkStatus();
  }
  source.elements().Erase(ranks);
  const uint64_t rank = to == ListEnd::kLeft ? 0 : UINT64_MAX;
  if (call.arguments[1] == call.arguments[2]) {
    source.elements().InsertAt(rank, element->value);
  } else {
    ASSIGN_OR_RETURN(Collection target, OpenList(call, Lookup::kPeek, 2));
    RETURN_IF_ERROR(target.CheckFits(0));
    target.elements().InsertAt(rank, element->value);
    target.Save();
  }
  source.Save();
  call.reply.Bulk(element->value);
  return absl::OkStatus();
}

absl::Status ListMove(const Call& call) {
  ASSIGN_OR_RETURN(const ListEnd from, ParseListEnd(call.arguments[3]));
  ASSIGN_OR_RETURN(const ListEnd to, ParseListEnd(call.arguments[4]));
  return MoveListElement(call, from, to);
}

absl::Status ListIndex(const Call& call) {
  ASSIGN_OR_RETURN(Collection list, OpenList(call, Lookup::kRead));
  std::optional<Tree::Element> element;
  if (list.exists()) {
    ASSIGN_OR_RETURN(const uint64_t rank, ParseListIndex(call.arguments[2], list.elements()));
    element = list.elements().At(rank);
  }
  element ? call.reply.Bulk(element->value) : call.reply.Null();
  return absl::OkStatus();
}

absl::Status ListSet(const Call& call) {
  ASSIGN_OR_RETURN(Collection list, OpenList(call, Lookup::kPeek));
  if (!list.exists()) {
    return CommandError("ERR no such key");
  }
  ASSIGN_OR_RETURN(const uint64_t rank, ParseListIndex(call.arguments[2], list.elements()));
  if (rank >= list.elements().size()) {
    return CommandError("ERR index out of range");
  }
  RETURN_IF_ERROR(list.CheckFits(call.arguments[3].size()));
  list.elements().SetAt(rank, call.arguments[3]);
  list.Save();
  call.reply.Ok();
  return absl::OkStatus();
}

absl::Status ListRange(const Call& call) {
  ASSIGN_OR_RETURN(const int64_t first, ParseInteger(call.arguments[2]));
  ASSIGN_OR_RETURN(const int64_t last, ParseInteger(call.arguments[3]));
  ASSIGN_OR_RETURN(Collection list, OpenList(call, Lookup::kRead));
  const Ranks ranks = RanksBetween(first, last, list.elements().size());
  call.reply.Array(ranks.end - ranks.begin);
  ReplyListElements(call, list.elements(), ranks, ListEnd::kLeft);
  return absl::OkStatus();
}

absl::Status ListTrim(const Call& call) {
  ASSIGN_OR_RETURN(const int64_t first, ParseInteger(call.arguments[2]));
  ASSIGN_OR_RETURN(const int64_t last, ParseInteger(call.arguments[3]));
  ASSIGN_OR_RETURN(Collection list, OpenList(call, Lookup::kPeek));
  const uint64_t size = list.elements().size();
  RangeRemoval removal(call, size);
  const auto moved = [&removal](int64_t index) {
    return index < 0 ? index + removal.from_back() : index - removal.from_front();
  };
  if (const Ranks kept = RanksBetween(moved(first), moved(last), size); kept.begin < kept.end) {
    removal.Erase(list.elements(), {kept.end, size});
    removal.Erase(list.elements(), {0, kept.begin});
    list.Save();
  } else if (list.exists()) {
    list.Delete();
  }
  if (removal.Finish()) {
    call.reply.Ok();
  }
  return absl::OkStatus();
}

// Which of the elements with one value LPOS, LINSERT or LREM wants.
struct ListSearch {
  // Begins at the right if `number` is negative, and returns its magnitude.
  uint64_t TakeDirection(int64_t number) {
    from = number < 0 ? ListEnd::kRight : ListEnd::kLeft;
    return number < 0 ? -static_cast<uint64_t>(number) : static_cast<uint64_t>(number);
  }

  std::string_view element;
  ListEnd from = ListEnd::kLeft;
  uint64_t skipped = 0;
  uint64_t matches_max = 1;   // 0: all
  uint64_t compared_max = 0;  // 0: all
};

// Passes on the rank of each match, and returns their number.
uint64_t SearchList(Tree& list, ListSearch search, absl::FunctionRef<void(uint64_t)> take) {
  const bool backward = search.from == ListEnd::kRight;
  Ranks rest = RanksAtListEnd(list, search.from,
                              search.compared_max == 0 ? UINT64_MAX : search.compared_max);
  uint64_t seen = 0;
  uint64_t taken = 0;
  const auto compare = [&](std::string_view, std::string_view element) {
    const uint64_t rank = backward ? --rest.end : rest.begin++;
    if (element != search.element || seen++ < search.skipped) {
      return true;
    }
    take(rank);
    return ++taken != search.matches_max;
  };
  list.Visit(rest, compare, backward);
  return taken;
}

absl::Status ListPosition(const Call& call) {
  ListSearch search{.element = call.arguments[2]};
  int64_t first_match = 1;
  bool has_count = false;
  for (Arguments rest = call.arguments.subspan(3); !rest.empty(); rest = rest.subspan(2)) {
    const std::string_view option = rest.size() < 2 ? "" : rest[0];
    if (IsKeyword(option, "rank")) {
      ASSIGN_OR_RETURN(first_match, ParseInteger(rest[1]));
      if (first_match == 0) {
        return CommandError(
            "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or "
            "use negative to start from the end of the list");
      }
    } else if (IsKeyword(option, "count")) {
      ASSIGN_OR_RETURN(search.matches_max, ParseCount(rest[1], 0, "ERR COUNT can't be negative"));
      has_count = true;
    } else if (IsKeyword(option, "maxlen")) {
      ASSIGN_OR_RETURN(search.compared_max, ParseCount(rest[1], 0, "ERR MAXLEN can't be negative"));
    } else {
      return SyntaxError();
    }
  }
  search.skipped = search.TakeDirection(first_match) - 1;
  if (first_match == INT64_MIN) {  // it overflows in Redis 7.0, with this result
    search.skipped = 0;
    search.matches_max = has_count ? 0 : 1;
  }
  ASSIGN_OR_RETURN(Collection list, OpenList(call, Lookup::kRead));
  ReplyList ranks(call);
  const uint64_t found = SearchList(list.elements(), search, [&](uint64_t rank) {
    if (ranks.HasRoom()) {
      (has_count ? ranks.Add() : call.reply).Integer(static_cast<int64_t>(rank));
    }
  });
  if (has_count) {
    ranks.WriteTo(call.reply);
  } else if (found == 0) {
    call.reply.Null();
  }
  return absl::OkStatus();
}

absl::Status ListInsert(const Call& call) {
  ASSIGN_OR_RETURN(const ListEnd side, ParseListEnd(call.arguments[2], "before", "after"));
  ASSIGN_OR_RETURN(Collection list, OpenList(call, Lookup::kPeek));
  std::optional<uint64_t> pivot;
  SearchList(list.elements(), {.element = call.arguments[3]}, [&](uint64_t rank) { pivot = rank; });
  if (pivot) {
    RETURN_IF_ERROR(list.CheckFits(call.arguments[4].size()));
    list.elements().InsertAt(*pivot + (side == ListEnd::kLeft ? 0 : 1), call.arguments[4]);
    list.Save();
  }
  call.reply.Integer(list.exists() && !pivot ? -1 : static_cast<int64_t>(list.elements().size()));
  return absl::OkStatus();
}

absl::Status ListRemove(const Call& call) {
  ASSIGN_OR_RETURN(const int64_t count, ParseInteger(call.arguments[2]));
  ASSIGN_OR_RETURN(Collection list, OpenList(call, Lookup::kPeek));
  ListSearch search{.element = call.arguments[3]};
  search.matches_max = search.TakeDirection(count);
  HeldMemory memory(call.environment);
  std::vector<Ranks> runs;  // of adjacent matches
  const uint64_t found = SearchList(list.elements(), search, [&](uint64_t rank) {
    if (!runs.empty() && (runs.back().end == rank || runs.back().begin == rank + 1)) {
      runs.back() = {std::min(runs.back().begin, rank), std::max(runs.back().end, rank + 1)};
    } else if (memory.Hold(2 * sizeof(Ranks))) {
      runs.push_back({rank, rank + 1});
    }
  });
  // Erasing from the right leaves the other ranks valid.
  if (search.from == ListEnd::kLeft) {
    std::ranges::reverse(runs);
  }
  for (const Ranks run : runs) {
    list.elements().Erase(run);
  }
  if (found > 0) {
    list.Save();
  }
  call.reply.Integer(static_cast<int64_t>(found));
  return absl::OkStatus();
}

}  // namespace

std::vector<CommandSpec> ListCommands() {
  using enum ListEnd;
  return {
      {"lindex", 3, Replying<ListIndex>, kReads, kOneKey},
      {"linsert", 5, Replying<ListInsert>, kStores, kOneKey},
      {"llen", 2, Replying<CountElements, kListType>, kReads, kOneKey},
      {"lmove", 5, Replying<ListMove>, kWrites, kTwoKeys},
      {"lmpop", -4, Replying<ListMultiPop>, kWrites, {.count_at = 1}},
      {"lpop", -2, Replying<ListPop, kLeft>, kWrites, kOneKey},
      {"lpos", -3, Replying<ListPosition>, kReads, kOneKey},
      {"lpush", -3, Replying<ListPush, kLeft, true>, kStores, kOneKey},
      {"lpushx", -3, Replying<ListPush, kLeft, false>, kStores, kOneKey},
      {"lrange", 4, Replying<ListRange>, kReads, kOneKey},
      {"lrem", 4, Replying<ListRemove>, kWrites, kOneKey},
      {"lset", 4, Replying<ListSet>, kStores, kOneKey},
      {"ltrim", 4, Replying<ListTrim>, kWrites, kOneKey},
      {"rpop", -2, Replying<ListPop, kRight>, kWrites, kOneKey},
      {"rpoplpush", 3, Replying<MoveListElement, kRight, kLeft>, kWrites, kTwoKeys},
      {"rpush", -3, Replying<ListPush, kRight, true>, kStores, kOneKey},
      {"rpushx", -3, Replying<ListPush, kRight, false>, kStores, kOneKey},
  };
}

}  // namespace quorate::redis
