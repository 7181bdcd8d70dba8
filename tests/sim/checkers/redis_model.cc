#include "tests/sim/checkers/redis_model.h"

#include <fmt/format.h>

#include <utility>

namespace quorate::sim {

std::string RedisModel::Run(const RedisRequest::Command& command, std::chrono::nanoseconds sent,
                            bool* changed) {
  const std::string& name = command.name;
  Key& key = keys.at(command.keys.front());
  const auto shown = [](const Key& each) { return each.value.empty() ? "nil" : each.value; };
  const auto write = [&](Key written, std::string reply) {
    key = std::move(written);
    *changed = true;
    return reply;
  };
  if (name == "MGET") {
    std::string reply = fmt::format("*{}", command.keys.size());
    for (const size_t each : command.keys) {
      reply += '|';
      reply += shown(keys.at(each));
    }
    return reply;
  }
  if (name == "SET") {
    const auto due =
        command.ttl_ms == 0 ? kNoExpiry : sent + std::chrono::milliseconds(command.ttl_ms);
    return command.if_absent && !key.value.empty() ? "nil" : write({command.value, due}, "+OK");
  }
  if (name == "INCR") {
    const int64_t number = key.value.empty() ? 0 : WholeNumber(key.value).value_or(INT64_MAX);
    return number == INT64_MAX
               ? "-ERR value is not an integer or out of range"
               : write({std::to_string(number + 1), key.due}, fmt::format(":{}", number + 1));
  }
  if (name == "APPEND") {
    const std::string longer = key.value + command.value;
    return write({longer, key.due}, fmt::format(":{}", longer.size()));
  }
  if (name == "PERSIST") {
    return key.due == kNoExpiry ? ":0" : write({key.value}, ":1");
  }
  if (name == "RENAME") {
    if (key.value.empty() || command.keys.front() == command.keys.back()) {
      return key.value.empty() ? "-ERR no such key" : "+OK";
    }
    keys.at(command.keys.back()) = {key.value, key.due};
    return write({}, "+OK");
  }
  if (name == "GETDEL" && !key.value.empty()) {
    return write({}, key.value);
  }
  return name == "WATCH" ? "+OK" : shown(key);
}

}  // namespace quorate::sim
