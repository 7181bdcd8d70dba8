// BITFIELD and BITFIELD_RO, which treat a string as integers of any width, highest bit first.
#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "absl/numeric/int128.h"
#include "common/status_macros.h"
#include "server/redis/bits.h"
#include "server/redis/handlers.h"
#include "server/redis/user_key.h"

namespace quorate::redis {
namespace {

struct BitField {
  bool is_signed = false;
  int width = 0;
  uint64_t offset = 0;

  [[nodiscard]] uint64_t end() const { return offset + static_cast<uint64_t>(width); }
  [[nodiscard]] absl::int128 mask() const { return (absl::int128(1) << width) - 1; }
  [[nodiscard]] absl::int128 lowest() const { return is_signed ? -(mask() + 1) / 2 : 0; }
  [[nodiscard]] int64_t Wrap(absl::int128 number) const {
    return static_cast<int64_t>(((number - lowest()) & mask()) + lowest());
  }
};

struct FieldOperation {
  enum class Kind : uint8_t { kGet, kSet, kIncrement };
  enum class Overflow : uint8_t { kWrap, kSaturate, kFail };

  Kind kind = Kind::kGet;
  Overflow overflow = Overflow::kWrap;
  BitField field{};
  int64_t number = 0;
};

// The words are a type such as "u16", and an offset in bits or, as in "#3", in fields.
absl::StatusOr<BitField> ParseBitField(Arguments words) {
  const bool is_signed = words[0].starts_with('i');
  const int64_t width =
      is_signed || words[0].starts_with('u') ? ParseInteger(words[0].substr(1)).value_or(0) : 0;
  if (width < 1 || width > (is_signed ? 64 : 63)) {
    return CommandError(
        "ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but "
        "i64 is.");
  }
  ASSIGN_OR_RETURN(const uint64_t offset, words[1].starts_with('#')
                                              ? ParseBitOffset(words[1].substr(1), width)
                                              : ParseBitOffset(words[1]));
  return BitField{is_signed, static_cast<int>(width), offset};
}

absl::StatusOr<std::vector<FieldOperation>> ParseFieldOperations(Arguments words) {
  using enum FieldOperation::Kind;
  using enum FieldOperation::Overflow;
  std::vector<FieldOperation> operations;
  FieldOperation next;
  while (!words.empty()) {
    if (IsKeyword(words[0], "overflow") && words.size() >= 2) {
      next.overflow = IsKeyword(words[1], "sat")    ? kSaturate
                      : IsKeyword(words[1], "fail") ? kFail
                                                    : kWrap;
      if (next.overflow == kWrap && !IsKeyword(words[1], "wrap")) {
        return CommandError("ERR Invalid OVERFLOW type specified");
      }
      words = words.subspan(2);
      continue;
    }
    next.kind = IsKeyword(words[0], "set")      ? kSet
                : IsKeyword(words[0], "incrby") ? kIncrement
                                                : kGet;
    const size_t count = next.kind == kGet ? 3 : 4;
    if (words.size() < count || (next.kind == kGet && !IsKeyword(words[0], "get"))) {
      return SyntaxError();
    }
    ASSIGN_OR_RETURN(next.field, ParseBitField(words.subspan(1)));
    ASSIGN_OR_RETURN(next.number, next.kind == kGet ? 0 : ParseInteger(words[3]));
    operations.push_back(next);
    words = words.subspan(count);
  }
  return operations;
}

int64_t ReadBitField(std::string_view bytes, const BitField& field) {
  uint64_t bits = 0;
  for (uint64_t i = field.offset; i < field.end(); ++i) {
    bits = (bits << 1) | static_cast<uint64_t>(BitAt(bytes, i));
  }
  return field.Wrap(bits);
}

// Returns the reply, which is null for an overflow that fails. `bytes` includes the field.
std::optional<int64_t> ChangeBitField(const FieldOperation& operation, std::string& bytes) {
  using enum FieldOperation::Overflow;
  const BitField& field = operation.field;
  const bool sets = operation.kind == FieldOperation::Kind::kSet;
  const int64_t old = ReadBitField(bytes, field);
  // As in Redis, a negative number for an unsigned field counts as a very large one.
  const absl::int128 wanted = sets && !field.is_signed
                                  ? static_cast<uint64_t>(operation.number)
                                  : absl::int128(operation.number) + (sets ? 0 : old);
  const absl::int128 nearest = std::clamp(wanted, field.lowest(), field.lowest() + field.mask());
  if (nearest != wanted && operation.overflow == kFail) {
    return std::nullopt;
  }
  const int64_t number = field.Wrap(operation.overflow == kWrap ? wanted : nearest);
  auto flipped = static_cast<uint64_t>(old ^ number);
  for (uint64_t i = field.end(); i-- > field.offset; flipped >>= 1) {
    bytes[i / 8] = static_cast<char>(bytes[i / 8] ^ ((flipped & 1) != 0 ? 0x80 >> (i % 8) : 0));
  }
  return sets ? old : number;
}

absl::Status RunFieldOperations(const Call& call, bool may_write) {
  using enum FieldOperation::Kind;
  ASSIGN_OR_RETURN(const auto operations, ParseFieldOperations(call.arguments.subspan(2)));
  uint64_t size = 0;  // that the writes need
  for (const FieldOperation& operation : operations) {
    size = std::max(size, operation.kind == kGet ? 0 : (operation.field.end() + 7) / 8);
  }
  if (size > 0 && !may_write) {
    return CommandError("ERR BITFIELD_RO only supports the GET subcommand");
  }
  const UserKey key(call);
  ASSIGN_OR_RETURN(const Record* old, key.FindString(size > 0 ? Lookup::kPeek : Lookup::kRead));
  std::string changed;
  if (size > 0) {
    size = std::max(size, StringOf(old).size());
    RETURN_IF_ERROR(key.CheckFits(size));
    changed.assign(StringOf(old)).resize(size);
  }
  call.reply.Array(operations.size());
  for (const FieldOperation& operation : operations) {
    const auto reply = operation.kind == kGet
                           ? ReadBitField(size > 0 ? changed : StringOf(old), operation.field)
                           : ChangeBitField(operation, changed);
    reply ? call.reply.Integer(*reply) : call.reply.Null();
  }
  return size > 0 && changed != StringOf(old) ? key.PutString(changed, DueUsOf(old))
                                              : absl::OkStatus();
}

}  // namespace

std::vector<CommandSpec> BitFieldCommands() {
  return {
      {"bitfield", -2, Replying<RunFieldOperations, true>, kStores, kOneKey},
      {"bitfield_ro", -2, Replying<RunFieldOperations, false>, kReads, kOneKey},
  };
}

}  // namespace quorate::redis
