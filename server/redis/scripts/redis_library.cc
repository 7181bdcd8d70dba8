#include <utility>

#include "fmt/format.h"
#include "server/redis/arguments.h"
#include "server/redis/script_digest.h"
#include "server/redis/scripts/conversion.h"
#include "server/redis/scripts/libraries.h"
#include "server/redis/streams/stream_read.h"
#include "server/runtime/log.h"

namespace quorate::redis::scripts {
namespace {

constexpr uint64_t kStepsPerCommand = 30;
constexpr uint64_t kStepsPerRecord = 100;
constexpr size_t kLoggedBytesMax = 1000;

// Counts the work of one command of a script. Its arguments and reply do not show that: an APPEND
// of one byte copies the whole value. It raises no Lua error.
class CountedRecords final : public Records {
 public:
  explicit CountedRecords(ScriptRun& run) : run_(run), records_(*run.environment->records) {}

  const Record* Find(std::string_view key, Lookup lookup) override {
    const Record* record = records_.Find(key, lookup);
    Count(1, record == nullptr ? 0 : record->value.size());
    return record;
  }
  void Put(std::string_view key, Record record) override {
    const size_t bytes = record.value.size();
    records_.Put(key, std::move(record));
    Count(1, bytes);
  }
  void Remove(std::string_view key) override {
    records_.Remove(key);
    Count(1, 0);
  }
  RecordPage Scan(std::string_view begin, std::string_view end, size_t limit) override {
    RecordPage page = records_.Scan(begin, end, limit);
    Count(10 + page.entries.size() / 2, 0);
    return page;
  }
  void CheckCaller() override {
    records_.CheckCaller();
    Count(0, 0);
  }
  void Publish(std::string_view channel, std::string_view payload) override {
    records_.Publish(channel, payload);
    Count(1, payload.size());
  }
  void Watch(std::string_view key) override { records_.Watch(key); }
  bool IsUnchanged(const internal::v1::WatchedKey& watched) const override {
    return records_.IsUnchanged(watched);
  }

 private:
  void Count(size_t records, size_t bytes) {
    run_.steps += records * kStepsPerRecord + bytes / kCopiedBytesPerStep;
    Fail(records_.status());
  }

  ScriptRun& run_;
  Records& records_;
};

int RaiseReply(lua_State* lua, std::string_view error) {
  PushErrorTable(lua, error);
  return lua_error(lua);
}

// Returns an error, or nothing. The arguments point into Lua's stack.
std::string_view ReadCommand(lua_State* lua, ArgumentList& arguments) {
  const int count = lua_gettop(lua);
  for (int i = 1; i <= count; ++i) {
    if (lua_type(lua, i) == LUA_TNUMBER) {
      // Lua's own conversion keeps only 14 digits.
      const double number = lua_tonumber(lua, i);
      const bool integer =
          number > 0 && number < 1e17 && static_cast<double>(TruncateNumber(number)) == number;
      PushString(lua,
                 integer ? fmt::to_string(TruncateNumber(number)) : fmt::format("{:.17g}", number));
      lua_replace(lua, i);
    } else if (lua_type(lua, i) != LUA_TSTRING) {
      return "ERR Lua redis lib command arguments must be strings or integers";
    }
    arguments.push_back(StringAt(lua, i));
    Charge(lua, 5 + arguments.back().size() / kCopiedBytesPerStep);
  }
  return count == 0 ? "ERR Please specify at least one argument for this redis lib call" : "";
}

void SelectInScript(ScriptRun& run, std::string_view text, ReplyWriter& reply) {
  const absl::StatusOr<uint32_t> database = ParseDatabase(text);
  if (!database.ok()) {
    reply.Error(database.status());
  } else if (*database != 0 && run.environment->slots) {
    reply.Error("ERR SELECT is not allowed in cluster mode");
  } else {
    run.database = *database;
    reply.Ok();
  }
}

void RunCounted(ScriptRun& run, const CommandSpec& spec, Arguments arguments, ReplyWriter& reply) {
  Environment environment = *run.environment;
  Records& records = *environment.records;
  if (IsAllowed(spec, environment)) {
    run.has_written |= spec.access != internal::v1::REDIS_ACCESS_READ;
  } else if (run.has_written) {
    // Scripts count on not being cut off here: one may have taken a job that it now puts elsewhere.
    records.ExceedLimit(std::string(environment.refusal));
    return;
  }
  CountedRecords counted(run);
  environment.records = &counted;
  RunChecked(spec, {.environment = environment,
                    .arguments = arguments,
                    .database = run.database,
                    .reply = reply});
  if (!counted.status().ok() && records.status().ok()) {
    records.ExceedLimit(std::string(counted.status().message()));
  }
  records.CheckCaller();
}

void RunInScript(ScriptRun& run, Arguments arguments, ReplyWriter& reply) {
  const absl::StatusOr<const CommandSpec*> checked = CheckCommand(arguments);
  if (!checked.ok()) {
    reply.Error(FindCommand(arguments[0]) == nullptr
                    ? "ERR Unknown Redis command called from script"
                    : "ERR Wrong number of args calling Redis command from script");
    return;
  }
  const CommandSpec& spec = **checked;
  if (spec.name == "select") {
    SelectInScript(run, arguments[1], reply);
  } else if (spec.Has(CommandSpec::kNoScript) || spec.run == nullptr) {
    reply.Error("ERR This Redis command is not allowed from script");
  } else if (run.read_only && spec.access != internal::v1::REDIS_ACCESS_READ) {
    reply.Error("ERR Write commands are not allowed from read-only scripts.");
  } else if (const absl::Status read = CheckStreamReadInScript(spec, arguments); !read.ok()) {
    reply.Error(read);
  } else {
    RunCounted(run, spec, arguments, reply);
  }
}

template <bool kRaisesErrors>
int CallCommand(lua_State* lua) {
  ScriptRun& run = RunOf(lua);
  std::string encoded;
  ReplyWriter reply(&encoded, run.resp3);
  ArgumentList arguments;
  if (const std::string_view error = ReadCommand(lua, arguments); !error.empty()) {
    reply.Error(error);
  } else {
    RunInScript(run, arguments, reply);
  }
  Charge(lua, kStepsPerCommand);
  lua_settop(lua, 0);
  std::string_view rest = encoded;
  PushReply(lua, rest);
  return kRaisesErrors && encoded.front() == '-' ? lua_error(lua) : 1;
}

int MayCallCommand(lua_State* lua) {
  ArgumentList arguments;
  if (const std::string_view error = ReadCommand(lua, arguments); !error.empty()) {
    return RaiseReply(lua, error);
  }
  const CommandSpec* spec = FindCommand(arguments[0]);
  if (spec == nullptr) {
    return RaiseReply(lua, "ERR Invalid command passed to redis.acl_check_cmd()");
  }
  lua_pushboolean(lua, spec->access <= RunOf(lua).environment->access);
  return 1;
}

template <bool kIsError>
int MakeReplyTable(lua_State* lua) {
  if (lua_gettop(lua) != 1 || lua_type(lua, 1) != LUA_TSTRING) {
    PushErrorTable(lua, "ERR wrong number or type of arguments");
  } else if (kIsError) {
    const std::string_view text = StringAt(lua, 1);
    PushErrorTable(lua, text.substr(text.starts_with('-') ? 1 : 0));
  } else {
    WrapInTable(lua, "ok");
  }
  return 1;
}

int HashString(lua_State* lua) {
  if (lua_gettop(lua) != 1) {
    return RaiseReply(lua, "ERR wrong number of arguments");
  }
  const std::string_view bytes = lua_isstring(lua, 1) != 0 ? StringAt(lua, 1) : "";
  Charge(lua, 80 + bytes.size() / kParsedBytesPerStep);
  PushString(lua, Sha1Hex(bytes));
  return 1;
}

int SetProtocol(lua_State* lua) {
  if (lua_gettop(lua) != 1) {
    return RaiseReply(lua, "ERR redis.setresp() requires one argument.");
  }
  const lua_Integer version = lua_tointeger(lua, 1);
  if (version != 2 && version != 3) {
    return RaiseReply(lua, "ERR RESP version must be 2 or 3.");
  }
  RunOf(lua).resp3 = version == 3;
  return 0;
}

// All levels become debug, so that scripts cannot flood the node's log.
int LogFromScript(lua_State* lua) {
  if (lua_gettop(lua) < 2) {
    return RaiseReply(lua, "ERR redis.log() requires two arguments or more.");
  }
  if (lua_isnumber(lua, 1) == 0) {
    return RaiseReply(lua, "ERR First argument must be a number (log level).");
  }
  if (lua_tointeger(lua, 1) < 0 || lua_tointeger(lua, 1) > 3) {
    return RaiseReply(lua, "ERR Invalid debug level.");
  }
  Charge(lua, 500);
  std::string line;
  for (int i = 2; i <= lua_gettop(lua) && line.size() < kLoggedBytesMax; ++i) {
    if (lua_isstring(lua, i) != 0) {
      line += i == 2 ? "" : " ";
      line += StringAt(lua, i).substr(0, kLoggedBytesMax - line.size());
    }
  }
  LogDebug("a script called redis.log", {{"text", line}});
  return 0;
}

// These two change nothing, since all effects are replicated.
int ReplicateCommands(lua_State* lua) {
  lua_pushboolean(lua, 1);
  return 1;
}

int SetReplication(lua_State* lua) {
  if (lua_gettop(lua) != 1) {
    return RaiseReply(lua, "ERR redis.set_repl() requires two arguments.");
  }
  if (lua_tointeger(lua, 1) < 0 || lua_tointeger(lua, 1) > 3) {
    return RaiseReply(
        lua, "ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.");
  }
  return 0;
}

int IgnoreDebugging(lua_State*) { return 0; }

}  // namespace

void PushRedisLibrary(lua_State* lua) {
  lua_newtable(lua);
  SetFunctions(lua, {{"acl_check_cmd", MayCallCommand},
                     {"breakpoint", IgnoreDebugging},
                     {"call", CallCommand<true>},
                     {"debug", IgnoreDebugging},
                     {"error_reply", MakeReplyTable<true>},
                     {"log", LogFromScript},
                     {"pcall", CallCommand<false>},
                     {"replicate_commands", ReplicateCommands},
                     {"set_repl", SetReplication},
                     {"setresp", SetProtocol},
                     {"sha1hex", HashString},
                     {"status_reply", MakeReplyTable<false>}});
  constexpr std::pair<const char*, int> kConstants[] = {
      {"LOG_DEBUG", 0},  {"LOG_VERBOSE", 1},
      {"LOG_NOTICE", 2}, {"LOG_WARNING", 3},
      {"REPL_NONE", 0},  {"REPL_AOF", 1},
      {"REPL_SLAVE", 2}, {"REPL_REPLICA", 2},
      {"REPL_ALL", 3},   {"REDIS_VERSION_NUM", 0x07000F}};
  for (const auto& [name, value] : kConstants) {
    lua_pushinteger(lua, value);
    lua_setfield(lua, -2, name);
  }
  lua_pushliteral(lua, "7.0.15");
  lua_setfield(lua, -2, "REDIS_VERSION");
}

}  // namespace quorate::redis::scripts
