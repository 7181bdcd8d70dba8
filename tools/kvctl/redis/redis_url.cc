#include "tools/kvctl/redis/redis_url.h"

#include <algorithm>
#include <charconv>

#include "common/encoding.h"
#include "common/status_macros.h"
#include "fmt/format.h"
#include "tools/kvctl/output/encoding.h"

namespace quorate::kvctl {
namespace {

absl::Status BadRedisUrl(std::string_view why) {
  return absl::InvalidArgumentError(
      fmt::format("{}; write redis[s]://[[USER]:PASSWORD@]HOST[:PORT][/DATABASE]", why));
}

absl::StatusOr<std::string> DecodeRedisUrlPart(std::string_view text) {
  std::string decoded;
  for (size_t at = text.find('%'); at != std::string_view::npos; at = text.find('%')) {
    const std::string byte = FromHex(text.substr(at + 1, 2)).value_or("");
    if (byte.empty()) {
      return BadRedisUrl("a percent sign in the user or password must be %25");
    }
    decoded.append(text.substr(0, at)).append(byte);
    text.remove_prefix(at + 3);
  }
  return decoded.append(text);
}

}  // namespace

absl::StatusOr<RedisUrl> ParseRedisUrl(std::string_view text) {
  constexpr size_t kNowhere = std::string_view::npos;
  RedisUrl url{.options = {.tls = text.starts_with("rediss://")}};
  if (!url.options.tls && !text.starts_with("redis://")) {
    return BadRedisUrl("it is not a Redis URL");
  }
  text.remove_prefix(text.find('/') + 2);
  if (const size_t at = text.rfind('@'); at != kNowhere) {
    const size_t colon = text.find(':');
    if (colon > at) {  // redis-cli would take it for a password, and most libraries for a user
      return BadRedisUrl("a colon must follow the user, or precede the password");
    }
    ASSIGN_OR_RETURN(url.options.user, DecodeRedisUrlPart(text.substr(0, colon)));
    ASSIGN_OR_RETURN(url.options.password,
                     DecodeRedisUrlPart(text.substr(colon + 1, at - colon - 1)));
    text.remove_prefix(at + 1);
  }
  if (text.find_first_of("?#") != kNowhere) {
    return BadRedisUrl("it takes no options");
  }
  const size_t slash = std::min(text.find('/'), text.size());
  url.names_database = slash + 1 < text.size();
  const auto database = ParseRedisNumber(url.names_database ? text.substr(slash + 1) : "0");
  if (!database || *database > INT32_MAX) {
    return BadRedisUrl("the database is not valid");
  }
  url.options.database = static_cast<uint32_t>(*database);
  text = text.substr(0, slash);
  const size_t colon = text.find(':', text.starts_with('[') ? text.find(']') : 0);
  const std::string_view host = text.substr(0, colon);
  const uint64_t port =
      colon == kNowhere ? 6379 : ParseRedisNumber(text.substr(colon + 1)).value_or(0);
  if (host.empty() || host.starts_with('[') != host.ends_with(']') || port == 0 ||
      port > UINT16_MAX) {
    return BadRedisUrl("the host or port is not valid");
  }
  url.options.address = fmt::format("{}:{}", host, port);
  return url;
}

std::string WithoutUrlPasswords(std::string message, const std::vector<std::string>& words) {
  for (const std::string& word : words) {
    for (const std::string& form : {word, Printable(word)}) {
      const size_t begin = form.find("://");
      const size_t end = form.rfind('@');
      if (end == std::string::npos || begin > end) {
        continue;
      }
      const std::string secret = form.substr(begin, end + 1 - begin);
      for (size_t at = message.find(secret); at != std::string::npos;
           at = message.find(secret, at + 1)) {
        message.replace(at, secret.size(), "://***@");
      }
    }
  }
  return message;
}

void BlankUrlPassword(char* argument) {
  const std::string_view text = argument;
  const size_t end = text.rfind('@');
  if ((text.starts_with("redis://") || text.starts_with("rediss://")) &&
      end != std::string_view::npos) {
    std::fill(argument + text.find('/') + 2, argument + end, '*');
  }
}

std::optional<uint64_t> ParseRedisNumber(std::string_view text) {
  uint64_t number = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  return error == std::errc() && end == text.data() + text.size() ? std::optional(number)
                                                                  : std::nullopt;
}

}  // namespace quorate::kvctl
