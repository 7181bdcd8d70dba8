#include "tools/kvctl/redis/redis_reply.h"

namespace quorate::kvctl {

std::string_view RedisReply::error_code() const {
  return std::string_view(text).substr(0, is_error() ? text.find(' ') : 0);
}

const RedisReply& RedisReply::operator[](size_t index) const {
  static const auto* const kMissing = new RedisReply;
  return index < elements.size() ? elements[index] : *kMissing;
}

const RedisReply& RedisReply::Field(std::string_view name) const {
  size_t index = 0;
  while (index < elements.size() && elements[index].text != name) {
    index += 2;
  }
  return (*this)[index + 1];
}

}  // namespace quorate::kvctl
