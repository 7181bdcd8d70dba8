#include "server/redis/scripts/lua_runner.h"

#include <deque>
#include <string>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "fmt/format.h"
#include "server/redis/arguments.h"
#include "server/redis/script_digest.h"
#include "server/redis/scripts/interpreter.h"
#include "server/redis/scripts/libraries.h"
#include "server/redis/stored_key.h"

namespace quorate::redis {
namespace {

constexpr uint64_t kEvalScriptTtlUs = uint64_t{24} * 3600 * 1'000'000;
constexpr size_t kShaDigits = 40;
constexpr size_t kUnstoredScriptsMax = 1024;
constexpr size_t kUnstoredBytesMax = size_t{8} << 20;
constexpr size_t kFlushedScriptsPerPage = 1024;

bool MayStoreScripts(const Environment& environment) {
  return environment.access == internal::v1::REDIS_ACCESS_STORE;
}

void WriteScriptHelp(ReplyWriter& reply) {
  constexpr std::string_view kLines[] = {
      "SCRIPT <subcommand> [<arg> [value] [opt] ...]. Subcommands are:",
      "EXISTS <sha1> [<sha1> ...]",
      "    Tell which of the scripts are known.",
      "FLUSH [ASYNC|SYNC]",
      "    Delete all scripts.",
      "KILL",
      "    Do nothing, since a script that runs too long is undone.",
      "LOAD <script>",
      "    Store a script without running it.",
      "HELP",
      "    Print this help."};
  reply.Array(std::size(kLines));
  for (const std::string_view line : kLines) {
    reply.Simple(line);
  }
}

// Keeps the scripts of one keyspace. A script is known if it has a record, or is among the last
// that could not be stored. Being compiled does not count, since its command may have been undone.
class LuaRunner final : public ScriptRunner {
 public:
  explicit LuaRunner(uint64_t steps_max) : steps_max_(steps_max) {}

  void Run(const Call& call) override {
    const std::string name = LowerCase(call.arguments[0]);
    if (name == "script") {
      RunSubcommand(call);
    } else {
      Evaluate(call, name);
    }
    if (interpreter_ != nullptr && interpreter_->NeedsReplacing()) {
      interpreter_.reset();
    }
  }

  void FreeMemory() override {
    interpreter_.reset();
    while (unstored_bytes_ > kUnstoredBytesMax / 32) {
      ForgetOldest();
    }
  }

 private:
  scripts::Interpreter& interpreter() {
    if (interpreter_ == nullptr) {
      interpreter_ = std::make_unique<scripts::Interpreter>(steps_max_);
    }
    return *interpreter_;
  }

  void Evaluate(const Call& call, std::string_view name) {
    const absl::StatusOr<int64_t> keys = ParseInteger(call.arguments[2]);
    if (!keys.ok()) {
      return call.reply.Error(keys.status());
    }
    if (*keys < 0 || *keys > std::ssize(call.arguments) - 3) {
      return call.reply.Error(*keys < 0
                                  ? "ERR Number of keys can't be negative"
                                  : "ERR Number of keys can't be greater than number of args");
    }
    const scripts::CompiledScript* script = name.starts_with("evalsha")
                                                ? CompileKnown(call)
                                                : Add(call, call.arguments[1], /*expires=*/true);
    if (script == nullptr) {
      return;
    }
    const bool read_only = name.ends_with("_ro");
    if (script->has_shebang && !script->no_writes) {
      if (read_only) {
        return call.reply.Error("ERR Can not execute a script with write flag using *_ro command.");
      }
      if (!script->allow_oom && !MayStoreScripts(call.environment)) {
        return call.reply.Error(call.environment.refusal);
      }
    }
    interpreter().Run(call, *script, *keys, read_only);
  }

  const scripts::CompiledScript* CompileKnown(const Call& call) {
    const std::string sha = LowerCase(call.arguments[1]);
    const std::string* text = FindText(call.environment, sha);
    if (text == nullptr) {
      call.reply.Error("NOSCRIPT No matching script. Please use EVAL.");
      return nullptr;
    }
    return interpreter().Compile(call, sha, *text);
  }

  // Renews the ttl of a script in use: clients cannot recover from NOSCRIPT within a MULTI.
  static const Record* FindRecord(const Environment& environment, const std::string& key) {
    const Record* record = environment.records->Find(key, Lookup::kPeek);
    if (record == nullptr || record->due_us == 0 ||
        record->due_us > environment.now_us + kEvalScriptTtlUs / 2 ||
        !MayStoreScripts(environment)) {
      return record;
    }
    environment.records->Put(key, {record->value, environment.now_us + kEvalScriptTtlUs});
    return environment.records->Find(key, Lookup::kPeek);
  }

  const std::string* FindText(const Environment& environment, const std::string& sha) const {
    if (sha.size() != kShaDigits) {
      return nullptr;
    }
    if (const Record* record = FindRecord(environment, kScriptKind + sha)) {
      return &record->value;
    }
    const auto found = unstored_.find(sha);
    return found == unstored_.end() ? nullptr : &found->second;
  }

  const scripts::CompiledScript* Add(const Call& call, std::string_view text, bool expires) {
    const Environment& environment = call.environment;
    if (text.size() > environment.value_bytes_max) {
      call.reply.Error(fmt::format("ERR the script has {} bytes, and the limit is {}", text.size(),
                                   environment.value_bytes_max));
      return nullptr;
    }
    const std::string sha = Sha1Hex(text);
    const scripts::CompiledScript* script = interpreter().Compile(call, sha, text);
    // A script belongs to no slot, so in a cluster the clients' nodes keep the texts.
    if (script == nullptr || environment.slots) {
      return script;
    }
    const std::string key = kScriptKind + sha;
    const Record* record = FindRecord(environment, key);
    if (!MayStoreScripts(environment)) {
      KeepUnstored(sha, text);
    } else if (record == nullptr || (!expires && record->due_us != 0)) {
      environment.records->Put(
          key, {std::string(text), expires ? environment.now_us + kEvalScriptTtlUs : 0});
    }
    return script;
  }

  void KeepUnstored(const std::string& sha, std::string_view text) {
    if (unstored_.contains(sha)) {
      return;
    }
    while (unstored_.size() == kUnstoredScriptsMax ||
           (!unstored_.empty() && unstored_bytes_ + text.size() > kUnstoredBytesMax)) {
      ForgetOldest();
    }
    unstored_.emplace(sha, text);
    unstored_order_.push_back(sha);
    unstored_bytes_ += text.size();
  }

  void ForgetOldest() {
    unstored_bytes_ -= unstored_.at(unstored_order_.front()).size();
    unstored_.erase(unstored_order_.front());
    unstored_order_.pop_front();
  }

  void RunSubcommand(const Call& call) {
    const std::string name = LowerCase(call.arguments[1]);
    const Arguments rest = call.arguments.subspan(2);
    if (name == "load" && rest.size() == 1) {
      if (const scripts::CompiledScript* script = Add(call, rest[0], /*expires=*/false)) {
        call.reply.Bulk(script->sha);
      }
    } else if (name == "exists" && !rest.empty()) {
      call.reply.Array(rest.size());
      for (const std::string_view sha : rest) {
        call.reply.Integer(FindText(call.environment, LowerCase(sha)) == nullptr ? 0 : 1);
      }
    } else if (name == "flush") {
      Flush(call, rest);
    } else if (name == "kill" && rest.empty()) {
      call.reply.Error("NOTBUSY No scripts in execution right now.");
    } else if (name == "help" && rest.empty()) {
      WriteScriptHelp(call.reply);
    } else if (name == "debug") {
      call.reply.Error("ERR Quorate does not support SCRIPT DEBUG");
    } else if (name == "load" || name == "exists" || name == "kill" || name == "help") {
      call.reply.Error(ArityError("script|" + name));
    } else {
      call.reply.Error(UnknownSubcommandError(call.arguments));
    }
  }

  void Flush(const Call& call, Arguments options) {
    if (options.size() > 1 || (options.size() == 1 && !IsKeyword(options[0], "sync") &&
                               !IsKeyword(options[0], "async"))) {
      return call.reply.Error("ERR SCRIPT FLUSH only support SYNC|ASYNC option");
    }
    if (call.environment.access == internal::v1::REDIS_ACCESS_READ) {
      return call.reply.Error(call.environment.refusal);
    }
    Records& records = *call.environment.records;
    const std::string end(1, kScriptKind + 1);
    std::string next = call.cursor != nullptr && call.cursor->starts_with(kScriptKind)
                           ? *call.cursor
                           : std::string(1, kScriptKind);
    do {
      const RecordPage page = records.Scan(next, end, kFlushedScriptsPerPage);
      for (const RecordPage::Entry& entry : page.entries) {
        records.Remove(entry.key);
      }
      next = page.next;
    } while (call.cursor == nullptr && !next.empty() && records.status().ok());
    if (call.cursor != nullptr) {
      *call.cursor = next;
    }
    if (next.empty() && records.status().ok()) {
      while (!unstored_.empty()) {
        ForgetOldest();
      }
      interpreter_.reset();
      call.reply.Ok();
    }
  }

  uint64_t steps_max_;
  std::unique_ptr<scripts::Interpreter> interpreter_;       // null until it is needed
  absl::flat_hash_map<std::string, std::string> unstored_;  // texts by their SHA-1
  std::deque<std::string> unstored_order_;                  // the oldest comes first
  size_t unstored_bytes_ = 0;
};

}  // namespace

std::unique_ptr<ScriptRunner> NewLuaRunner() { return NewLuaRunnerWithSteps(scripts::kStepsMax); }

std::unique_ptr<ScriptRunner> NewLuaRunnerWithSteps(uint64_t steps_max) {
  return std::make_unique<LuaRunner>(steps_max);
}

}  // namespace quorate::redis
