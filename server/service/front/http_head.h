// The head of an HTTP/1 request, as its sender wrote it.
//
// The HTTP library's reading of it will not do for data: it drops a header that is empty, which
// would make a conditional write an unconditional one, and takes no URL as long as a key can be.
#ifndef SERVER_SERVICE_FRONT_HTTP_HEAD_H_
#define SERVER_SERVICE_FRONT_HTTP_HEAD_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace quorate {

// Room for the four keys that a scan can name, with each of their bytes percent-encoded.
inline constexpr size_t kHttpHeadBytesMax = size_t{64} << 10;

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
};

// Of the head that `received` begins with, its empty line included; 0: it is not whole yet. That it
// is not within the first `searched` bytes is known.
[[nodiscard]] size_t HttpHeadLength(std::string_view received, size_t searched);

// By RFC 9112. An error is INVALID_FIELD; where the next request begins is not known after one.
[[nodiscard]] absl::StatusOr<HttpHead> ParseHttpHead(std::string_view text);

}  // namespace quorate

#endif  // SERVER_SERVICE_FRONT_HTTP_HEAD_H_
