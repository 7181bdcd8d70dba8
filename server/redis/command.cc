#include "server/redis/command.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "common/routing_key.h"
#include "fmt/format.h"

namespace quorate::redis {
namespace {

std::string_view RefusalOf(const Environment& environment) {
  return environment.refusal.empty() ? "NOPERM this request may not write" : environment.refusal;
}

// Returns the keys whose positions depend on other arguments.
CommandSpec::Keys MovableKeys(const CommandSpec& spec, const internal::v1::RedisCommand& command) {
  const int count = command.arguments_size();
  if (const int at = spec.keys.count_at; at != 0 && at < count) {
    const int64_t keys = ParseInteger(command.arguments(at)).value_or(0);
    return {at + 1, at + static_cast<int>(keys < 0 || keys >= count - at ? 0 : keys), 1};
  }
  for (int i = 1; spec.Has(CommandSpec::kNamesStreams) && i < count;
       i += IsKeyword(command.arguments(i), "group") ? 3 : 1) {
    if (IsKeyword(command.arguments(i), "streams")) {
      return {i + 1, i + (count - i - 1) / 2, 1};
    }
  }
  return {};
}

void RunTransaction(const Environment& environment, const internal::v1::RedisCommand& exec,
                    ReplyWriter& reply) {
  std::vector<const CommandSpec*> specs;  // null: the client's node has answered
  for (const internal::v1::RedisCommand& command : exec.queued()) {
    const auto spec = command.arguments().empty() ? nullptr : CheckCommand(ArgumentsOf(command));
    if (!spec.ok()) {
      return reply.Error("EXECABORT Transaction discarded because of previous errors.");
    }
    if (*spec != nullptr && !IsAllowed(**spec, environment)) {
      return reply.Error(
          fmt::format("EXECABORT Transaction discarded because of: {}", RefusalOf(environment)));
    }
    specs.push_back(*spec);
  }
  for (const internal::v1::WatchedKey& watched : exec.watched()) {
    if (!environment.records->IsUnchanged(watched)) {
      return reply.NullArray();
    }
  }
  const size_t begin = reply.size();
  reply.Array(specs.size());
  for (int i = 0; i < exec.queued_size() && CheckReplyBytes(environment, reply.size() - begin);
       ++i) {
    const internal::v1::RedisCommand& command = exec.queued(i);
    if (specs[i] == nullptr) {
      reply.Raw(command.reply());
    } else {
      RunChecked(*specs[i], {environment, ArgumentsOf(command), command.database(), reply, nullptr,
                             command.receivers()});
    }
  }
}

}  // namespace

bool SpendSteps(const Environment& environment, size_t steps) {
  constexpr int64_t kStepsPerCheck = 16384;
  int64_t unlimited = INT64_MAX;
  int64_t& left = environment.steps_left == nullptr ? unlimited : *environment.steps_left;
  if (std::cmp_less(left % kStepsPerCheck, steps)) {
    environment.records->CheckCaller();
  }
  if ((left -= static_cast<int64_t>(steps)) < 0) {
    environment.records->ExceedLimit(fmt::format(
        "ERR the command needs more than {} steps; use fewer elements, smaller values or a "
        "simpler pattern",
        kCommandStepsMax));
  }
  return environment.records->status().ok();
}

void ExceedMemory(const Environment& environment, const std::string& error) {
  if (environment.lacks_memory != nullptr && environment.records->status().ok()) {
    *environment.lacks_memory = true;
  }
  environment.records->ExceedLimit(error);
}

bool CheckReplyBytes(const Environment& environment, size_t bytes) {
  if (bytes > environment.reply_bytes_max) {
    ExceedMemory(environment,
                 fmt::format("ERR the reply would exceed {} MiB; ask for less at a time",
                             environment.reply_bytes_max >> 20));
  }
  return environment.records->status().ok();
}

absl::Status CheckMayStore(const Environment& environment) {
  return environment.access == internal::v1::REDIS_ACCESS_STORE
             ? absl::OkStatus()
             : CommandError(std::string(RefusalOf(environment)));
}

void PassToScripts(const Call& call) {
  if (call.environment.scripts == nullptr) {
    return call.reply.Error(
        "ERR scripts are off in this keyspace; an admin of all keyspaces can run: kvctl keyspace "
        "alter KEYSPACE --scripts on");
  }
  call.environment.scripts->Run(call);
}

bool MayBlock(const CommandSpec& spec, Arguments arguments) {
  return spec.Has(CommandSpec::kMayBlock) &&
         (!spec.Has(CommandSpec::kNamesStreams) ||
          std::ranges::any_of(arguments, [](auto word) { return IsKeyword(word, "block"); }));
}

void ForEachKey(
    const internal::v1::RedisCommand& command,
    absl::FunctionRef<void(const CommandSpec& spec, uint32_t database, std::string_view name)>
        take) {
  for (const internal::v1::RedisCommand& queued : command.queued()) {
    ForEachKey(queued, take);
  }
  const int count = command.arguments_size();
  const CommandSpec* spec = count == 0 ? nullptr : FindCommand(command.arguments(0));
  if (spec == nullptr) {
    return;
  }
  for (const CommandSpec::Keys& keys : {spec->keys, MovableKeys(*spec, command)}) {
    const int last = keys.last < 0 ? count + keys.last : std::min(keys.last, count - 1);
    for (int i = keys.first; i > 0 && i <= last; i += keys.step) {
      take(*spec, command.database(), command.arguments(i));
    }
  }
}

bool IsAllowed(const CommandSpec& spec, const Environment& environment) {
  return spec.access <= environment.access ||
         (spec.Has(CommandSpec::kAlsoWhenFull) &&
          environment.access == internal::v1::REDIS_ACCESS_WRITE) ||
         spec.run == PassToScripts;
}

void RunChecked(const CommandSpec& spec, const Call& call) {
  if (spec.run == nullptr) {
    call.reply.Error(fmt::format("ERR '{}' is not allowed here", spec.name));
  } else if (call.database >= kDatabases) {
    call.reply.Error("ERR DB index is out of range");
  } else if (call.environment.slots && spec.Has(CommandSpec::kWalksSlots) &&
             call.next_slot == nullptr) {
    call.reply.Error(
        fmt::format("ERR in a cluster, '{}' is not allowed in a MULTI or script", spec.name));
  } else if (!IsAllowed(spec, call.environment)) {
    call.reply.Error(RefusalOf(call.environment));
  } else {
    spec.run(call);
  }
}

uint32_t RunCommand(const Environment& environment, const internal::v1::RedisCommand& command,
                    ReplyWriter& reply, std::string* cursor) {
  int64_t steps_left = kCommandStepsMax;
  size_t held_bytes = 0;
  Environment limited = environment;
  limited.held_bytes = &held_bytes;
  limited.steps_left = &steps_left;
  uint32_t next_slot = 0;
  const size_t begin = reply.size();
  const ArgumentList arguments = ArgumentsOf(command);
  const auto spec = CheckCommand(arguments);
  // The client's node sets no end if it has not yet learned that the keyspace is a cluster.
  const uint32_t slots_end = !spec.ok() || !(*spec)->Has(CommandSpec::kWalksSlots)
                                 ? command.slot() + 1
                             : command.slots_end() == 0 ? kRedisSlots
                                                        : command.slots_end();
  if (environment.slots) {
    limited.slots = {command.slot(), std::min(slots_end, environment.slots->end)};
  }
  if (!spec.ok()) {
    reply.Error(spec.status());
  } else if ((*spec)->name == "exec") {
    RunTransaction(limited, command, reply);
  } else {
    RunChecked(**spec, {limited, arguments, command.database(), reply, cursor, command.receivers(),
                        &next_slot});
  }
  CheckReplyBytes(environment, reply.size() - begin);
  // A refusal also ends a command that was under way.
  if (cursor != nullptr && reply.size() != begin) {
    cursor->clear();
  }
  return next_slot < slots_end && environment.records->status().ok() ? next_slot : 0;
}

}  // namespace quorate::redis
