#include "server/service/front/http_exchange.h"

#include <fmt/format.h>
#include <httplib.h>

#include <algorithm>
#include <utility>

namespace quorate {
namespace {

// Between two pieces of a body. The library would keep a chunk's first line however long it is.
constexpr size_t kFramingBytesMax = size_t{64} << 10;
// In all of a body, or one that is mostly framing would keep its thread for hours.
constexpr size_t kAllFramingBytesMax = size_t{1} << 20;
// The library copies what it is given twice, and no bound counts those copies.
constexpr size_t kSliceBytes = size_t{64} << 10;

// All that the library is told of a request. Given the real head, it would take a form apart and
// cap it, unpack a body without a bound, cut an answer to a Range, and wait for the body of a PUT
// that has none.
std::string FramingOf(const HttpHead& head) {
  if (head.method != "PUT") {
    return fmt::format("{} / HTTP/1.1\r\n\r\n", head.method == "HEAD" ? "HEAD" : "GET");
  }
  return head.chunked
             ? "PUT / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n"
             : fmt::format("PUT / HTTP/1.1\r\nContent-Length: {}\r\n\r\n", head.content_length);
}

// The connection as the library sees it, and what is known of one exchange on it.
class ExchangeStream final : public httplib::Stream {
 public:
  ExchangeStream(HttpConnection* connection, const HttpHead* head,
                 const std::function<HttpReply(const HttpBodyReader&)>* handle)
      : connection_(connection), head_(head), handle_(handle), framing_(FramingOf(*head)) {}

  // `reader` is null where there is no body to be read.
  void Respond(const httplib::ContentReader* reader, httplib::Response* response) {
    HttpReply reply = (*handle_)([&](const std::function<bool(std::string_view)>& take) {
      body_read_ = reader != nullptr && ReadBody(*reader, take);
      return body_read_;
    });
    // What is left of a body would be taken for the next request.
    keeps_ = !head_->closes && !reply.closes && (body_read_ || !head_->has_body());
    response->status = reply.answer.status;
    response->body = std::move(reply.answer.body);
    if (reply.next_piece) {
      response->set_chunked_content_provider(
          reply.answer.headers.extract("Content-Type").mapped(),
          [this, next = std::move(reply.next_piece)](size_t, httplib::DataSink& sink) {
            return SendPiece(next(), &sink);
          });
    }
    response->headers.insert(reply.answer.headers.begin(), reply.answer.headers.end());
  }

  // When the library has added its own.
  void MendHeaders(httplib::Response* response) const {
    for (const char* name : {"Keep-Alive", "Connection", "Accept-Ranges"}) {
      response->headers.erase(name);
    }
    if (!keeps_) {
      response->headers.emplace("Connection", "close");
    }
    if (response->status == 204 || response->status == 304) {
      response->headers.erase("Content-Length");
    }
  }

  [[nodiscard]] bool keeps() const { return keeps_; }

  bool is_readable() const override { return true; }
  bool is_writable() const override { return true; }
  ssize_t read(char* into, size_t size) override {
    if (framing_read_ < framing_.size()) {
      const size_t count = framing_.copy(into, size, framing_read_);
      framing_read_ += count;
      return static_cast<ssize_t>(count);
    }
    if (since_piece_.size() >= kFramingBytesMax || all_framing_bytes_ >= kAllFramingBytesMax) {
      return -1;
    }
    const size_t count = connection_->Read(into, size);
    if (head_->chunked) {
      since_piece_.append(into, count);
    }
    return count == 0 ? -1 : static_cast<ssize_t>(count);
  }
  ssize_t write(const char* bytes, size_t size) override {
    return connection_->Write({bytes, size}) ? static_cast<ssize_t>(size) : -1;
  }
  void get_remote_ip_and_port(std::string& /*ip*/, int& /*port*/) const override {}
  void get_local_ip_and_port(std::string& /*ip*/, int& /*port*/) const override {}
  // Not the real one: the library refuses those from 1024 on, which it could not wait for.
  socket_t socket() const override { return 0; }

 private:
  bool ReadBody(const httplib::ContentReader& reader,
                const std::function<bool(std::string_view)>& take) {
    if (head_->expects_continue &&
        !(connection_->Write("HTTP/1.1 100 Continue\r\n\r\n") && connection_->Flush())) {
      return false;
    }
    const bool whole = reader([&](const char* bytes, size_t size) {
      if (since_piece_.size() > size) {
        all_framing_bytes_ += since_piece_.size() - size;
      }
      since_piece_.clear();
      return take({bytes, size});
    });
    // Version 0.11 takes a chunk that is longer than it said for the end of the body.
    return whole && (!head_->chunked || since_piece_.ends_with("\r\n\r\n"));
  }

  bool SendPiece(const HttpPiece& piece, httplib::DataSink* sink) {
    // Never an empty one, which the library would take for the end.
    for (size_t at = 0; at < piece.bytes.size(); at += kSliceBytes) {
      if (!sink->write(piece.bytes.data() + at, std::min(kSliceBytes, piece.bytes.size() - at))) {
        return false;
      }
    }
    if (piece.then == HttpPiece::Then::kEnded) {
      sink->done();
      return true;
    }
    return connection_->Flush() && piece.then == HttpPiece::Then::kMore;
  }

  HttpConnection* const connection_;
  const HttpHead* const head_;
  const std::function<HttpReply(const HttpBodyReader&)>* const handle_;
  const std::string framing_;
  size_t framing_read_ = 0;
  std::string since_piece_;  // read of a chunked body since its last piece
  size_t all_framing_bytes_ = 0;
  bool body_read_ = false;
  bool keeps_ = false;
};

// The library's server without its port and its threads. One for each thread.
class ExchangeServer final : public httplib::Server {
 public:
  ExchangeServer() {
    svr_sock_ = 0;  // without one it takes itself for stopped, and streams nothing
    Get("/", [this](const httplib::Request&, httplib::Response& response) {
      stream_->Respond(nullptr, &response);
    });
    Put("/",
        [this](const httplib::Request&, httplib::Response& response,
               const httplib::ContentReader& reader) { stream_->Respond(&reader, &response); });
    set_post_routing_handler([this](const httplib::Request&, httplib::Response& response) {
      stream_->MendHeaders(&response);
    });
  }

  bool Run(ExchangeStream* stream) {
    stream_ = stream;
    return Process(*this, *stream);
  }

  using httplib::Server::process_request;

 private:
  // Version 0.18 wants the addresses of both ends, too.
  template <class Self>
  static bool Process(Self& self, httplib::Stream& stream) {
    bool closed = false;
    if constexpr (requires { self.process_request(stream, false, closed, nullptr); }) {
      return self.process_request(stream, false, closed, nullptr);
    } else {
      return self.process_request(stream, "", 0, "", 0, false, closed, nullptr);
    }
  }

  ExchangeStream* stream_ = nullptr;
};

}  // namespace

bool ExchangeHttp(HttpConnection* connection, const HttpHead& head,
                  const std::function<HttpReply(const HttpBodyReader&)>& handle) {
  thread_local ExchangeServer server;
  ExchangeStream stream(connection, &head, &handle);
  return server.Run(&stream) && stream.keeps();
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
