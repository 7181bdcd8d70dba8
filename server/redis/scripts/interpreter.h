#ifndef SERVER_REDIS_SCRIPTS_INTERPRETER_H_
#define SERVER_REDIS_SCRIPTS_INTERPRETER_H_

#include <string>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "absl/functional/function_ref.h"
#include "server/redis/scripts/lua_context.h"

namespace quorate::redis::scripts {

// A script in an Interpreter, with the flags of its first line ("#!lua flags=…").
struct CompiledScript {
  std::string sha{};
  size_t text_bytes = 0;
  int function = LUA_NOREF;
  bool has_shebang = false;
  bool no_writes = false;
  bool allow_oom = false;
};

// A Lua state and its compiled scripts. Scripts can change nothing in it that outlasts their run.
// A runner owns it, and uses it on one thread.
class Interpreter {
 public:
  explicit Interpreter(uint64_t steps_max);
  Interpreter(const Interpreter&) = delete;
  Interpreter& operator=(const Interpreter&) = delete;
  ~Interpreter() { lua_close(lua_); }

  // Compiles the text unless its `sha` is known. It returns null after replying with an error, or
  // if the records have failed. The pointer is valid until the next call of this method.
  [[nodiscard]] const CompiledScript* Compile(const Call& call, const std::string& sha,
                                              std::string_view text);
  // Runs the script with the arguments of an EVAL, and replies.
  void Run(const Call& call, const CompiledScript& script, size_t keys, bool read_only);
  // If so, it holds too much, or Lua itself has failed. The owner must then destroy it.
  [[nodiscard]] bool NeedsReplacing() const;

 private:
  [[nodiscard]] bool Protect(absl::FunctionRef<void()> work);
  void WithinLimits(const Call& call, absl::FunctionRef<void()> work);
  // Pops the value.
  void SetGlobal(const char* name);

  uint64_t steps_max_;
  LuaContext context_;
  lua_State* lua_;
  int globals_ = LUA_NOREF;
  size_t live_bytes_ = 0;  // after our last collection
  bool broken_ = false;
  absl::flat_hash_map<std::string, CompiledScript> scripts_;
};

}  // namespace quorate::redis::scripts

#endif  // SERVER_REDIS_SCRIPTS_INTERPRETER_H_
