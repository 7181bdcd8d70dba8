#include "server/redis/scripts/interpreter.h"

#include <algorithm>
#include <utility>

#include "common/check.h"
#include "fmt/format.h"
#include "server/redis/scripts/conversion.h"
#include "server/redis/scripts/libraries.h"

namespace quorate::redis::scripts {
namespace {

constexpr size_t kCompiledScriptsMax = 4096;
constexpr size_t kCompiledBytesMax = size_t{16} << 20;
constexpr size_t kIdleGarbageBytes = size_t{1} << 20;
constexpr size_t kErrorBytesMax = size_t{64} << 10;

std::string_view TakeUntil(std::string_view& rest, std::string_view separators) {
  const std::string_view word = rest.substr(0, rest.find_first_of(separators));
  rest.remove_prefix(std::min(word.size() + 1, rest.size()));
  return word;
}

// Removes the shebang but not its line break, so lines keep their numbers. Returns an error, or
// nothing.
std::string TakeShebang(std::string_view& text, CompiledScript& script) {
  script.has_shebang = text.starts_with("#!");
  if (!script.has_shebang) {
    return "";
  }
  std::string_view line = text.substr(0, text.find('\n'));
  text.remove_prefix(line.size());
  if (text.empty()) {
    return "ERR Invalid script shebang";
  }
  constexpr std::string_view kSpaces = " \t\r";
  if (const std::string_view engine = TakeUntil(line, kSpaces); engine != "#!lua") {
    return fmt::format("ERR Unexpected engine in script shebang: {}", engine);
  }
  while (!line.empty()) {
    std::string_view option = TakeUntil(line, kSpaces);
    if (!option.empty() && !option.starts_with("flags=")) {
      return fmt::format("ERR Unknown lua shebang option: {}", option);
    }
    for (TakeUntil(option, "="); !option.empty();) {
      const std::string_view flag = TakeUntil(option, ",");
      if (flag == "no-writes") {
        script.no_writes = true;
      } else if (flag == "allow-oom") {
        script.allow_oom = true;
      } else if (flag != "allow-stale" && flag != "no-cluster" && flag != "allow-cross-slot-keys") {
        return fmt::format("ERR Unexpected flag in script shebang: {}", flag);
      }
    }
  }
  return "";
}

// Gives the compiler its text in pieces, so that the limits apply in between.
const char* ReadScript(lua_State* lua, void* data, size_t* size) {
  std::string_view& rest = *static_cast<std::string_view*>(data);
  const std::string_view piece = rest.substr(0, 4096);
  rest.remove_prefix(piece.size());
  Charge(lua, piece.size());
  *size = piece.size();
  return piece.data();
}

// Skips the frames of C functions, of which table.sort has two.
int NoteErrorPlace(lua_State* lua) {
  lua_Debug frame;
  for (int level = 1; level <= 3 && lua_getstack(lua, level, &frame) != 0; ++level) {
    lua_getinfo(lua, "Sl", &frame);
    RunOf(lua).error_place = fmt::format("{}:{}", frame.source, frame.currentline);
    if (std::string_view(frame.what) != "C") {
      break;
    }
  }
  return 1;
}

// Returns the reply for the error on top of the stack.
std::string DescribeError(lua_State* lua, std::string_view sha) {
  std::string error;
  if (!lua_istable(lua, -1)) {
    error = "ERR ";
    lua_getglobal(lua, "tostring");
    lua_insert(lua, -2);
    lua_call(lua, 1, 1);
  } else if (PushRawField(lua, -1, "err") != LUA_TSTRING) {
    lua_pushliteral(lua, "ERR unknown error");
  }
  error += std::string_view(lua_tostring(lua, -1)).substr(0, kErrorBytesMax);
  const std::string& place = RunOf(lua).error_place;
  return place.empty() ? error : fmt::format("{} script: {}, on {}.", error, sha, place);
}

void PushStrings(lua_State* lua, Arguments strings) {
  lua_createtable(lua, static_cast<int>(strings.size()), 0);
  int index = 0;
  for (const std::string_view text : strings) {
    PushString(lua, text);
    lua_rawseti(lua, -2, ++index);
  }
}

int CallWork(lua_State* lua) {
  (*static_cast<absl::FunctionRef<void()>*>(lua_touserdata(lua, 1)))();
  return 0;
}

}  // namespace

Interpreter::Interpreter(uint64_t steps_max) : steps_max_(steps_max), lua_(NewLuaState(&context_)) {
  const bool opened = Protect([this] {
    OpenSandbox(lua_);
    globals_ = luaL_ref(lua_, LUA_REGISTRYINDEX);
    // Each collection runs to its end. In small steps it would fall far behind large strings.
    lua_gc(lua_, LUA_GCSETSTEPMUL, 0);
  });
  QUORATE_CHECK(opened);
}

const CompiledScript* Interpreter::Compile(const Call& call, const std::string& sha,
                                           std::string_view text) {
  if (const auto found = scripts_.find(sha); found != scripts_.end()) {
    return &found->second;
  }
  // The text may be that of a record, which is valid only until the records' next call.
  const std::string copy(text);
  text = copy;
  CompiledScript script{.sha = sha, .text_bytes = text.size()};
  if (const std::string error = TakeShebang(text, script); !error.empty()) {
    call.reply.Error(error);
    return nullptr;
  }
  WithinLimits(call, [&] {
    // The compiler does not keep this name from being collected (CVE-2025-49844). The stack does.
    lua_pushliteral(lua_, "@user_script");
    if (text.starts_with(LUA_SIGNATURE[0])) {  // Lua would take it for bytecode.
      lua_pushliteral(lua_, "user_script:1: unexpected symbol near 'char(27)'");
    } else if (lua_load(lua_, ReadScript, &text, lua_tostring(lua_, -1)) == 0) {
      script.function = luaL_ref(lua_, LUA_REGISTRYINDEX);
      return;
    }
    call.reply.Error(fmt::format("ERR Error compiling script (new function): {}",
                                 StringAt(lua_, -1).substr(0, kErrorBytesMax)));
  });
  return script.function == LUA_NOREF ? nullptr
                                      : &scripts_.emplace(sha, std::move(script)).first->second;
}

void Interpreter::Run(const Call& call, const CompiledScript& script, size_t keys, bool read_only) {
  WithinLimits(call, [&] {
    context_.run.read_only = read_only || script.no_writes;
    context_.run.largest_bytes += script.text_bytes;  // for its constants
    PushStrings(lua_, call.arguments.subspan(3, keys));
    SetGlobal("KEYS");
    PushStrings(lua_, call.arguments.subspan(3 + keys));
    SetGlobal("ARGV");
    lua_pushcfunction(lua_, NoteErrorPlace);
    lua_rawgeti(lua_, LUA_REGISTRYINDEX, script.function);
    lua_sethook(lua_, nullptr, 0, 0);  // This drops the count of the last run.
    CountInstructions(lua_);
    if (lua_pcall(lua_, 0, 1, -2) == 0) {
      PopReply(lua_, call.reply);
    } else if (call.environment.records->status().ok()) {
      call.reply.Error(DescribeError(lua_, script.sha));
    }
  });
}

bool Interpreter::NeedsReplacing() const {
  return broken_ || scripts_.size() > kCompiledScriptsMax || live_bytes_ > kCompiledBytesMax;
}

bool Interpreter::Protect(absl::FunctionRef<void()> work) {
  const bool done = lua_cpcall(lua_, CallWork, &work) == 0;
  lua_settop(lua_, 0);
  return done;
}

void Interpreter::WithinLimits(const Call& call, absl::FunctionRef<void()> work) {
  context_.run = {.environment = &call.environment,
                  .steps_max = steps_max_,
                  .bytes_max = context_.bytes + kRunBytesMax,
                  .database = call.database};
  if (!Protect(work)) {
    // The first failure stays, so a limit keeps its own error.
    call.environment.records->ExceedLimit("ERR Lua failed, and the script was undone");
  }
  context_.run.environment = nullptr;
  broken_ |= !Protect([this] {
    for (const char* name : {"KEYS", "ARGV"}) {
      lua_pushboolean(lua_, 0);
      SetGlobal(name);
    }
    if (context_.run.json_settings_changed) {
      PushJsonLibrary(lua_);
      MakeReadOnly(lua_);
      SetGlobal("cjson");
    }
    if (context_.bytes > 2 * live_bytes_ + kIdleGarbageBytes) {
      lua_gc(lua_, LUA_GCCOLLECT, 0);
      live_bytes_ = context_.bytes;
    }
  });
}

void Interpreter::SetGlobal(const char* name) {
  lua_rawgeti(lua_, LUA_REGISTRYINDEX, globals_);
  lua_insert(lua_, -2);
  lua_setfield(lua_, -2, name);
  lua_pop(lua_, 1);
}

}  // namespace quorate::redis::scripts
