// What hashes, sets and sorted sets share: their tree of elements is keyed by member.
#ifndef SERVER_REDIS_COLLECTIONS_MEMBERS_H_
#define SERVER_REDIS_COLLECTIONS_MEMBERS_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "common/routing_key.h"
#include "server/redis/collections/collection.h"
#include "server/redis/collections/held_memory.h"
#include "server/redis/packing.h"

namespace quorate::redis {

// A member's key begins with a hash of it, which is the cursor of HSCAN, SSCAN and ZSCAN.
inline constexpr size_t kMemberHashBytes = 6;
[[nodiscard]] inline std::string MemberKey(std::string_view member) {
  std::string key;
  PackOrdered(RoutingHash(member), &key, kMemberHashBytes);
  key += member;
  return key;
}
[[nodiscard]] inline std::string_view MemberOf(std::string_view key) {
  return key.substr(std::min(kMemberHashBytes, key.size()));
}

// How the commands that these types share show a member's stored value.
struct MemberFormat {
  char type = 0;
  // Writes one reply. It is null for a set.
  void (*reply_value)(std::string_view stored, ReplyWriter& reply) = nullptr;
  std::string_view with_values{};  // the keyword that asks for values beside random members
  // Redis lists a small collection in a fixed order, which programs have come to rely on. This
  // returns a key that sorts in that order.
  std::string (*order)(std::string_view member, std::string_view stored) = nullptr;
};

// Collects members for a reply, within one handler. Up to kOrderedMax come out in the format's
// order, and more in the order in which they were added.
class MemberListing {
 public:
  static constexpr size_t kOrderedMax = 512;
  // kBoth is a member and its value in RESP2, and kPair is an array of the two in RESP3.
  enum class Shape : uint8_t { kMember, kValue, kBoth, kPair };

  MemberListing(const Call& call, const MemberFormat& format, Shape shape = Shape::kMember)
      : call_(call), format_(format), shape_(shape), memory_(call.environment) {}

  // Takes an element of the tree. Returns false if the command must stop.
  bool Add(std::string_view key, std::string_view stored);
  void AddRanks(Tree& tree, Ranks ranks = {});
  // Each of these writes all that was added as one reply.
  void ReplyArray();
  void ReplySet();
  void ReplyMap();

 private:
  struct Part {
    std::string order;
    StringPart bytes;  // of `encoded_`
  };

  void ReplyElements();

  const Call& call_;
  MemberFormat format_;
  Shape shape_;
  HeldMemory memory_;
  std::string encoded_;
  size_t count_ = 0;
  std::vector<Part> parts_;  // of the first kOrderedMax members, if the format has an order
};

// HEXISTS and SISMEMBER.
absl::Status TestMembership(const Call& call, char type);
// HDEL and SREM.
absl::Status RemoveNamedMembers(const Call& call, char type);
// HSCAN, SSCAN and ZSCAN.
absl::Status ScanMembers(const Call& call, const MemberFormat* format);
// HRANDFIELD, SRANDMEMBER and ZRANDMEMBER.
absl::Status RandomMembers(const Call& call, const MemberFormat* format);

}  // namespace quorate::redis

#endif  // SERVER_REDIS_COLLECTIONS_MEMBERS_H_
