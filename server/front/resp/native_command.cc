#include "server/front/resp/native_command.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "common/status_macros.h"
#include "server/redis/expiry.h"
#include "server/redis/set_options.h"

namespace quorate::resp {
namespace {

struct NativeRow {
  std::string_view name;
  NativeCommand::Call call;
  NativeCommand::Answer answer;
};

const NativeRow* FindNativeRow(std::string_view name) {
  using enum NativeCommand::Call;
  using enum NativeCommand::Answer;
  static constexpr auto kRows = std::to_array<NativeRow>({
      {"get", kGet, kValue},         {"mget", kGet, kValues},      {"exists", kGet, kCount},
      {"strlen", kGet, kLength},     {"type", kGet, kType},        {"ttl", kGet, kSeconds},
      {"pttl", kGet, kMilliseconds}, {"set", kPut, kOk},           {"setex", kPut, kOk},
      {"psetex", kPut, kOk},         {"setnx", kPut, kCount},      {"del", kDelete, kCount},
      {"unlink", kDelete, kCount},   {"incr", kIncrement, kSum},   {"incrby", kIncrement, kSum},
      {"decr", kIncrement, kSum},    {"decrby", kIncrement, kSum}, {"expire", kTouch, kCount},
      {"pexpire", kTouch, kCount},
  });
  const auto* const row = std::ranges::find(kRows, name, &NativeRow::name);
  return row == kRows.end() ? nullptr : row;
}

absl::Status AddPutOptions(redis::Arguments arguments, WallMicros wall_us, NativeCommand* command) {
  redis::SetOptions options{.value = arguments[2], .if_absent = true};
  if (!redis::IsKeyword(arguments[0], "setnx")) {
    ASSIGN_OR_RETURN(options, redis::ParseSetOptions(arguments, wall_us));
  }
  if (options.get || options.keep_ttl || options.ttl_us == 0U) {
    return NeedsRedisKeyspace("SET with GET, KEEPTTL or a past time");
  }
  command->value = options.value;
  if (options.if_absent) {
    command->condition.emplace().set_if_absent(true);
  } else if (options.if_present) {
    command->condition.emplace().set_if_present(true);
  }
  if (options.ttl_us) {
    command->ttl_ms = (*options.ttl_us + 999) / 1000;
  }
  return absl::OkStatus();
}

absl::Status AddDelta(redis::Arguments arguments, bool subtracts, NativeCommand* command) {
  ASSIGN_OR_RETURN(const int64_t amount,
                   redis::ParseInteger(arguments.size() > 2 ? arguments[2] : "1"));
  if (subtracts && amount == INT64_MIN) {
    return redis::CommandError("ERR decrement would overflow");
  }
  command->delta = subtracts ? -amount : amount;
  return absl::OkStatus();
}

absl::Status AddTouchTtl(redis::Arguments arguments, WallMicros wall_us, NativeCommand* command) {
  if (arguments.size() > 3) {
    return NeedsRedisKeyspace("EXPIRE with an option");
  }
  const std::string name = redis::LowerCase(arguments[0]);
  const auto form = name == "expire" ? redis::TimeForm::kSeconds : redis::TimeForm::kMilliseconds;
  ASSIGN_OR_RETURN(const int64_t time, redis::ParseInteger(arguments[2]));
  ASSIGN_OR_RETURN(const uint64_t ttl_us, redis::TtlUsOf(time, form, wall_us, name));
  command->ttl_ms = (ttl_us + 999) / 1000;
  if (ttl_us == 0) {  // a native ttl of 0 means never
    command->call = NativeCommand::Call::kDelete;
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<NativeCommand> ToNativeCommand(redis::Arguments arguments, WallMicros wall_us) {
  const NativeRow* const row = FindNativeRow(redis::LowerCase(arguments[0]));
  if (row == nullptr) {
    return NeedsRedisKeyspace(redis::UpperCase(arguments[0]));
  }
  NativeCommand command{
      .call = row->call, .answer = row->answer, .keys = {std::string(arguments[1])}};
  auto& keys = command.keys;
  switch (row->call) {
    case NativeCommand::Call::kGet:
      keys.insert(keys.end(), arguments.begin() + 2, arguments.end());
      break;
    case NativeCommand::Call::kDelete:
      // In a quorum keyspace, two concurrent deletes of one key could both count.
      keys.insert(keys.end(), arguments.begin() + 2, arguments.end());
      std::sort(keys.begin(), keys.end());
      keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
      break;
    case NativeCommand::Call::kPut:
      RETURN_IF_ERROR(AddPutOptions(arguments, wall_us, &command));
      break;
    case NativeCommand::Call::kIncrement:
      RETURN_IF_ERROR(AddDelta(arguments, row->name.starts_with("decr"), &command));
      break;
    case NativeCommand::Call::kTouch:
      RETURN_IF_ERROR(AddTouchTtl(arguments, wall_us, &command));
      break;
  }
  return command;
}

absl::Status NeedsRedisKeyspace(std::string_view what) {
  return redis::CommandError(
      fmt::format("ERR {} needs a keyspace that was created with --routing redis", what));
}

}  // namespace quorate::resp
