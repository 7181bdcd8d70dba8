#include "server/front/resp/script_cache.h"

#include "server/redis/command.h"
#include "server/redis/script_digest.h"

namespace quorate::resp {

std::string ScriptCache::Resolve(const std::string& keyspace, std::string_view name, bool may_write,
                                 internal::v1::RedisCommand* command) {
  const redis::ArgumentList words = redis::ArgumentsOf(*command);
  const auto is = [&](const char* word) {
    return name == "script" && redis::IsKeyword(words[1], word);
  };
  const bool has_text = name == "eval" || name == "eval_ro" || (is("load") && words.size() == 3);
  const std::string_view text = has_text ? words[is("load") ? 2 : 1] : "";
  const Key key(keyspace, has_text ? redis::Sha1Hex(text) : redis::LowerCase(words[1]));
  std::string encoded;
  const MutexLock lock(&mutex_);
  if (has_text && text.size() < kBytesMax / 2 && Find(key) == nullptr) {
    Add(key, std::string(text));
  } else if (const std::string* const known = name.starts_with("evalsha") ? Find(key) : nullptr) {
    command->set_arguments(0, name == "evalsha" ? "eval" : "eval_ro");
    command->set_arguments(1, *known);
  } else if (is("exists") && words.size() > 2) {
    redis::ReplyWriter reply(&encoded, /*resp3=*/false);
    reply.Array(words.size() - 2);
    for (size_t i = 2; i < words.size(); ++i) {
      reply.Integer(Find({keyspace, redis::LowerCase(words[i])}) != nullptr ? 1 : 0);
    }
  } else if (is("flush") && may_write) {
    for (auto& scripts : generations_) {
      std::erase_if(scripts, [&](const auto& script) { return script.first.first == keyspace; });
    }
  }
  return encoded;
}

const std::string* ScriptCache::Find(const Key& key) {
  if (const auto found = generations_[0].find(key); found != generations_[0].end()) {
    return &found->second;
  }
  auto older = generations_[1].extract(key);
  return older.empty() ? nullptr : Add(key, std::move(older.mapped()));
}

const std::string* ScriptCache::Add(const Key& key, std::string text) {
  constexpr size_t kOverheadBytes = 256;
  if (newer_bytes_ + text.size() > kBytesMax / 2) {
    generations_[1] = std::exchange(generations_[0], {});
    newer_bytes_ = 0;
  }
  newer_bytes_ += kOverheadBytes + text.size();
  return &(generations_[0][key] = std::move(text));
}

}  // namespace quorate::resp
