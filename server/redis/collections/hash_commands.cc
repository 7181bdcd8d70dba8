// A field's stored value begins with a sequence number, so that a small hash can be listed in the
// order of insertion. The metadata is the next such number.
#include <cmath>
#include <optional>
#include <string>
#include <vector>

#include "common/status_macros.h"
#include "server/redis/collections/members.h"
#include "server/redis/handlers.h"
#include "server/redis/increments.h"
#include "server/redis/stored_key.h"

namespace quorate::redis {
namespace {

std::string_view HashValueOf(std::string_view stored) {
  Unpacker in(stored);
  in.Number();
  return in.rest();
}

void ReplyHashValue(std::string_view stored, ReplyWriter& reply) {
  reply.Bulk(HashValueOf(stored));
}

std::string HashFieldOrder(std::string_view /*field*/, std::string_view stored) {
  std::string order;
  PackOrdered(Unpacker(stored).Number(), &order);
  return order;
}

constexpr MemberFormat kHashFormat{kHashType, ReplyHashValue, "withvalues", HashFieldOrder};

// One field of a hash, which may be absent, as it was when the object was made.
class HashField {
 public:
  HashField(Collection& hash, std::string_view name)
      : hash_(hash), key_(MemberKey(name)), stored_(hash.elements().Find(key_)) {}

  [[nodiscard]] bool exists() const { return stored_.has_value(); }
  [[nodiscard]] std::string_view ValueOr(std::string_view absent) const {
    return stored_ ? HashValueOf(*stored_) : absent;
  }
  void Reply(ReplyWriter& reply) const { stored_ ? ReplyHashValue(*stored_, reply) : reply.Null(); }

  absl::Status Put(std::string_view value) {
    RETURN_IF_ERROR(hash_.CheckFits(MemberOf(key_).size() + value.size()));
    const uint64_t sequence = Unpacker(stored_ ? *stored_ : hash_.metadata()).Number();
    if (!stored_) {
      hash_.metadata().clear();
      PackNumber(sequence + 1, &hash_.metadata());
    }
    std::string stored;
    PackNumber(sequence, &stored);
    hash_.elements().Put(key_, stored.append(value));
    return absl::OkStatus();
  }

 private:
  Collection& hash_;
  std::string key_;
  std::optional<std::string> stored_;
};

absl::StatusOr<Collection> OpenHash(const Call& call, Lookup lookup) {
  return Collection::Open(UserKey(call), kHashType, lookup);
}

absl::Status HashGet(const Call& call, bool many) {
  ASSIGN_OR_RETURN(Collection hash, OpenHash(call, Lookup::kRead));
  const size_t begin = call.reply.size();
  if (many) {
    call.reply.Array(call.arguments.size() - 2);
  }
  for (const std::string_view name : call.arguments.subspan(2)) {
    const HashField field(hash, name);
    const size_t bytes = field.ValueOr("").size();
    if (!SpendSteps(call.environment, bytes / 8) ||
        !CheckReplyBytes(call.environment, call.reply.size() - begin + bytes)) {
      break;
    }
    field.Reply(call.reply);
  }
  return absl::OkStatus();
}

absl::Status HashValueLength(const Call& call) {
  ASSIGN_OR_RETURN(Collection hash, OpenHash(call, Lookup::kRead));
  call.reply.Integer(std::ssize(HashField(hash, call.arguments[2]).ValueOr("")));
  return absl::OkStatus();
}

absl::Status HashGetAll(const Call& call, MemberListing::Shape shape) {
  ASSIGN_OR_RETURN(Collection hash, OpenHash(call, Lookup::kRead));
  MemberListing listing(call, kHashFormat, shape);
  listing.AddRanks(hash.elements());
  shape == MemberListing::Shape::kBoth ? listing.ReplyMap() : listing.ReplyArray();
  return absl::OkStatus();
}

absl::Status HashPut(const Call& call, bool replies_count) {
  if (call.arguments.size() % 2 != 0) {
    return ArityError(LowerCase(call.arguments[0]));
  }
  ASSIGN_OR_RETURN(Collection hash, OpenHash(call, Lookup::kPeek));
  int64_t added = 0;
  for (size_t i = 2; i < call.arguments.size(); i += 2) {
    HashField field(hash, call.arguments[i]);
    added += field.exists() ? 0 : 1;
    RETURN_IF_ERROR(field.Put(call.arguments[i + 1]));
  }
  hash.Save();
  replies_count ? call.reply.Integer(added) : call.reply.Ok();
  return absl::OkStatus();
}

absl::Status HashPutIfAbsent(const Call& call) {
  ASSIGN_OR_RETURN(Collection hash, OpenHash(call, Lookup::kPeek));
  HashField field(hash, call.arguments[2]);
  if (!field.exists()) {
    RETURN_IF_ERROR(field.Put(call.arguments[3]));
    hash.Save();
  }
  call.reply.Integer(field.exists() ? 0 : 1);
  return absl::OkStatus();
}

absl::Status HashIncrement(const Call& call) {
  ASSIGN_OR_RETURN(const int64_t step, ParseInteger(call.arguments[3]));
  ASSIGN_OR_RETURN(Collection hash, OpenHash(call, Lookup::kPeek));
  HashField field(hash, call.arguments[2]);
  const auto number = ParseInteger(field.ValueOr("0"));
  if (!number.ok()) {
    return CommandError("ERR hash value is not an integer");
  }
  ASSIGN_OR_RETURN(const int64_t sum, IncrementedInteger(*number, step));
  RETURN_IF_ERROR(field.Put(std::to_string(sum)));
  hash.Save();
  call.reply.Integer(sum);
  return absl::OkStatus();
}

absl::Status HashIncrementByFloat(const Call& call) {
  ASSIGN_OR_RETURN(const auto step, ParseLongDouble(call.arguments[3]));
  if (std::isinf(step)) {
    return CommandError("ERR value is NaN or Infinity");
  }
  ASSIGN_OR_RETURN(Collection hash, OpenHash(call, Lookup::kPeek));
  HashField field(hash, call.arguments[2]);
  const auto number = ParseLongDouble(field.ValueOr("0"));
  if (!number.ok()) {
    return CommandError("ERR hash value is not a float");
  }
  ASSIGN_OR_RETURN(const std::string sum, IncrementedFloat(*number, step));
  RETURN_IF_ERROR(field.Put(sum));
  hash.Save();
  call.reply.Bulk(sum);
  return absl::OkStatus();
}

}  // namespace

std::vector<CommandSpec> HashCommands() {
  using enum MemberListing::Shape;
  return {
      {"hdel", -3, Replying<RemoveNamedMembers, kHashType>, kWrites, kOneKey},
      {"hexists", 3, Replying<TestMembership, kHashType>, kReads, kOneKey},
      {"hget", 3, Replying<HashGet, false>, kReads, kOneKey},
      {"hgetall", 2, Replying<HashGetAll, kBoth>, kReads, kOneKey},
      {"hincrby", 4, Replying<HashIncrement>, kStores, kOneKey},
      {"hincrbyfloat", 4, Replying<HashIncrementByFloat>, kStores, kOneKey},
      {"hkeys", 2, Replying<HashGetAll, kMember>, kReads, kOneKey},
      {"hlen", 2, Replying<CountElements, kHashType>, kReads, kOneKey},
      {"hmget", -3, Replying<HashGet, true>, kReads, kOneKey},
      {"hmset", -4, Replying<HashPut, false>, kStores, kOneKey},
      {"hrandfield", -2, Replying<RandomMembers, &kHashFormat>, kReads, kOneKey},
      {"hscan", -3, Replying<ScanMembers, &kHashFormat>, kReads, kOneKey, CommandSpec::kScans},
      {"hset", -4, Replying<HashPut, true>, kStores, kOneKey},
      {"hsetnx", 4, Replying<HashPutIfAbsent>, kStores, kOneKey},
      {"hstrlen", 3, Replying<HashValueLength>, kReads, kOneKey},
      {"hvals", 2, Replying<HashGetAll, kValue>, kReads, kOneKey},
  };
}

}  // namespace quorate::redis
