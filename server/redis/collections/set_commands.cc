#include <string>
#include <vector>

#include "common/random.h"
#include "common/status_macros.h"
#include "common/stored_number.h"
#include "server/redis/collections/counts.h"
#include "server/redis/collections/members.h"
#include "server/redis/collections/set_algebra.h"
#include "server/redis/handlers.h"
#include "server/redis/stored_key.h"

namespace quorate::redis {
namespace {

// Redis lists a small set of integers in numeric order. Other members have none.
std::string SetMemberOrder(std::string_view member, std::string_view /*stored*/) {
  std::string order;
  if (const auto number = ParseStoredNumber(member)) {
    PackOrdered(static_cast<uint64_t>(*number) ^ (uint64_t{1} << 63), &order);
  }
  return order;
}

constexpr MemberFormat kSetFormat{.type = kSetType, .order = SetMemberOrder};

absl::StatusOr<Collection> OpenSet(const Call& call, Lookup lookup, size_t argument = 1) {
  return Collection::Open(UserKey(call, argument), kSetType, lookup);
}

absl::Status AddToSet(const Call& call) {
  ASSIGN_OR_RETURN(Collection set, OpenSet(call, Lookup::kPeek));
  int64_t added = 0;
  for (const std::string_view member : call.arguments.subspan(2)) {
    RETURN_IF_ERROR(set.CheckFits(member.size()));
    added += set.elements().Put(MemberKey(member), "") ? 0 : 1;
  }
  if (added > 0) {
    set.Save();
  }
  call.reply.Integer(added);
  return absl::OkStatus();
}

absl::Status TestSetMembers(const Call& call) {
  ASSIGN_OR_RETURN(Collection set, OpenSet(call, Lookup::kRead));
  call.reply.Array(call.arguments.size() - 2);
  for (const std::string_view member : call.arguments.subspan(2)) {
    call.reply.Integer(set.elements().Find(MemberKey(member)) ? 1 : 0);
  }
  return absl::OkStatus();
}

absl::Status MoveBetweenSets(const Call& call) {
  ASSIGN_OR_RETURN(Collection source, OpenSet(call, Lookup::kPeek));
  const std::string key = MemberKey(call.arguments[3]);
  const bool found = source.elements().Find(key).has_value();
  if (source.exists() && call.arguments[1] != call.arguments[2]) {
    ASSIGN_OR_RETURN(Collection target, OpenSet(call, Lookup::kPeek, 2));
    if (found) {
      RETURN_IF_ERROR(target.CheckFits(0));
      source.elements().Remove(key);
      source.Save();
      if (!target.elements().Put(key, "")) {
        target.Save();
      }
    }
  }
  call.reply.Integer(found ? 1 : 0);
  return absl::OkStatus();
}

// Removes `count` random members, and writes a reply for each. The set has at least so many.
void PopSetMembers(const Call& call, Collection& set, uint64_t count) {
  Tree& tree = set.elements();
  const size_t begin = call.reply.size();
  for (uint64_t i = 0; i < count && CheckReplyBytes(call.environment, call.reply.size() - begin);
       ++i) {
    const uint64_t rank = UniformBelow(*call.environment.random, tree.size());
    if (const auto element = tree.At(rank)) {
      call.reply.Bulk(MemberOf(element->key));
    }
    tree.Erase({rank, rank + 1});
  }
  if (count > 0) {
    set.Save();
  }
}

absl::Status PopFromSet(const Call& call) {
  if (call.arguments.size() > 3) {
    return SyntaxError();
  }
  const bool has_count = call.arguments.size() == 3;
  ASSIGN_OR_RETURN(const uint64_t count, ParseCount(has_count ? call.arguments[2] : "1"));
  ASSIGN_OR_RETURN(Collection set, OpenSet(call, Lookup::kPeek));
  if (set.elements().empty()) {
    has_count ? call.reply.Set(0) : call.reply.Null();
  } else if (has_count && count >= set.elements().size()) {
    MemberListing listing(call, kSetFormat);
    listing.AddRanks(set.elements());
    listing.ReplySet();
    set.Delete();
  } else {
    if (has_count) {
      call.reply.Set(count);
    }
    PopSetMembers(call, set, count);
  }
  return absl::OkStatus();
}

absl::Status ListCombinedSets(const Call& call, SetCombination combination) {
  MemberListing listing(call, kSetFormat);
  const auto add = [&](std::string_view key, std::string_view) { return listing.Add(key, ""); };
  RETURN_IF_ERROR(VisitCombinedSets(call, call.arguments.subspan(1), combination, add));
  listing.ReplySet();
  return absl::OkStatus();
}

absl::Status StoreCombinedSets(const Call& call, SetCombination combination) {
  Collection result(UserKey(call), kSetType);
  const auto add = [&](std::string_view key, std::string_view) {
    result.elements().Put(key, "");
    return true;
  };
  RETURN_IF_ERROR(VisitCombinedSets(call, call.arguments.subspan(2), combination, add));
  result.Save();
  call.reply.Integer(static_cast<int64_t>(result.elements().size()));
  return absl::OkStatus();
}

absl::Status CountSetIntersection(const Call& call) {
  ASSIGN_OR_RETURN(const uint64_t keys,
                   ParseCount(call.arguments[1], 1, "ERR numkeys should be greater than 0"));
  if (keys > call.arguments.size() - 2) {
    return CommandError("ERR Number of keys can't be greater than number of args");
  }
  uint64_t limit = 0;  // none
  for (auto words = call.arguments.subspan(2 + keys); !words.empty(); words = words.subspan(2)) {
    if (words.size() < 2 || !IsKeyword(words[0], "limit")) {
      return SyntaxError();
    }
    ASSIGN_OR_RETURN(limit, ParseCount(words[1], 0, "ERR LIMIT can't be negative"));
  }
  uint64_t count = 0;
  const auto add = [&](std::string_view, std::string_view) { return ++count != limit; };
  RETURN_IF_ERROR(
      VisitCombinedSets(call, call.arguments.subspan(2, keys), SetCombination::kIntersection, add));
  call.reply.Integer(static_cast<int64_t>(count));
  return absl::OkStatus();
}

}  // namespace

std::vector<CommandSpec> SetCommands() {
  using enum SetCombination;
  return {
      {"sadd", -3, Replying<AddToSet>, kStores, kOneKey},
      {"scard", 2, Replying<CountElements, kSetType>, kReads, kOneKey},
      {"sdiff", -2, Replying<ListCombinedSets, kDifference>, kReads, kAllKeys},
      {"sdiffstore", -3, Replying<StoreCombinedSets, kDifference>, kStores, kAllKeys},
      {"sinter", -2, Replying<ListCombinedSets, kIntersection>, kReads, kAllKeys},
      {"sintercard", -3, Replying<CountSetIntersection>, kReads, {.count_at = 1}},
      {"sinterstore", -3, Replying<StoreCombinedSets, kIntersection>, kStores, kAllKeys},
      {"sismember", 3, Replying<TestMembership, kSetType>, kReads, kOneKey},
      {"smembers", 2, Replying<ListCombinedSets, kIntersection>, kReads, kOneKey},
      {"smismember", -3, Replying<TestSetMembers>, kReads, kOneKey},
      {"smove", 4, Replying<MoveBetweenSets>, kWrites, kTwoKeys},
      {"spop", -2, Replying<PopFromSet>, kWrites, kOneKey},
      {"srandmember", -2, Replying<RandomMembers, &kSetFormat>, kReads, kOneKey},
      {"srem", -3, Replying<RemoveNamedMembers, kSetType>, kWrites, kOneKey},
      {"sscan", -3, Replying<ScanMembers, &kSetFormat>, kReads, kOneKey, CommandSpec::kScans},
      {"sunion", -2, Replying<ListCombinedSets, kUnion>, kReads, kAllKeys},
      {"sunionstore", -3, Replying<StoreCombinedSets, kUnion>, kStores, kAllKeys},
  };
}

}  // namespace quorate::redis
