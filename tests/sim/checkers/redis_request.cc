#include "tests/sim/checkers/redis_request.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <map>
#include <utility>

namespace quorate::sim {
namespace {

// Each argument is one command.
constexpr char kCallingScript[] =
    "local replies = {} for i, line in ipairs(ARGV) do local words = {} "
    "for word in line:gmatch('%S+') do words[#words + 1] = word end "
    "replies[i] = redis.pcall(unpack(words)) end return replies";

std::optional<RedisRequest::Command> ParseRedisCommand(std::string_view text) {
  static const std::map<std::string, size_t> key_counts = {
      {"GET", 1},    {"MGET", kRedisKeys}, {"SET", 1},     {"INCR", 1}, {"APPEND", 1},
      {"GETDEL", 1}, {"RENAME", 2},        {"PERSIST", 1}, {"WATCH", 1}};
  const std::vector<std::string> words = SplitText(text, " ");
  RedisRequest::Command command{.name = words.front()};
  const auto known = key_counts.find(command.name);
  const bool has_value = command.name == "SET" || command.name == "APPEND";
  if (known == key_counts.end() || words.size() <= known->second + (has_value ? 1 : 0)) {
    return std::nullopt;
  }
  size_t next = 1;
  for (; next <= known->second; ++next) {
    command.keys.push_back(static_cast<size_t>(words[next][0] - 'a'));
    if (words[next].size() != 1 || command.keys.back() >= kRedisKeys) {
      return std::nullopt;
    }
  }
  command.value = has_value ? words[next++] : "";
  if (command.name == "SET" && next < words.size() && words[next] == "NX") {
    command.if_absent = true;
    ++next;
  }
  if (command.name == "SET" && next + 1 < words.size() && words[next] == "PX") {
    command.ttl_ms = WholeNumber(words[next + 1]).value_or(0);
    next += command.ttl_ms > 0 ? 2 : 0;
  }
  return next == words.size() ? std::optional(command) : std::nullopt;
}

std::string EncodeRedisWords(const std::vector<std::string>& words) {
  std::string bytes = fmt::format("*{}\r\n", words.size());
  for (const std::string& word : words) {
    bytes += fmt::format("${}\r\n{}\r\n", word.size(), word);
  }
  return bytes;
}

// Reads one reply. No value of these workloads has a line break.
std::optional<std::string> ReadRedisReply(std::string_view* input) {
  std::vector<std::string_view> lines;
  for (int64_t left = 1; left > 0;) {
    const size_t end = input->find("\r\n");
    if (end == std::string_view::npos) {
      return std::nullopt;
    }
    const std::string_view line = input->substr(0, end);
    input->remove_prefix(end + 2);
    if (line.starts_with('*')) {
      left += std::max<int64_t>(WholeNumber(line.substr(1)).value_or(0), 0);
    }
    if (line == "$-1" || !line.starts_with('$')) {
      lines.push_back(line == "$-1" ? std::string_view("nil") : line);
      --left;
    }
  }
  return fmt::format("{}", fmt::join(lines, "|"));
}

char RedisKeyName(uint64_t key) { return static_cast<char>('a' + key % kRedisKeys); }

std::string DrawRedisCommand(Random& random) {
  constexpr std::array<std::string_view, 15> kNames = {
      "GET", "GET",  "GET",  "MGET",   "MGET",   "SET",    "SET",    "SET",
      "SET", "INCR", "INCR", "APPEND", "GETDEL", "RENAME", "PERSIST"};
  const std::string_view name = kNames[UniformBelow(random, kNames.size())];
  const uint64_t key = UniformBelow(random, kRedisKeys + 1);  // a is the hottest
  std::string text = name == "MGET" ? kRedisReadAll : fmt::format("{} {}", name, RedisKeyName(key));
  if (name == "SET") {
    text += fmt::format(" {}00", 1 + UniformBelow(random, 99'999));
    text += Chance(random, 0.6) ? " NX" : "";
    // Keys fall due during a commit, between two requests, or during an election.
    constexpr std::array<uint64_t, 5> kTtlsMsMax = {0, 5, 50, 300, 2000};
    if (const uint64_t most = kTtlsMsMax[UniformBelow(random, kTtlsMsMax.size())]; most > 0) {
      text += fmt::format(" PX {}", 1 + UniformBelow(random, most));
    }
  } else if (name == "APPEND") {
    text += fmt::format(" {}", 1 + UniformBelow(random, 9));
  } else if (name == "RENAME") {
    text += fmt::format(" {}", RedisKeyName(key + 1 + UniformBelow(random, kRedisKeys - 1)));
  }
  return text;
}

// Draws one to three parts.
std::string DrawRedisParts(Random& random, std::string (*draw)(Random&), const char* separator) {
  std::string text = draw(random);
  for (int parts = 1; parts < 3 && Chance(random, 0.5); ++parts) {
    text += separator + draw(random);
  }
  return text;
}

std::string DrawRedisRequest(Random& random) {
  if (Chance(random, 0.7)) {
    return DrawRedisCommand(random);
  }
  const char* const kind = Chance(random, 0.5) ? "EXEC " : "EVAL ";
  return kind + DrawRedisParts(random, DrawRedisCommand, " , ");
}

}  // namespace

std::vector<std::string> SplitText(std::string_view text, std::string_view separator) {
  std::vector<std::string> parts;
  for (size_t end = 0; (end = text.find(separator)) != std::string_view::npos;) {
    parts.emplace_back(text.substr(0, end));
    text.remove_prefix(end + separator.size());
  }
  parts.emplace_back(text);
  return parts;
}

std::optional<RedisRequest> RedisRequest::Parse(std::string_view text) {
  RedisRequest request;
  if (text.starts_with("EXEC ") || text.starts_with("EVAL ")) {
    request.kind = text.starts_with("EXEC") ? Kind::kExec : Kind::kEval;
    text.remove_prefix(text.find(' ') + 1);
  }
  for (const std::string& part : SplitText(text, " , ")) {
    std::optional<Command> command = ParseRedisCommand(part);
    if (!command ||
        (request.kind == Kind::kPlain ? !request.commands.empty() : command->name == "WATCH")) {
      return std::nullopt;
    }
    request.commands.push_back(*std::move(command));
  }
  return request;
}

bool RedisRequest::MayWrite() const {
  return std::ranges::any_of(commands, [](const Command& command) {
    return command.name != "GET" && command.name != "MGET" && command.name != "WATCH";
  });
}

std::string RedisRequest::Encode(const std::string& group, double clock_rate) const {
  std::string bytes;
  // In a redis-cluster keyspace, a script runs in the slot of the key that it declares.
  std::vector<std::string> script = {"EVAL", kCallingScript, "1", group};
  for (const Command& command : commands) {
    std::vector<std::string> words = {command.name};
    for (const size_t key : command.keys) {
      words.push_back(fmt::format("{}:{}", group, RedisKeyName(key)));
    }
    if (!command.value.empty()) {
      words.push_back(command.value);
    }
    if (command.if_absent) {
      words.emplace_back("NX");
    }
    if (command.ttl_ms > 0) {
      const double ttl_ms = std::ceil(static_cast<double>(command.ttl_ms) * clock_rate);
      words.insert(words.end(), {"PX", fmt::format("{:.0f}", ttl_ms)});
    }
    bytes += EncodeRedisWords(words);
    script.push_back(fmt::format("{}", fmt::join(words, " ")));
  }
  if (kind == Kind::kExec) {
    return EncodeRedisWords({"MULTI"}) + bytes + EncodeRedisWords({"EXEC"});
  }
  return kind == Kind::kEval ? EncodeRedisWords(script) : bytes;
}

std::optional<std::string> RedisRequest::TakeReply(std::string* input) const {
  std::string_view rest = *input;
  std::optional<std::string> reply;
  for (size_t left = kind == Kind::kExec ? commands.size() + 2 : 1; left > 0; --left) {
    reply = ReadRedisReply(&rest);
    if (!reply) {
      return std::nullopt;
    }
  }
  input->erase(0, input->size() - rest.size());
  return reply;
}

std::string DrawRedisPipelines(Random& random) {
  if (Chance(random, 0.85)) {
    return DrawRedisParts(random, DrawRedisRequest, " ; ");
  }
  // The two reads show whether the key has changed or expired in between.
  const char key = RedisKeyName(UniformBelow(random, kRedisKeys + 1));
  return fmt::format("WATCH {0} ; GET {0} | EXEC GET {0} , {1}", key, DrawRedisCommand(random));
}

HistoryEnd OutcomeOfRedisReply(std::string_view reply) {
  if (reply.empty() || reply.starts_with("-UNKNOWN")) {
    return HistoryEnd::kInfo;
  }
  const bool is_refused = reply.starts_with("-TRYAGAIN") || reply.starts_with("-OOM") ||
                          reply.starts_with("-EXECABORT");
  return is_refused ? HistoryEnd::kFail : HistoryEnd::kOk;
}

void EndRedisRequest(History* history, size_t operation, const std::string& reply,
                     std::chrono::nanoseconds now) {
  const HistoryEnd outcome = OutcomeOfRedisReply(reply);
  if (outcome == HistoryEnd::kOk) {
    history->Ok(operation, reply, now);
  } else if (outcome == HistoryEnd::kFail) {
    history->Fail(operation, now, reply);
  } else {
    history->Info(operation, now, reply);
  }
}

}  // namespace quorate::sim
