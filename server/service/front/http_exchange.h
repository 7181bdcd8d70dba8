// One request and its answer on a connection.
#ifndef SERVER_SERVICE_FRONT_HTTP_EXCHANGE_H_
#define SERVER_SERVICE_FRONT_HTTP_EXCHANGE_H_

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "server/service/front/http_answer.h"
#include "server/service/front/http_connection.h"
#include "server/service/front/http_head.h"

namespace quorate {

// Hands the request's body to `take` in pieces, until that says false. True: it came whole. Once.
using HttpBodyReader = std::function<bool(const std::function<bool(std::string_view)>& take)>;

// Of an answer that is streamed.
struct HttpPiece {
  // After kBrokeOff the last chunk is not sent, by which the client knows.
  enum class Then : uint8_t { kMore, kEnded, kBrokeOff };
  std::string bytes;
  Then then = Then::kEnded;
};

struct HttpReply {
  HttpAnswer answer;
  // Instead of the answer's body; asked when the network has taken the piece before.
  std::function<HttpPiece()> next_piece{};
  bool closes = false;  // no further request is taken on this connection
};

// `head` was taken from `connection`. Calls `handle` once, and blocks until its reply is written.
// Its end leaves with the connection's next Flush. False: no further request can be read from this
// connection.
[[nodiscard]] bool ExchangeHttp(HttpConnection* connection, const HttpHead& head,
                                const std::function<HttpReply(const HttpBodyReader&)>& handle);

// Answers the request whose head was taken with this error, as not done. Returns false, as
// ExchangeHttp would.
bool RefuseHttp(HttpConnection* connection, const absl::Status& error);

// The error for a connection that LacksTls.
[[nodiscard]] absl::Status TlsIsRequired();

}  // namespace quorate

#endif  // SERVER_SERVICE_FRONT_HTTP_EXCHANGE_H_
