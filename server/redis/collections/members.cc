#include "server/redis/collections/members.h"

#include <cstdlib>
#include <unordered_map>
#include <utility>

#include "common/random.h"
#include "common/status_macros.h"
#include "fmt/format.h"
#include "server/redis/glob.h"
#include "server/redis/scan_options.h"
#include "server/redis/stored_key.h"

namespace quorate::redis {
namespace {

static_assert(kPositions == uint64_t{1} << (8 * kMemberHashBytes), "cursors are parsed alike");

// One step of a scan looks at no more, whatever its COUNT, unless a single element is larger.
constexpr uint64_t kScannedMemberBytesMax = uint64_t{1} << 20;
// This covers every collection that Redis scans in one step, with its default settings.
constexpr uint64_t kWholeScanBytesMax = uint64_t{128} << 10;

// Visits one step of a scan, and returns the next cursor.
uint64_t VisitMembersFrom(Tree& tree, uint64_t cursor, int64_t count, Tree::Visitor visit) {
  if (tree.size() <= MemberListing::kOrderedMax &&
      tree.root().Sum(&TreePage::Entry::bytes) <= kWholeScanBytesMax) {
    tree.Visit({}, visit);
    return 0;
  }
  std::string first;
  PackOrdered(cursor, &first, kMemberHashBytes);
  uint64_t previous = kPositions;
  uint64_t bytes = 0;
  uint64_t next = 0;
  tree.Visit({.begin = tree.RankOf(first)}, [&](std::string_view key, std::string_view stored) {
    const uint64_t hash = Unpacker(key).Ordered(kMemberHashBytes);
    bytes += key.size() + stored.size();
    // A cursor cannot point between two members of one hash, so they go into one reply.
    if ((count-- <= 0 || bytes > kScannedMemberBytesMax) && hash > previous) {
      next = hash;
      return false;
    }
    previous = hash;
    return visit(key, stored);
  });
  return next;
}

// `words` follow the key, and there is at least one.
absl::StatusOr<int64_t> ParseDrawCount(Arguments words, std::string_view with_values) {
  if (words.size() > 1 && with_values.empty()) {
    return SyntaxError();
  }
  ASSIGN_OR_RETURN(const int64_t count, ParseInteger(words[0]));
  if (count == INT64_MIN) {
    return CommandError(fmt::format("ERR value is out of range, value must between {} and {}",
                                    -INT64_MAX, INT64_MAX));
  }
  if (words.size() > 2 || (words.size() == 2 && !IsKeyword(words[1], with_values))) {
    return SyntaxError();
  }
  if (words.size() == 2 && std::abs(count) > INT64_MAX / 2) {
    return CommandError("ERR value is out of range");
  }
  return count;
}

void DrawRepeatedMembers(const Environment& environment, Tree& tree, uint64_t count,
                         MemberListing& listing) {
  // Each takes a step at least, so an absurd count fails before any work.
  SpendSteps(environment, tree.empty() ? 0 : std::min<uint64_t>(count, kCommandStepsMax));
  for (; count > 0 && !tree.empty(); --count) {
    const uint64_t rank = UniformBelow(*environment.random, tree.size());
    listing.AddRanks(tree, {rank, rank + 1});
  }
}

// Runs the first `count` steps of a Fisher-Yates shuffle, and stores only the ranks that have
// moved.
void DrawDistinctMembers(const Environment& environment, Tree& tree, uint64_t count,
                         MemberListing& listing) {
  constexpr size_t kBytesPerDraw = 96;
  HeldMemory memory(environment);
  std::unordered_map<uint64_t, uint64_t> moved;
  const auto at = [&](uint64_t i) -> uint64_t& { return moved.try_emplace(i, i).first->second; };
  for (uint64_t i = 0; i < count && memory.Hold(kBytesPerDraw); ++i) {
    const uint64_t chosen = i + UniformBelow(*environment.random, tree.size() - i);
    const uint64_t rank = std::exchange(at(chosen), at(i));
    listing.AddRanks(tree, {rank, rank + 1});
  }
}

absl::Status DrawOneMember(const Call& call, char type) {
  ASSIGN_OR_RETURN(Collection collection, Collection::Open(UserKey(call), type, Lookup::kRead));
  Tree& tree = collection.elements();
  const auto drawn =
      tree.At(tree.empty() ? 0 : UniformBelow(*call.environment.random, tree.size()));
  drawn ? call.reply.Bulk(MemberOf(drawn->key)) : call.reply.Null();
  return absl::OkStatus();
}

}  // namespace

bool MemberListing::Add(std::string_view key, std::string_view stored) {
  const size_t begin = encoded_.size();
  ReplyWriter out(&encoded_, shape_ == Shape::kPair);
  if (shape_ == Shape::kPair) {
    out.Array(2);
  }
  if (shape_ != Shape::kValue) {
    out.Bulk(MemberOf(key));
  }
  if (shape_ != Shape::kMember) {
    format_.reply_value(stored, out);
  }
  const size_t bytes = encoded_.size() - begin;
  if (++count_ <= kOrderedMax && format_.order != nullptr) {
    parts_.push_back({format_.order(MemberOf(key), stored), {begin, bytes}});
    memory_.Hold(parts_.back().order.size());
  }
  return CheckReplyBytes(call_.environment, encoded_.size()) &&
         SpendSteps(call_.environment, bytes / 8) && memory_.Hold(bytes);
}

void MemberListing::AddRanks(Tree& tree, Ranks ranks) {
  tree.Visit(ranks,
             [&](std::string_view key, std::string_view stored) { return Add(key, stored); });
}

void MemberListing::ReplyArray() {
  call_.reply.Array(shape_ == Shape::kBoth ? 2 * count_ : count_);
  ReplyElements();
}

void MemberListing::ReplySet() {
  call_.reply.Set(count_);
  ReplyElements();
}

void MemberListing::ReplyMap() {
  call_.reply.Map(count_);
  ReplyElements();
}

void MemberListing::ReplyElements() {
  if (parts_.size() < count_) {
    return call_.reply.Raw(encoded_);
  }
  std::sort(parts_.begin(), parts_.end(), [](const Part& a, const Part& b) {
    return a.order == b.order ? a.bytes.begin < b.bytes.begin : a.order < b.order;
  });
  for (const Part& part : parts_) {
    call_.reply.Raw(std::string_view(encoded_).substr(part.bytes.begin, part.bytes.size));
  }
}

absl::Status TestMembership(const Call& call, char type) {
  ASSIGN_OR_RETURN(Collection collection, Collection::Open(UserKey(call), type, Lookup::kRead));
  call.reply.Integer(collection.elements().Find(MemberKey(call.arguments[2])) ? 1 : 0);
  return absl::OkStatus();
}

absl::Status RemoveNamedMembers(const Call& call, char type) {
  ASSIGN_OR_RETURN(Collection collection, Collection::Open(UserKey(call), type, Lookup::kPeek));
  int64_t removed = 0;
  for (const std::string_view member : call.arguments.subspan(2)) {
    removed += collection.elements().Remove(MemberKey(member)) ? 1 : 0;
  }
  if (removed > 0) {
    collection.Save();
  }
  call.reply.Integer(removed);
  return absl::OkStatus();
}

absl::Status ScanMembers(const Call& call, const MemberFormat* format) {
  using enum MemberListing::Shape;
  ASSIGN_OR_RETURN(const uint64_t cursor, ParseScanCursor(call.arguments[2]));
  ASSIGN_OR_RETURN(auto collection, Collection::Open(UserKey(call), format->type, Lookup::kRead));
  // Redis does not look at the options if the key is absent.
  const Arguments words = collection.exists() ? call.arguments.subspan(3) : Arguments();
  ASSIGN_OR_RETURN(const ScanOptions options, ParseScanOptions(words, /*allows_type=*/false));
  MemberListing listing(call, *format, format->reply_value == nullptr ? kMember : kBoth);
  const auto add_matching = [&](std::string_view key, std::string_view stored) {
    if (GlobMatches(options.pattern, MemberOf(key), call.environment.steps_left)) {
      listing.Add(key, stored);
    }
    return SpendSteps(call.environment, 1);
  };
  const uint64_t next =
      VisitMembersFrom(collection.elements(), cursor, options.count, add_matching);
  call.reply.Array(2);
  call.reply.Bulk(std::to_string(next));
  listing.ReplyArray();
  return absl::OkStatus();
}

absl::Status RandomMembers(const Call& call, const MemberFormat* format) {
  using enum MemberListing::Shape;
  const Arguments words = call.arguments.subspan(2);
  if (words.empty()) {
    return DrawOneMember(call, format->type);
  }
  ASSIGN_OR_RETURN(const int64_t count, ParseDrawCount(words, format->with_values));
  ASSIGN_OR_RETURN(auto collection, Collection::Open(UserKey(call), format->type, Lookup::kRead));
  Tree& tree = collection.elements();
  const bool takes_all = std::cmp_greater_equal(count, tree.size());
  const MemberFormat unordered{.reply_value = format->reply_value};
  const auto with_values = call.reply.resp3() ? kPair : kBoth;
  MemberListing listing(call, takes_all ? *format : unordered,
                        words.size() == 1 ? kMember : with_values);
  if (takes_all) {
    listing.AddRanks(tree);
  } else if (count < 0) {
    DrawRepeatedMembers(call.environment, tree, -count, listing);
  } else {
    DrawDistinctMembers(call.environment, tree, count, listing);
  }
  listing.ReplyArray();
  return absl::OkStatus();
}

}  // namespace quorate::redis
