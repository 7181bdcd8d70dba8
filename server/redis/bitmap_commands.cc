#include <algorithm>
#include <bit>
#include <cstring>
#include <vector>

#include "common/status_macros.h"
#include "server/redis/bits.h"
#include "server/redis/handlers.h"
#include "server/redis/user_key.h"

namespace quorate::redis {
namespace {

absl::Status GetBit(const Call& call) {
  ASSIGN_OR_RETURN(const uint64_t offset, ParseBitOffset(call.arguments[2]));
  ASSIGN_OR_RETURN(const Record* found, UserKey(call).FindString(Lookup::kRead));
  call.reply.Integer(BitAt(StringOf(found), offset));
  return absl::OkStatus();
}

absl::Status SetBit(const Call& call) {
  ASSIGN_OR_RETURN(const uint64_t offset, ParseBitOffset(call.arguments[2]));
  const int64_t bit = ParseInteger(call.arguments[3]).value_or(-1);
  if (bit != 0 && bit != 1) {
    return CommandError("ERR bit is not an integer or out of range");
  }
  const UserKey key(call);
  ASSIGN_OR_RETURN(const Record* old, key.FindString(Lookup::kPeek));
  const int old_bit = BitAt(StringOf(old), offset);
  const bool grows = offset / 8 >= StringOf(old).size();
  if (grows || bit != old_bit) {
    const int flipped = bit == old_bit ? 0 : 0x80 >> (offset % 8);
    const auto byte = static_cast<char>((grows ? 0 : StringOf(old)[offset / 8]) ^ flipped);
    RETURN_IF_ERROR(key.PutRange(old, offset / 8, {&byte, 1}));
  }
  call.reply.Integer(old_bit);
  return absl::OkStatus();
}

absl::StatusOr<StringPart> ParseBitRange(Arguments words, size_t bytes) {
  if (words.empty()) {
    return StringPart{0, bytes * 8};
  }
  if (words.size() != 2 && words.size() != 3) {
    return SyntaxError();
  }
  ASSIGN_OR_RETURN(const int64_t first, ParseInteger(words[0]));
  ASSIGN_OR_RETURN(const int64_t last, ParseInteger(words[1]));
  // Redis does not check the unit of a backward range.
  if (words.size() == 2 || IsKeyword(words[2], "byte") || (first < 0 && last < first)) {
    const StringPart part = PartBetween(first, last, static_cast<int64_t>(bytes));
    return StringPart{part.begin * 8, part.size * 8};
  }
  if (!IsKeyword(words[2], "bit")) {
    return SyntaxError();
  }
  return PartBetween(first, last, static_cast<int64_t>(bytes * 8));
}

absl::Status CountBits(const Call& call) {
  ASSIGN_OR_RETURN(const Record* found, UserKey(call).FindString(Lookup::kRead));
  const std::string_view bytes = StringOf(found);
  StringPart bits;
  if (found != nullptr) {
    ASSIGN_OR_RETURN(bits, ParseBitRange(call.arguments.subspan(2), bytes.size()));
  }
  int64_t count = 0;
  for (size_t at = bits.begin, end = at + bits.size; at < end;) {
    if (at % 8 == 0 && at + 64 <= end) {
      uint64_t word = 0;
      std::memcpy(&word, &bytes[at / 8], sizeof(word));
      count += std::popcount(word);
      at += 64;
    } else {
      count += BitAt(bytes, at++);
    }
  }
  call.reply.Integer(count);
  return absl::OkStatus();
}

}  // namespace

std::vector<CommandSpec> BitmapCommands() {
  return {
      {"bitcount", -2, Replying<CountBits>, kReads, kOneKey},
      {"getbit", 3, Replying<GetBit>, kReads, kOneKey},
      {"setbit", 4, Replying<SetBit>, kStores, kOneKey},
  };
}

}  // namespace quorate::redis
