#ifndef SERVER_REDIS_COLLECTIONS_SORTED_SET_H_
#define SERVER_REDIS_COLLECTIONS_SORTED_SET_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/redis/collections/collection.h"
#include "server/redis/stored_key.h"

namespace quorate::redis {

// Accepts the infinities, but not NaN.
absl::StatusOr<double> ParseScore(std::string_view text,
                                  const char* error = "ERR value is not a valid float");
// Returns 8 bytes that sort as scores do. -0 becomes 0, as in a small sorted set of Redis.
[[nodiscard]] std::string PackScore(double score);
[[nodiscard]] double UnpackScore(std::string_view packed);

// A sorted set while one command uses it. It keeps the collection's trees in step: the elements map
// a MemberKey to a packed score, and the keys of the index are a packed score and then a member.
class SortedSet {
 public:
  // Makes an empty one, to replace whatever the key holds.
  explicit SortedSet(const UserKey& key) : collection_(key, kSortedSetType) {}
  static absl::StatusOr<SortedSet> Open(const UserKey& key, Lookup lookup);

  [[nodiscard]] uint64_t size() { return collection_.index().size(); }
  [[nodiscard]] std::optional<double> ScoreOf(std::string_view member);
  // These count the members below a bound, and if `or_equal` also those at it. As in Redis, names
  // make sense as bounds only if the scores do not contradict their order.
  [[nodiscard]] uint64_t CountBelowScore(double score, bool or_equal);
  [[nodiscard]] uint64_t CountBelowName(std::string_view name, bool or_equal);
  [[nodiscard]] std::optional<uint64_t> RankOf(std::string_view member);
  // Stops once the command has failed. `visit` must not use this set.
  void Visit(Ranks ranks, absl::FunctionRef<void(std::string_view member, double score)> visit,
             bool backward = false);

  absl::Status CheckFits(std::string_view member) const {
    return collection_.CheckFits(member.size());
  }
  void Put(std::string_view member, double score);
  bool Remove(std::string_view member);
  void Save() { collection_.Save(); }
  // The ranks must exist. Writes nothing if there are none. The object is of no use afterwards.
  void EraseAndSave(Ranks ranks);
  // Returns a high estimate of the bytes that EraseAndSave reads or writes.
  [[nodiscard]] uint64_t CostOfErasing(Ranks ranks);
  // Ends ZUNIONSTORE and the like.
  absl::Status SaveAndReplySize(ReplyWriter& reply);

 private:
  explicit SortedSet(Collection collection) : collection_(std::move(collection)) {}

  Collection collection_;
};

// Writes an array of members for one handler, and fails the command if it grows too large.
class ScoredReply {
 public:
  enum Shape : uint8_t { kMembers, kFlat, kPairs };
  // Returns the shape that most commands use.
  [[nodiscard]] static Shape ShapeFor(const Call& call, bool with_scores) {
    return !with_scores ? kMembers : call.reply.resp3() ? kPairs : kFlat;
  }

  ScoredReply(const Call& call, Shape shape, uint64_t members);
  // Adds a member, unless the command has failed.
  void operator()(std::string_view member, double score) const;

 private:
  const Call& call_;
  Shape shape_;
  size_t begin_;
};

}  // namespace quorate::redis

#endif  // SERVER_REDIS_COLLECTIONS_SORTED_SET_H_
