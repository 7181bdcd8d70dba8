#ifndef TOOLS_KVCTL_REDIS_REDIS_REPLY_H_
#define TOOLS_KVCTL_REDIS_REDIS_REPLY_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::kvctl {

// A reply. The members that its type does not use are empty.
struct RedisReply {
  enum class Type : uint8_t { kNull, kString, kError, kInteger, kArray };

  [[nodiscard]] bool is_null() const { return type == Type::kNull; }
  [[nodiscard]] bool is_error() const { return type == Type::kError; }
  // Returns the first word of an error, such as "MOVED"; empty for other types.
  [[nodiscard]] std::string_view error_code() const;
  // These return a null reply if there is no such element. Field reads names and values in turn.
  [[nodiscard]] const RedisReply& operator[](size_t index) const;
  [[nodiscard]] const RedisReply& Field(std::string_view name) const;

  Type type = Type::kNull;
  std::string text{};  // of a simple string, a bulk string or an error
  int64_t integer = 0;
  std::vector<RedisReply> elements{};
};

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_REDIS_REDIS_REPLY_H_
