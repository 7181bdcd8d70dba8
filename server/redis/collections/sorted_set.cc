#include "server/redis/collections/sorted_set.h"

#include <algorithm>
#include <bit>
#include <cerrno>
#include <cmath>
#include <cstdlib>

#include "absl/strings/ascii.h"
#include "common/status_macros.h"
#include "server/redis/collections/members.h"
#include "server/redis/packing.h"

namespace quorate::redis {
namespace {

constexpr size_t kScoreBytes = 8;
constexpr uint64_t kScoreSignBit = uint64_t{1} << 63;

uint64_t OrderedScore(double score) {
  const auto bits = std::bit_cast<uint64_t>(score);
  return score < 0 ? ~bits : bits | kScoreSignBit;
}

std::string_view MemberAfterScore(std::string_view key) {
  return key.substr(std::min(kScoreBytes, key.size()));
}

}  // namespace

absl::StatusOr<double> ParseScore(std::string_view text, const char* error) {
  const std::string terminated(text);
  char* end = nullptr;
  errno = 0;
  const double score = std::strtod(terminated.c_str(), &end);
  const bool out_of_range = errno == ERANGE && (std::isinf(score) || score == 0);
  if (text.empty() || absl::ascii_isspace(text[0]) || end != terminated.c_str() + text.size() ||
      out_of_range || std::isnan(score)) {
    return CommandError(error);
  }
  return score;
}

std::string PackScore(double score) {
  std::string packed;
  PackOrdered(OrderedScore(score), &packed);
  return packed;
}

double UnpackScore(std::string_view packed) {
  const uint64_t ordered = Unpacker(packed).Ordered();
  return std::bit_cast<double>(ordered < kScoreSignBit ? ~ordered : ordered - kScoreSignBit);
}

absl::StatusOr<SortedSet> SortedSet::Open(const UserKey& key, Lookup lookup) {
  ASSIGN_OR_RETURN(Collection collection, Collection::Open(key, kSortedSetType, lookup));
  return SortedSet(std::move(collection));
}

std::optional<double> SortedSet::ScoreOf(std::string_view member) {
  const auto packed = collection_.elements().Find(MemberKey(member));
  return packed ? std::optional(UnpackScore(*packed)) : std::nullopt;
}

uint64_t SortedSet::CountBelowScore(double score, bool or_equal) {
  std::string bound;
  PackOrdered(OrderedScore(score) + (or_equal ? 1 : 0), &bound);
  return collection_.index().RankOf(bound);
}

uint64_t SortedSet::CountBelowName(std::string_view name, bool or_equal) {
  Tree& index = collection_.index();
  const auto key_at = [&](uint64_t rank) { return index.At(rank).value_or(Tree::Element()).key; };
  const std::string bound = std::string(name).append(or_equal ? 1 : 0, '\0');
  Ranks open{0, size()};
  if (const std::string score = key_at(0).substr(0, kScoreBytes);
      open.end == 0 || key_at(open.end - 1).starts_with(score)) {
    return index.RankOf(score + bound);
  }
  while (open.begin < open.end) {
    const uint64_t middle = (open.begin + open.end) / 2;
    open = MemberAfterScore(key_at(middle)) < bound ? Ranks{middle + 1, open.end}
                                                    : Ranks{open.begin, middle};
  }
  return open.begin;
}

std::optional<uint64_t> SortedSet::RankOf(std::string_view member) {
  auto packed = collection_.elements().Find(MemberKey(member));
  return packed ? std::optional(collection_.index().RankOf(packed->append(member))) : std::nullopt;
}

void SortedSet::Visit(Ranks ranks, absl::FunctionRef<void(std::string_view, double)> visit,
                      bool backward) {
  const auto unpack = [&](std::string_view key, std::string_view) {
    visit(MemberAfterScore(key), UnpackScore(key));
    return true;
  };
  collection_.index().Visit(ranks, unpack, backward);
}

void SortedSet::Put(std::string_view member, double score) {
  std::string packed = PackScore(score);
  if (auto old = collection_.elements().Put(MemberKey(member), packed)) {
    collection_.index().Remove(old->append(member));
  }
  collection_.index().Put(packed.append(member), "");
}

bool SortedSet::Remove(std::string_view member) {
  auto old = collection_.elements().Remove(MemberKey(member));
  return old && collection_.index().Remove(old->append(member));
}

void SortedSet::EraseAndSave(Ranks ranks) {
  const uint64_t count = ranks.end - ranks.begin;
  if (count == 0) {
    return;
  }
  if (count == size()) {
    return collection_.Delete();
  }
  Tree& elements = collection_.elements();
  if (count <= size() / 2) {
    Visit(ranks, [&](std::string_view member, double) { elements.Remove(MemberKey(member)); });
    collection_.index().Erase(ranks);
  } else {
    // Trimming a huge set to a few members must not read all of it.
    collection_.index().Erase(ranks);
    elements.Erase({});
    Visit({}, [&](std::string_view member, double score) {
      elements.Put(MemberKey(member), PackScore(score));
    });
  }
  Save();
}

uint64_t SortedSet::CostOfErasing(Ranks ranks) {
  const uint64_t count = ranks.end - ranks.begin;
  if (count >= size()) {
    return 0;
  }
  Tree& index = collection_.index();
  const Ranks all{0, size()};
  // The tree of elements is at most twice as large as the index.
  const uint64_t all_bytes = 2 * index.BytesOf(all);
  const uint64_t erased_bytes = 2 * index.BytesOf(ranks);
  if (count > size() / 2) {
    return all_bytes - erased_bytes + index.CostOfErasing(ranks) +
           collection_.elements().CostOfErasing(all);
  }
  // In a huge set, each member has a leaf and some inner pages to itself.
  return std::min(all_bytes, erased_bytes + (count * 3 * TreePage::kBytes));
}

absl::Status SortedSet::SaveAndReplySize(ReplyWriter& reply) {
  if (size() > 0) {
    RETURN_IF_ERROR(collection_.CheckFits(0));
  }
  Save();
  reply.Integer(static_cast<int64_t>(size()));
  return absl::OkStatus();
}

ScoredReply::ScoredReply(const Call& call, Shape shape, uint64_t members)
    : call_(call), shape_(shape), begin_(call.reply.size()) {
  call.reply.Array(shape == kFlat ? 2 * members : members);
}

void ScoredReply::operator()(std::string_view member, double score) const {
  if (!CheckReplyBytes(call_.environment, call_.reply.size() - begin_ + member.size())) {
    return;
  }
  if (shape_ == kPairs) {
    call_.reply.Array(2);
  }
  call_.reply.Bulk(member);
  if (shape_ != kMembers) {
    call_.reply.Double(score);
  }
}

}  // namespace quorate::redis
