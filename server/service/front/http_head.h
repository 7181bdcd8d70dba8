// An HTTP/1 request as its sender wrote it, parsed by Boost.Beast.
#ifndef SERVER_SERVICE_FRONT_HTTP_HEAD_H_
#define SERVER_SERVICE_FRONT_HTTP_HEAD_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace quorate {

// Room for the four keys that a scan can name, with each of their bytes percent-encoded.
inline constexpr size_t kHttpHeadBytesMax = size_t{64} << 10;

// Takes the framing off the body that follows a head. One thread at a time.
class HttpBodyParser {
 public:
  using Take = std::function<bool(std::string_view)>;

  // Hands what `bytes` hold of the body to `take`, and returns how many it has used. The rest is
  // passed again with more, or belongs to the next request. Unset: malformed, or `take` said false.
  [[nodiscard]] std::optional<size_t> Parse(std::string_view bytes, const Take& take) const;
  [[nodiscard]] bool is_done() const;

  class Parser;
  std::shared_ptr<Parser> parser{};  // null: there is no body
};

struct HttpHead {
  // Null: not sent. `name` in small letters.
  [[nodiscard]] const std::string* Header(const std::string& name) const;
  [[nodiscard]] bool has_body() const { return chunked || content_length != 0; }

  std::string method;
  std::string target;  // path and query, not decoded
  // By their names in small letters; the values of a repeated one are joined by commas.
  std::map<std::string, std::string> headers;
  uint64_t content_length = 0;
  bool chunked = false;  // then content_length is 0
  bool is_http_1_0 = false;
  bool closes = false;            // no request follows on this connection
  bool expects_continue = false;  // the body is sent once it is asked for
  HttpBodyParser body{};
};

// Of the head that `received` begins with, its empty line included; 0: it is not whole yet. That it
// is not within the first `searched` bytes is known.
[[nodiscard]] size_t HttpHeadLength(std::string_view received, size_t searched);

// By RFC 9112. An error is INVALID_FIELD; where the next request begins is not known after one.
[[nodiscard]] absl::StatusOr<HttpHead> ParseHttpHead(std::string_view text);

// "Not Found" for 404.
[[nodiscard]] std::string_view HttpReasonPhrase(int status);

}  // namespace quorate

#endif  // SERVER_SERVICE_FRONT_HTTP_HEAD_H_
