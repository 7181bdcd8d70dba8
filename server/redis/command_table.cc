#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "common/status_macros.h"
#include "fmt/format.h"
#include "server/redis/command.h"
#include "server/redis/handlers.h"
#include "server/redis/user_key.h"

namespace quorate::redis {
namespace {

// The other commands of Redis 7.0, each between spaces.
constexpr std::string_view kLackingCommands =
    " acl bgrewriteaof bgsave bitop bitpos debug dump failover fcall fcall_ro "
    "geoadd geodist geohash geopos georadius georadius_ro georadiusbymember georadiusbymember_ro "
    "geosearch geosearchstore lastsave lolwut migrate monitor pfadd pfcount pfdebug pfmerge "
    "pfselftest psync replconf replicaof restore restore-asking save shutdown slaveof sort "
    "sort_ro swapdb sync ";

// Redis checks these along with the command, so that a wrong one aborts a MULTI.
struct Subcommand {
  std::string_view command;
  std::string_view name;
  int arity;
};
constexpr Subcommand kSubcommands[] = {
    {"memory", "help", 2},        {"memory", "usage", -3},   {"object", "encoding", 3},
    {"object", "freq", 3},        {"object", "help", 2},     {"object", "idletime", 3},
    {"object", "refcount", 3},    {"xgroup", "create", -5},  {"xgroup", "createconsumer", 5},
    {"xgroup", "delconsumer", 5}, {"xgroup", "destroy", 4},  {"xgroup", "help", 2},
    {"xgroup", "setid", -5},      {"xinfo", "consumers", 4}, {"xinfo", "groups", 3},
    {"xinfo", "help", 2},         {"xinfo", "stream", -3},
};

void Ping(const Call& call) {
  if (call.arguments.size() > 2) {
    return call.reply.Error(ArityError("ping"));
  }
  call.arguments.size() == 1 ? call.reply.Simple("PONG") : call.reply.Bulk(call.arguments[1]);
}

void Echo(const Call& call) { call.reply.Bulk(call.arguments[1]); }

void Time(const Call& call) {
  call.reply.Array(2);
  call.reply.Bulk(std::to_string(call.environment.wall_us / 1'000'000));
  call.reply.Bulk(std::to_string(call.environment.wall_us % 1'000'000));
}

void WatchKeys(const Call& call) {
  for (size_t i = 1; i < call.arguments.size(); ++i) {
    UserKey(call, i).Watch();
  }
  call.reply.Ok();
}

// RunCommand itself runs EXEC. The other rows without a handler belong to server/front/resp/.
std::vector<CommandSpec> ControlCommands() {
  using enum CommandSpec::Flag;
  constexpr uint16_t kLocal = kSession | kAnyKeyspace;
  constexpr uint16_t kLocalOnly = kLocal | kNoScript;
  constexpr uint16_t kEval = kNeedsExecutor | kNoScript | kRunsScript;
  return {
      {"auth", -2, nullptr, kReads, {}, kLocalOnly | kBeforeAuth, "connection"},
      {"client", -2, nullptr, kReads, {}, kLocalOnly, "connection"},
      {"echo", 2, Echo, kReads, {}, kLocal, "connection"},
      {"hello", -1, nullptr, kReads, {}, kLocalOnly | kBeforeAuth, "connection"},
      {"ping", -1, Ping, kReads, {}, kLocal, "connection"},
      {"quit", -1, nullptr, kReads, {}, kLocalOnly | kBeforeAuth, "connection"},
      {"readonly", 1, nullptr, kReads, {}, kLocalOnly, "connection"},
      {"readwrite", 1, nullptr, kReads, {}, kLocalOnly, "connection"},
      {"reset", 1, nullptr, kReads, {}, kLocalOnly | kBeforeAuth, "connection"},
      {"select", 2, nullptr, kReads, {}, kLocal, "connection"},

      {"discard", 1, nullptr, kReads, {}, kSession | kNoScript, "transactions"},
      {"exec", 1, nullptr, kReads, {}, kNeedsExecutor | kNoScript, "transactions"},
      {"multi", 1, nullptr, kReads, {}, kSession | kNoScript, "transactions"},
      {"unwatch", 1, nullptr, kReads, {}, kSession | kNoScript, "transactions"},
      {"watch", -2, WatchKeys, kReads, kAllKeys, kNeedsExecutor | kNoScript, "transactions"},

      {"eval", -3, PassToScripts, kStores, {.count_at = 2}, kEval, "scripting"},
      {"eval_ro", -3, PassToScripts, kReads, {.count_at = 2}, kEval, "scripting"},
      {"evalsha", -3, PassToScripts, kStores, {.count_at = 2}, kEval, "scripting"},
      {"evalsha_ro", -3, PassToScripts, kReads, {.count_at = 2}, kEval, "scripting"},
      {"function", -2, nullptr, kReads, {}, kLocalOnly, "scripting"},
      {"script", -2, PassToScripts, kStores, {}, kNeedsExecutor | kNoScript, "scripting"},

      {"asking", 1, nullptr, kReads, {}, kLocalOnly, "cluster"},
      {"cluster", -2, nullptr, kReads, {}, kLocalOnly, "cluster"},
      {"sentinel", -2, nullptr, kReads, {}, kLocalOnly, "sentinel"},

      {"command", -1, nullptr, kReads, {}, kLocalOnly},
      {"config", -2, nullptr, kReads, {}, kLocalOnly},
      {"info", -1, nullptr, kReads, {}, kLocalOnly},
      {"latency", -2, nullptr, kReads, {}, kLocalOnly},
      {"module", -2, nullptr, kReads, {}, kLocalOnly},
      {"role", 1, nullptr, kReads, {}, kLocalOnly},
      {"slowlog", -2, nullptr, kReads, {}, kLocalOnly},
      {"time", 1, Time, kReads, {}, kNeedsExecutor},
      {"wait", 3, nullptr, kReads, {}, kLocalOnly, "generic"},
  };
}

std::vector<CommandSpec> AllCommands() {
  std::vector<CommandSpec> table;
  const auto add = [&](const std::vector<CommandSpec>& rows, std::string_view usual_group) {
    for (const CommandSpec& row : rows) {
      table.emplace_back(row).group = row.group.empty() ? usual_group : row.group;
    }
  };
  add(StringCommands(), "string");
  add(LcsCommands(), "string");
  add(BitmapCommands(), "bitmap");
  add(BitFieldCommands(), "bitmap");
  add(HashCommands(), "hash");
  add(ListCommands(), "list");
  add(BlockingCommands(), "list");
  add(SetCommands(), "set");
  add(SortedSetCommands(), "sorted-set");
  add(SortedSetRangeCommands(), "sorted-set");
  add(SortedSetAlgebraCommands(), "sorted-set");
  add(StreamCommands(), "stream");
  add(StreamGroupCommands(), "stream");
  add(StreamClaimCommands(), "stream");
  add(StreamInfoCommands(), "stream");
  add(PublishCommands(), "pubsub");
  add(KeyCommands(), "generic");
  add(ExpiryCommands(), "generic");
  add(ScanCommands(), "generic");
  add(ControlCommands(), "server");
  std::ranges::sort(table, {}, &CommandSpec::name);
  return table;
}

absl::Status UnknownCommandError(Arguments arguments) {
  const std::string_view name = arguments.empty() ? "" : Excerpt(arguments[0]);
  if (!name.contains(' ') && kLackingCommands.contains(fmt::format(" {} ", LowerCase(name)))) {
    return CommandError(
        fmt::format("ERR unknown command '{}': Quorate does not support this Redis command", name));
  }
  std::string quoted;
  for (size_t i = 1; i < arguments.size() && quoted.size() < kExcerptBytesMax; ++i) {
    quoted += fmt::format("'{}' ", Excerpt(arguments[i], kExcerptBytesMax - quoted.size()));
  }
  return CommandError(
      fmt::format("ERR unknown command '{}', with args beginning with: {}", name, quoted));
}

bool HasArity(Arguments arguments, int arity) {
  return arity < 0 ? std::ssize(arguments) >= -arity : std::ssize(arguments) == arity;
}

absl::Status CheckSubcommand(std::string_view command, Arguments arguments) {
  bool needs_one = false;
  for (const Subcommand& row : kSubcommands) {
    if (row.command != command) {
      continue;
    }
    needs_one = true;
    if (IsKeyword(arguments[1], row.name)) {
      return HasArity(arguments, row.arity) ? absl::OkStatus()
                                            : ArityError(fmt::format("{}|{}", command, row.name));
    }
  }
  return needs_one ? UnknownSubcommandError(arguments) : absl::OkStatus();
}

// A name's first eight bytes in lower case, as a number that sorts like the name.
uint64_t NameHead(std::string_view name) {
  uint64_t head = 0;
  for (size_t i = 0; i < sizeof(head); ++i) {
    head = head << 8 | (i < name.size() ? static_cast<uint8_t>(absl::ascii_tolower(name[i])) : 0);
  }
  return head;
}

}  // namespace

std::span<const CommandSpec> CommandTable() {
  static const auto* const kTable = new std::vector<CommandSpec>(AllCommands());
  return *kTable;
}

// Several layers look up each command, so this compares numbers and allocates nothing.
const CommandSpec* FindCommand(std::string_view name) {
  const std::span<const CommandSpec> table = CommandTable();
  static const auto& heads = *[&] {
    auto* all = new std::vector<uint64_t>;
    for (const CommandSpec& spec : table) {
      all->push_back(NameHead(spec.name));
    }
    return all;
  }();
  const uint64_t head = NameHead(name);
  for (auto at = std::ranges::lower_bound(heads, head); at != heads.end() && *at == head; ++at) {
    if (const CommandSpec& spec = table[at - heads.begin()]; IsKeyword(name, spec.name)) {
      return &spec;
    }
  }
  return nullptr;
}

absl::StatusOr<const CommandSpec*> CheckCommand(Arguments arguments) {
  const CommandSpec* spec = arguments.empty() ? nullptr : FindCommand(arguments[0]);
  if (spec == nullptr) {
    return UnknownCommandError(arguments);
  }
  if (!HasArity(arguments, spec->arity)) {
    return ArityError(spec->name);
  }
  RETURN_IF_ERROR(CheckSubcommand(spec->name, arguments));
  return spec;
}

}  // namespace quorate::redis
