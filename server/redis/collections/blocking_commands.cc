// The blocking pops. Each runs a plain pop on the first key that has elements. If none has, it
// leaves a cursor, and the client's node runs it again later.
#include "server/redis/collections/blocking_commands.h"

#include <cmath>
#include <string>
#include <string_view>
#include <vector>

#include "common/status_macros.h"
#include "server/redis/collections/counts.h"
#include "server/redis/handlers.h"
#include "server/redis/stored_key.h"
#include "server/redis/user_key.h"

namespace quorate::redis {
namespace {

absl::StatusOr<uint64_t> ParsePopTimeoutMs(std::string_view seconds) {
  const absl::StatusOr<long double> number = ParseLongDouble(seconds);
  if (!number.ok()) {
    return CommandError("ERR timeout is not a float or out of range");
  }
  const long double milliseconds = std::ceil(*number * 1000);
  if (milliseconds < 0 || milliseconds > static_cast<long double>(INT64_MAX)) {
    return CommandError(milliseconds < 0 ? "ERR timeout is negative"
                                         : "ERR timeout is out of range");
  }
  return static_cast<uint64_t>(milliseconds);
}

// Calls `pop` with the first of the keys that exists. Within a MULTI or script nothing blocks, and
// `none` writes the reply instead.
absl::Status PopOrBlock(const Call& call, char type, Arguments keys, std::string_view timeout,
                        absl::FunctionRef<void(std::string_view)> pop,
                        void (ReplyWriter::*none)() = &ReplyWriter::NullArray) {
  ASSIGN_OR_RETURN(const uint64_t timeout_ms, ParsePopTimeoutMs(timeout));
  Awaited awaited{.type = type, .group = "", .timeout_ms = timeout_ms};
  for (const std::string_view name : keys) {
    const UserKey key(call.environment, call.database, name);
    const absl::StatusOr<const Record*> found = key.FindOfType(type, Lookup::kPeek);
    if (found.value_or(nullptr) != nullptr) {
      if (call.environment.may_have_left && call.cursor != nullptr) {
        break;
      }
      pop(name);
      return absl::OkStatus();
    }
    // As in Redis, a key that gets another type later does not end the wait.
    if (!found.ok() && (call.cursor == nullptr || call.cursor->empty())) {
      return found.status();
    }
    awaited.keys.push_back(key.stored());
  }
  if (call.cursor == nullptr) {
    (call.reply.*none)();
  } else {
    *call.cursor = "blocked";
    call.environment.records->Block(awaited);
  }
  return absl::OkStatus();
}

void RunPlainPop(const Call& call, const ArgumentList& arguments, ReplyWriter& reply) {
  FindCommand(arguments[0])->run({call.environment, arguments, call.database, reply});
}

// The plain command's name lacks the first letter.
std::string_view PlainPopOf(const Call& call) { return call.arguments[0].substr(1); }

absl::Status BlockingPop(const Call& call, char type) {
  const Arguments keys = call.arguments.subspan(1, call.arguments.size() - 2);
  return PopOrBlock(call, type, keys, call.arguments.back(), [&](std::string_view key) {
    std::string popped;
    ReplyWriter writer(&popped, call.reply.resp3());
    RunPlainPop(call, {PlainPopOf(call), key}, writer);
    // The key joins the array of a member and its score.
    call.reply.Array(type == kListType ? 2 : 3);
    call.reply.Bulk(key);
    call.reply.Raw(std::string_view(popped).substr(type == kListType ? 0 : popped.find('\n') + 1));
  });
}

absl::Status BlockingMultiPop(const Call& call, char type) {
  const Arguments words = call.arguments.subspan(2);
  ASSIGN_OR_RETURN(const MultiPop pop, type == kListType ? ParseMultiPop(words, "left", "right")
                                                         : ParseMultiPop(words, "min", "max"));
  return PopOrBlock(call, type, pop.keys, call.arguments[1], [&](std::string_view key) {
    const std::string count = std::to_string(pop.count);
    RunPlainPop(call, {PlainPopOf(call), "1", key, words[pop.keys.size() + 1], "count", count},
                call.reply);
  });
}

absl::Status BlockingMove(const Call& call) {
  ArgumentList plain(call.arguments.begin(), call.arguments.end() - 1);
  plain[0] = PlainPopOf(call);
  for (const std::string_view end : Arguments(plain).subspan(3)) {
    if (!IsKeyword(end, "left") && !IsKeyword(end, "right")) {
      return SyntaxError();
    }
  }
  return PopOrBlock(
      call, kListType, call.arguments.subspan(1, 1), call.arguments.back(),
      [&](std::string_view /*key*/) { RunPlainPop(call, plain, call.reply); }, &ReplyWriter::Null);
}

}  // namespace

std::optional<uint64_t> PopTimeoutMsOf(const internal::v1::RedisCommand& command) {
  const CommandSpec& spec = *FindCommand(command.arguments(0));
  const auto timeout_ms = ParsePopTimeoutMs(
      command.arguments(spec.keys.count_at != 0 ? 1 : command.arguments_size() - 1));
  return timeout_ms.ok() && !spec.Has(CommandSpec::kNamesStreams) ? std::optional(*timeout_ms)
                                                                  : std::nullopt;
}

std::vector<CommandSpec> BlockingCommands() {
  constexpr CommandSpec::Keys kListed{1, -2, 1};
  constexpr CommandSpec::Keys kCounted{.count_at = 2};
  constexpr uint16_t kInScripts = CommandSpec::kMayBlock;
  constexpr uint16_t kBlocks = CommandSpec::kMayBlock | CommandSpec::kNoScript;
  constexpr std::string_view kSorted = "sorted-set";
  return {
      {"blmove", 6, Replying<BlockingMove>, kWrites, kTwoKeys, kBlocks},
      {"blmpop", -5, Replying<BlockingMultiPop, kListType>, kWrites, kCounted, kInScripts},
      {"blpop", -3, Replying<BlockingPop, kListType>, kWrites, kListed, kBlocks},
      {"brpop", -3, Replying<BlockingPop, kListType>, kWrites, kListed, kBlocks},
      {"brpoplpush", 4, Replying<BlockingMove>, kWrites, kTwoKeys, kBlocks},
      {"bzmpop", -5, Replying<BlockingMultiPop, kSortedSetType>, kWrites, kCounted, kInScripts,
       kSorted},
      {"bzpopmax", -3, Replying<BlockingPop, kSortedSetType>, kWrites, kListed, kBlocks, kSorted},
      {"bzpopmin", -3, Replying<BlockingPop, kSortedSetType>, kWrites, kListed, kBlocks, kSorted},
  };
}

}  // namespace quorate::redis
