// One request and its answer on a connection.
#ifndef SERVER_FRONT_HTTP_HTTP_EXCHANGE_H_
#define SERVER_FRONT_HTTP_HTTP_EXCHANGE_H_

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "server/front/http/http_answer.h"
#include "server/front/http/http_connection.h"
#include "server/front/http/http_head.h"

namespace quorate {

// Feeds the body to `take` until that returns false. Returns true if all was read. Call it once.
using HttpBodyReader = std::function<bool(const std::function<bool(std::string_view)>& take)>;

// One piece of a streamed response.
struct HttpPiece {
  // kAborted omits the final chunk, which tells the client that the response is incomplete.
  enum class Then : uint8_t { kMore, kEnded, kAborted };
  std::string bytes;
  Then then = Then::kEnded;
};

struct HttpReply {
  HttpAnswer answer;
  // If set, this streams the body. It is called after the previous piece is sent.
  std::function<HttpPiece()> next_piece{};
  bool closes = false;  // close the connection after this response
};

// Calls `handle` once for the request with this head, and blocks until the reply is written. The
// next Flush sends its last bytes. Returns false if the connection cannot be reused.
[[nodiscard]] bool ExchangeHttp(HttpConnection* connection, const HttpHead& head,
                                const std::function<HttpReply(const HttpBodyReader&)>& handle);

// Rejects the current request as "not done". Returns false: the connection cannot be reused.
bool RefuseHttp(HttpConnection* connection, const absl::Status& error);

// The error for a connection that LacksTls.
[[nodiscard]] absl::Status TlsIsRequired();

}  // namespace quorate

#endif  // SERVER_FRONT_HTTP_HTTP_EXCHANGE_H_
