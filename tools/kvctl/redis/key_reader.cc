#include "tools/kvctl/redis/key_reader.h"

#include <algorithm>

#include "common/status_macros.h"

namespace quorate::kvctl {
namespace {

// These are sizes as MEMORY USAGE reports them. Without them, one pipeline of large values could
// fill the server's memory with replies.
constexpr int64_t kSmallKeyBytesMax = 256 << 10;
constexpr int64_t kKeyGroupBytes = 1 << 20;
constexpr int64_t kUnknownKeyBytes = 16 << 10;

constexpr size_t kSmallKeyElementsMax = 100'000;
constexpr size_t kFirstPieceElements = 16;

absl::Status KeyChanged() { return absl::AbortedError("it kept changing while it was read"); }

}  // namespace

KeyReader::KeyReader(std::string key, const RedisReply& type, bool is_small,
                     bool has_stream_counters)
    : key_(std::move(key)),
      type_(type.text),
      count_(is_small ? kSmallKeyElementsMax : kFirstPieceElements),
      stream_(has_stream_counters),
      is_complete_(!exists()) {
  const auto known = {"none", "string", "list", "hash", "set", "zset", "stream"};
  if (!std::ranges::contains(known, type_)) {
    status_ = absl::FailedPreconditionError(
        type.is_error() ? type_ : "its type " + type_ + " is not supported");
  }
}

RedisRequest KeyReader::Ask() {
  std::vector<RedisCommand> commands = {{"TYPE", key_}, {"PTTL", key_}};
  if (type_ == "string") {
    count_ = 1;
    commands.push_back({"GET", key_});
  } else if (type_ == "list") {
    commands.push_back(
        {"LRANGE", key_, std::to_string(list_index_), std::to_string(list_index_ + count_ - 1)});
    commands.push_back({"LLEN", key_});
    if (list_index_ > 0) {
      commands.push_back({"LINDEX", key_, std::to_string(list_index_ - 1)});
    }
  } else if (type_ == "stream") {
    stream_.Ask(key_, count_, &commands);
  } else {
    const char* const scan = type_ == "hash" ? "HSCAN" : type_ == "set" ? "SSCAN" : "ZSCAN";
    commands.push_back({scan, key_, cursor_, "COUNT", std::to_string(count_)});
  }
  commands_asked_ = commands.size();
  return {key_, std::move(commands)};
}

void KeyReader::Take(const RedisReply& reply) {
  const RedisReply& error = FirstRedisError(reply);
  if (!reply.is_error() && (reply.elements.size() != commands_asked_ || reply[0].text != type_ ||
                            error.error_code() == "NOGROUP")) {
    status_ = KeyChanged();
    return;
  }
  if (error.is_error()) {  // the reply may have been too large
    status_ = count_ > 1 ? absl::OkStatus() : absl::FailedPreconditionError(error.text);
    count_ = 1;
    return;
  }
  ttl_ms_ = reply[1].integer;
  read_at_ = std::chrono::steady_clock::now();
  const size_t before = steps_.size();
  const auto replies = std::span(reply.elements).subspan(2);
  if (type_ == "string") {
    steps_.push_back({{"SET", replies[0].text}});
    is_complete_ = true;
  } else if (type_ == "list") {
    TakeList(replies);
  } else if (type_ == "stream") {
    is_complete_ = stream_.Take(replies, &steps_);
  } else {
    TakeMembers(replies[0]);
  }
  const auto added = std::span(steps_).subspan(before);
  const size_t fitting = CopyPieceSize(added);
  count_ = fitting < added.size() ? fitting : std::min(count_ * 4, kCopyPieceStepsMax);
}

void KeyReader::TakeList(std::span<const RedisReply> replies) {
  // A write may shift the indexes, so that untouched elements would be lost or doubled.
  if (list_index_ > 0 &&
      list_length_and_last_read_ != std::pair(replies[1].integer, replies[2].text)) {
    status_ = KeyChanged();
  }
  list_length_and_last_read_ = {replies[1].integer, replies[0][count_ - 1].text};
  for (const RedisReply& element : replies[0].elements) {
    steps_.push_back({{"RPUSH", element.text}});
  }
  list_index_ += count_;
  is_complete_ = std::cmp_greater_equal(list_index_, replies[1].integer);
}

void KeyReader::TakeMembers(const RedisReply& page) {
  const RedisReply& words = page[1];
  for (size_t i = 0; i < words.elements.size(); i += type_ == "set" ? 1 : 2) {
    steps_.push_back({type_ == "set"    ? RedisCommand{"SADD", words[i].text}
                      : type_ == "hash" ? RedisCommand{"HSET", words[i].text, words[i + 1].text}
                                        : RedisCommand{"ZADD", words[i + 1].text, words[i].text}});
  }
  cursor_ = page[0].text;
  is_complete_ = cursor_ == "0";
}

std::optional<int64_t> KeyReader::ttl_ms() const {
  const int64_t passed =
      (std::chrono::steady_clock::now() - read_at_) / std::chrono::milliseconds(1);
  return ttl_ms_ == -1 ? std::nullopt : std::optional(std::max(ttl_ms_, passed + 1) - passed);
}

absl::Status AdvanceKeyReaders(RedisServer* server, uint32_t database,
                               std::span<KeyReader> readers) {
  std::vector<KeyReader*> asking;
  std::vector<RedisRequest> requests;
  for (KeyReader& reader : readers) {
    if (reader.wants_more()) {
      asking.push_back(&reader);
      requests.push_back(reader.Ask());
    }
  }
  const auto replies = server->Run(database, requests);
  if (absl::IsResourceExhausted(replies.status())) {
    if (asking.size() == 1) {  // several go on one by one
      asking[0]->Take({RedisReply::Type::kError, std::string(replies.status().message())});
    }
    return absl::OkStatus();
  }
  for (size_t i = 0; replies.ok() && i < asking.size(); ++i) {
    RETURN_IF_ERROR(server->CheckUsable((*replies)[i]));
    asking[i]->Take((*replies)[i]);
  }
  return replies.status();
}

absl::Status ReadRedisKeys(const CopyScope& scope, RedisServer* server, uint32_t database,
                           RedisKeys keys,
                           const std::function<absl::Status(std::span<KeyReader>)>& visit) {
  database = scope.DatabaseIn(server, database);
  std::vector<RedisRequest> requests;
  for (const std::string& key : keys) {
    requests.push_back({key, {{"TYPE", key}}});
    requests.push_back({key, {{"MEMORY", "USAGE", key}}});
  }
  auto replies = server->Run(database, requests);
  if (absl::IsOutOfRange(replies.status())) {  // no such database
    replies = std::vector(requests.size(), RedisReply{.text = "none"});
  }
  RETURN_IF_ERROR(replies.status());
  const bool has_counters =
      scope.source->has_stream_counters() && scope.target->has_stream_counters();
  std::vector<KeyReader> group;
  int64_t bytes = 0;
  for (size_t i = 0; i < keys.size(); ++i) {
    const RedisReply& type = (*replies)[2 * i];
    const RedisReply& size = (*replies)[2 * i + 1];
    RETURN_IF_ERROR(server->CheckUsable(type));
    group.emplace_back(keys[i], type, size.integer > 0 && size.integer <= kSmallKeyBytesMax,
                       has_counters);
    bytes +=
        size.is_error() ? kUnknownKeyBytes : std::clamp<int64_t>(size.integer, 0, kKeyGroupBytes);
    if (bytes >= kKeyGroupBytes || i + 1 == keys.size()) {
      RETURN_IF_ERROR(AdvanceKeyReaders(server, database, group));
      RETURN_IF_ERROR(AdvanceKeyReaders(server, database, group));  // a stream needs two requests
      RETURN_IF_ERROR(visit(group));
      group.clear();
      bytes = 0;
    }
  }
  return absl::OkStatus();
}

}  // namespace quorate::kvctl
