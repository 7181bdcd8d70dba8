// The table of Redis commands, and how one runs. Commands do no I/O, and any thread may run them.
#ifndef SERVER_REDIS_COMMAND_H_
#define SERVER_REDIS_COMMAND_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "absl/container/inlined_vector.h"
#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "common/executor.h"
#include "internal/v1/redis.pb.h"
#include "server/redis/arguments.h"
#include "server/redis/records.h"
#include "server/redis/reply_writer.h"

namespace quorate::redis {

// The largest reply to one command, MULTI or script.
inline constexpr size_t kReplyBytesMax = size_t{17} << 20;
// The most work of the commands of one MULTI or script, or of a single one. A step is a byte that a
// pattern or LCS compares, a byte of a collection's page, or 8 bytes of another value.
inline constexpr int64_t kCommandStepsMax = 200'000'000;
// The most memory for the collections of one command, on a node that has plenty.
inline constexpr size_t kHeldBytesMax = size_t{128} << 20;

using ArgumentList = absl::InlinedVector<std::string_view, 8>;
[[nodiscard]] inline ArgumentList ArgumentsOf(const internal::v1::RedisCommand& command) {
  return {command.arguments().begin(), command.arguments().end()};
}

class ScriptRunner;

// The slots from `first` to before `end`.
struct SlotRange {
  [[nodiscard]] bool Contains(uint32_t slot) const { return slot >= first && slot < end; }

  uint32_t first = 0;
  uint32_t end = 0;
};

// What a command may use. Time stands still within a MULTI or script.
struct Environment {
  Records* records = nullptr;
  Random* random = nullptr;
  uint64_t now_us = 0;  // the group time
  WallMicros wall_us = 0;
  size_t value_bytes_max = 0;  // of a stored record
  size_t held_bytes_max = kHeldBytesMax;
  size_t reply_bytes_max = kReplyBytesMax;
  bool* lacks_memory = nullptr;  // if not null, it is set when one of these two is exceeded
  // Set only in a cluster. RunCommand narrows the partition's slots to those of the command.
  std::optional<SlotRange> slots{};
  // As in the ExecuteRequest.
  internal::v1::RedisAccess access = internal::v1::REDIS_ACCESS_STORE;
  std::string_view refusal{};
  bool may_have_left = false;       // the client, so a blocking pop takes no element
  ScriptRunner* scripts = nullptr;  // null: scripts are off
  // RunCommand sets these.
  int64_t* steps_left = nullptr;
  size_t* held_bytes = nullptr;  // see HeldMemory
};

// One run of one command. Its handler writes exactly one reply, unless it leaves a cursor.
struct Call {
  const Environment& environment;
  Arguments arguments;
  uint32_t database = 0;
  ReplyWriter& reply;
  // A long command begins at this cursor, and may stop early by leaving a new one. It clears the
  // cursor when it is done. This is null within a MULTI or script, where a command must finish.
  std::string* cursor = nullptr;
  uint32_t receivers = 0;  // as in RedisCommand
  // A command with kWalksSlots leaves here the first slot that it has not walked, if its reply also
  // depends on the later ones. This is null within a MULTI or script.
  uint32_t* next_slot = nullptr;
};

// Runs EVAL, EVALSHA, their read-only forms and SCRIPT for one keyspace, on one thread. It is an
// interface so that only programs with a Redis port link Lua.
class ScriptRunner {
 public:
  virtual ~ScriptRunner() = default;
  virtual void Run(const Call& call) = 0;
  // Drops what is compiled, and all but a few texts that are not stored.
  virtual void FreeMemory() {}
};
using ScriptRunnerFactory = std::function<std::unique_ptr<ScriptRunner>()>;

// One row of the command table.
struct CommandSpec {
  enum Flag : uint16_t {
    kSession = 1 << 0,        // outside scripts, the client's node answers it
    kNoScript = 1 << 1,       // scripts may not call it
    kNeedsExecutor = 1 << 2,  // it runs on the leader's executor even if it only reads
    kScans = 1 << 3,          // it reads a range or is slow, so it has a request of its own
    kAnyKeyspace = 1 << 4,    // keyspaces without routing = redis offer it too
    kBeforeAuth = 1 << 5,     // it needs no authentication
    kRunsScript = 1 << 6,     // `access` is only an upper bound
    kNamesStreams = 1 << 7,   // its keys are the first half of the arguments after STREAMS
    kMayBlock = 1 << 8,       // see MayBlock
    kWalksSlots = 1 << 9,     // it concerns all keys, so in a cluster it visits several partitions
    kPublishes = 1 << 10,     // its first argument is a channel
    kSubscribes = 1 << 11,    // it changes the connection's subscriptions
    kAlsoWhenFull = 1 << 12,  // it asks to store, but also runs if it may only write
  };
  // Positions in the arguments. A negative `last` counts from the end, and `first` = 0 means none.
  struct Keys {
    int first = 0;
    int last = 0;
    int step = 0;
    int count_at = 0;  // if not 0, this argument counts further keys, which follow it
  };

  [[nodiscard]] bool Has(Flag flag) const { return (flags & flag) != 0; }

  std::string_view name;  // in lower case
  int arity = 0;          // with the name; -n means at least n
  void (*run)(const Call&) = nullptr;
  internal::v1::RedisAccess access = internal::v1::REDIS_ACCESS_READ;
  Keys keys{};
  uint16_t flags = 0;
  std::string_view group{};  // as in Redis's manual: "string", "generic", …
};

// Returns all commands, sorted by name.
[[nodiscard]] std::span<const CommandSpec> CommandTable();
// Ignores case. Returns null for a command that is not in the table.
[[nodiscard]] const CommandSpec* FindCommand(std::string_view name);
// Also checks the number of arguments. An error's message is the reply, such as "ERR unknown …".
[[nodiscard]] absl::StatusOr<const CommandSpec*> CheckCommand(Arguments arguments);
// Returns whether the command waits if it finds nothing, outside a MULTI or script.
[[nodiscard]] bool MayBlock(const CommandSpec& spec, Arguments arguments);
// Passes on each key that the command names, and for EXEC those of its queued commands.
void ForEachKey(
    const internal::v1::RedisCommand& command,
    absl::FunctionRef<void(const CommandSpec& spec, uint32_t database, std::string_view name)>
        take);

// Returns whether the environment's access suffices. Scripts are judged by the commands they call.
[[nodiscard]] bool IsAllowed(const CommandSpec& spec, const Environment& environment);
// Runs a command that CheckCommand has accepted, if it is allowed.
void RunChecked(const CommandSpec& spec, const Call& call);
// Checks and runs one command of a request, which may be an EXEC. For `cursor`, see Call. Returns
// ExecuteResponse.next_slot.
uint32_t RunCommand(const Environment& environment, const internal::v1::RedisCommand& command,
                    ReplyWriter& reply, std::string* cursor);

// These enforce kCommandStepsMax and kReplyBytesMax. They return false if the command must stop,
// for whatever reason; its reply is then dropped.
bool SpendSteps(const Environment& environment, size_t steps);
bool CheckReplyBytes(const Environment& environment, size_t bytes);
// Undoes the command with this error, since it needs more memory than the environment allows.
void ExceedMemory(const Environment& environment, const std::string& error);

// For a command with kAlsoWhenFull: returns the keyspace's refusal if nothing may be added.
absl::Status CheckMayStore(const Environment& environment);

// The handler of EVAL, SCRIPT and the like.
void PassToScripts(const Call& call);

}  // namespace quorate::redis

#endif  // SERVER_REDIS_COMMAND_H_
