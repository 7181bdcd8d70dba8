// An HTTP/1 request as its sender wrote it, parsed by Boost.Beast.
#ifndef SERVER_FRONT_HTTP_HTTP_HEAD_H_
#define SERVER_FRONT_HTTP_HTTP_HEAD_H_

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

// This fits the four keys that a scan can name, with every byte percent-encoded.
inline constexpr size_t kHttpHeadBytesMax = size_t{64} << 10;

// Decodes the framing of a request body. It is not thread-safe.
class HttpBodyParser {
 public:
  using Take = std::function<bool(std::string_view)>;

  // Feeds the body data in `bytes` to `take`, and returns the bytes consumed. The rest must be
  // passed again, or belongs to the next request. Returns nullopt if the body is malformed or
  // `take` returns false.
  [[nodiscard]] std::optional<size_t> Parse(std::string_view bytes, const Take& take) const;
  [[nodiscard]] bool is_done() const;

  class Parser;
  std::shared_ptr<Parser> parser{};  // null: there is no body
};

struct HttpHead {
  // Returns null if the header is absent. `name` must be lowercase.
  [[nodiscard]] const std::string* Header(const std::string& name) const;
  [[nodiscard]] bool has_body() const { return chunked || content_length != 0; }

  std::string method;
  std::string target;  // path and query, not decoded
  // Names are lowercase. The values of a repeated header are joined by commas.
  std::map<std::string, std::string> headers;
  uint64_t content_length = 0;
  bool chunked = false;  // then content_length is 0
  bool is_http_1_0 = false;
  bool closes = false;            // no request follows on this connection
  bool expects_continue = false;  // the client waits for 100 Continue
  HttpBodyParser body{};
};

// Returns the length of the head in `received`, including its empty line, or 0 if it is incomplete.
// The caller knows that it does not end within the first `searched` bytes.
[[nodiscard]] size_t HttpHeadLength(std::string_view received, size_t searched);

// Parses by RFC 9112. After an error (INVALID_FIELD), the start of the next request is unknown.
[[nodiscard]] absl::StatusOr<HttpHead> ParseHttpHead(std::string_view text);

// "Not Found" for 404.
[[nodiscard]] std::string_view HttpReasonPhrase(int status);

}  // namespace quorate

#endif  // SERVER_FRONT_HTTP_HTTP_HEAD_H_
