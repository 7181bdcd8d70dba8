#include "server/front/http/http_exchange.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <ctime>
#include <utility>

namespace quorate {
namespace {

// Some clients hold a whole chunk in memory.
constexpr size_t kChunkBytesMax = size_t{64} << 10;

// Limits the framing between two pieces of a body: a chunk's first line, or the trailers.
constexpr size_t kFramingBytesMax = size_t{64} << 10;
// Limits a body's total framing, which could otherwise hold its thread for hours.
constexpr size_t kAllFramingBytesMax = size_t{1} << 20;

bool ReadHttpBody(HttpConnection* connection, const HttpHead& head,
                  const HttpBodyParser::Take& take) {
  if (head.expects_continue &&
      !(connection->Write("HTTP/1.1 100 Continue\r\n\r\n") && connection->Flush())) {
    return false;
  }
  std::string unparsed;
  size_t parsed_bytes = 0;
  size_t body_bytes = 0;
  const HttpBodyParser::Take count_and_take = [&](std::string_view piece) {
    body_bytes += piece.size();
    return take(piece);
  };
  while (!head.body.is_done()) {
    char bytes[16 << 10];
    const size_t count = connection->Read(bytes, sizeof(bytes));
    unparsed.append(bytes, count);
    const auto used = count == 0 ? std::nullopt : head.body.Parse(unparsed, count_and_take);
    if (!used) {
      return false;
    }
    unparsed.erase(0, *used);
    parsed_bytes += *used;
    if (unparsed.size() > kFramingBytesMax || parsed_bytes - body_bytes > kAllFramingBytesMax) {
      return false;
    }
  }
  connection->Unread(unparsed.size());  // the next request
  return true;
}

std::string HeadOfReply(const HttpReply& reply, bool keeps, WallMicros now) {
  const HttpAnswer& answer = reply.answer;
  // The process keeps the C locale, whose names of days and months these must be.
  std::string head = fmt::format("HTTP/1.1 {} {}\r\nDate: {:%a, %d %b %Y %T} GMT\r\n",
                                 answer.status, HttpReasonPhrase(answer.status),
                                 fmt::gmtime(static_cast<std::time_t>(now / 1'000'000)));
  for (const auto& [name, value] : answer.headers) {
    head += fmt::format("{}: {}\r\n", name, value);
  }
  if (reply.next_piece) {
    head += "Transfer-Encoding: chunked\r\n";
  } else if (answer.status != 204 && answer.status != 304) {
    head += fmt::format("Content-Length: {}\r\n", answer.body.size());
  }
  return head + (keeps ? "\r\n" : "Connection: close\r\n\r\n");
}

bool WritePieces(HttpConnection* connection, const std::function<HttpPiece()>& next_piece) {
  while (true) {
    const HttpPiece piece = next_piece();
    // Never an empty chunk, which is the end.
    for (size_t at = 0; at < piece.bytes.size(); at += kChunkBytesMax) {
      const std::string_view chunk = std::string_view(piece.bytes).substr(at, kChunkBytesMax);
      if (!connection->Write(fmt::format("{:x}\r\n", chunk.size())) || !connection->Write(chunk) ||
          !connection->Write("\r\n")) {
        return false;
      }
    }
    if (piece.then == HttpPiece::Then::kEnded) {
      return connection->Write("0\r\n\r\n");
    }
    if (!connection->Flush() || piece.then == HttpPiece::Then::kAborted) {
      return false;
    }
  }
}

}  // namespace

bool ExchangeHttp(HttpConnection* connection, const HttpHead& head,
                  const std::function<HttpReply(const HttpBodyReader&)>& handle) {
  bool body_read = !head.has_body();
  const HttpReply reply = handle([&](const HttpBodyParser::Take& take) {
    body_read = ReadHttpBody(connection, head, take);
    return body_read;
  });
  // What is left of a body would be taken for the next request.
  const bool keeps = !head.closes && !reply.closes && body_read;
  if (!connection->Write(HeadOfReply(reply, keeps, connection->clock().WallNow()))) {
    return false;
  }
  if (head.method == "HEAD") {
    return keeps;
  }
  return (reply.next_piece ? WritePieces(connection, reply.next_piece)
                           : connection->Write(reply.answer.body)) &&
         keeps;
}

bool RefuseHttp(HttpConnection* connection, const absl::Status& error) {
  HttpHead unread;
  unread.closes = true;
  return ExchangeHttp(connection, unread, [&](const HttpBodyReader&) {
    return HttpReply{.answer = HttpErrorAnswer(error, /*writes=*/false)};
  });
}

absl::Status TlsIsRequired() {
  return absl::PermissionDeniedError("this node requires TLS: ask with https://");
}

}  // namespace quorate
