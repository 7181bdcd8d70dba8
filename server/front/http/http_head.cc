#include "server/front/http/http_head.h"

#include <fmt/format.h>

#include <algorithm>
#include <boost/beast/http/basic_parser.hpp>
#include <boost/beast/http/status.hpp>
#include <boost/version.hpp>
#include <vector>

#include "common/status_macros.h"
#include "common/text_parsing.h"
#include "proto/error_detail.h"
#include "server/front/http/http_text.h"

namespace quorate {

namespace beast = boost::beast;

// Beast's parser without its container of fields, which takes none as long as a head may be.
class HttpBodyParser::Parser final : public beast::http::basic_parser<true> {
 public:
  Parser() {
    header_limit(2 * kHttpHeadBytesMax);  // its line ends may have grown
    body_limit(UINT64_MAX);               // the handler bounds it
  }

  HttpHead* head = nullptr;    // while that is parsed
  const Take* take = nullptr;  // while the body is

 private:
  // A header takes far more memory than the few bytes in which it can be sent.
  static constexpr size_t kHeadersMax = 256;

  static std::string_view View(beast::string_view text) { return {text.data(), text.size()}; }

  void on_request_impl(beast::http::verb /*verb*/, beast::string_view method,
                       beast::string_view target, int version,
                       beast::error_code& /*error*/) override {
    std::string_view path = View(target);
    if (constexpr std::string_view kScheme = "http://"; path.starts_with(kScheme)) {
      path.remove_prefix(std::min(path.find('/', kScheme.size()), path.size()));
    }
    head->method = View(method);
    head->target = path;
    head->is_http_1_0 = version == 10;
  }
  void on_field_impl(beast::http::field /*field*/, beast::string_view name,
                     beast::string_view value, beast::error_code& error) override {
    if (head == nullptr) {
      return;  // a trailer
    }
    const auto [header, is_new] = head->headers.try_emplace(LowerCase(View(name)));
    header->second.append(is_new ? "" : ",").append(View(value));
    if (head->headers.size() > kHeadersMax) {
      error = beast::http::error::header_limit;
    }
  }
  size_t on_body_impl(beast::string_view bytes, beast::error_code& error) override {
    if (!(*take)(View(bytes))) {
      error = beast::http::error::body_limit;
    }
    return bytes.size();
  }
  size_t on_chunk_body_impl(uint64_t /*left*/, beast::string_view bytes,
                            beast::error_code& error) override {
    return on_body_impl(bytes, error);
  }
  void on_response_impl(int /*status*/, beast::string_view /*reason*/, int /*version*/,
                        beast::error_code& /*error*/) override {}
  void on_header_impl(beast::error_code& /*error*/) override {}
  void on_body_init_impl(const boost::optional<uint64_t>& /*length*/,
                         beast::error_code& /*error*/) override {}
  void on_chunk_header_impl(uint64_t /*size*/, beast::string_view extensions,
                            beast::error_code& error) override {
    // Beast takes it within quotes, where a proxy before this port may end the line.
    if (extensions.find('\n') != beast::string_view::npos) {
      error = beast::http::error::bad_chunk_extension;
    }
  }
  void on_finish_impl(beast::error_code& /*error*/) override {}
};

namespace {

absl::Status BadHeaderLine() {
  return InvalidField("request", "has a header that is not NAME: VALUE");
}

absl::Status BadTransferEncoding() {
  return InvalidField("Transfer-Encoding",
                      "can only be chunked, in HTTP/1.1 and without Content-Length");
}

// Beast wants CRLF where RFC 9112 also allows LF, and joins folded lines, which a proxy before this
// port may not have.
absl::StatusOr<std::string> StrictLinesOf(std::string_view text) {
  std::string lines;
  for (std::string_view line : PartsOf(text, '\n')) {
    line.remove_suffix(line.ends_with('\r') ? 1 : 0);
    if (line.starts_with(' ') || line.starts_with('\t')) {
      return BadHeaderLine();
    }
    if (!line.empty()) {
      lines.append(line).append("\r\n");
    }
  }
  if (lines.empty()) {
    return InvalidField("request", "is empty");
  }
  return lines + "\r\n";
}

absl::Status ErrorOfHead(const beast::error_code& error, const HttpHead& head,
                         std::string_view lines) {
  using Error = beast::http::error;
  if (head.method.empty()) {
    const std::vector<std::string_view> words = PartsOf(lines.substr(0, lines.find('\r')), ' ');
    return error == Error::bad_version && words.size() == 3 && words[2].starts_with("HTTP/")
               ? InvalidField("protocol", "this port speaks HTTP/1.1; gRPC is served at --listen")
               : InvalidField("request",
                              "must begin with METHOD PATH HTTP/1.1; write a space as %20, and "
                              "control characters likewise");
  }
  if (error == Error::header_limit) {
    return InvalidField("head", "must have at most 256 headers");
  }
#if BOOST_VERSION >= 108300
  const bool repeats_length = error == Error::multiple_content_length;
#else
  const bool repeats_length = false;  // It is reported as a bad one.
#endif
  if (repeats_length ||
      (error == Error::bad_content_length && head.Header("transfer-encoding") == nullptr)) {
    return InvalidField("Content-Length", "must be one number");
  }
  return error == Error::bad_content_length || error == Error::bad_transfer_encoding
             ? BadTransferEncoding()
             : BadHeaderLine();
}

bool HeaderNames(const HttpHead& head, const std::string& name, std::string_view word) {
  const std::string* const list = head.Header(name);
  if (list == nullptr) {
    return false;
  }
  const std::vector<std::string_view> parts = PartsOf(*list, ',');
  return std::any_of(parts.begin(), parts.end(),
                     [&](std::string_view part) { return LowerCase(TrimBlanks(part)) == word; });
}

}  // namespace

std::optional<size_t> HttpBodyParser::Parse(std::string_view bytes, const Take& take) const {
  parser->take = &take;
  size_t used = 0;
  while (!parser->is_done() && used < bytes.size()) {
    beast::error_code error;
    used += parser->put(boost::asio::const_buffer(bytes.data() + used, bytes.size() - used), error);
    if (error) {
      return error == beast::http::error::need_more ? std::optional(used) : std::nullopt;
    }
  }
  return used;
}

bool HttpBodyParser::is_done() const { return parser == nullptr || parser->is_done(); }

const std::string* HttpHead::Header(const std::string& name) const {
  const auto found = headers.find(name);
  return found == headers.end() ? nullptr : &found->second;
}

size_t HttpHeadLength(std::string_view received, size_t searched) {
  for (size_t at = received.find('\n', searched); at != std::string_view::npos;
       at = received.find('\n', at + 1)) {
    const std::string_view head = received.substr(0, at + 1);
    if (head.ends_with("\n\r\n") || head.ends_with("\n\n")) {
      return head.size();
    }
  }
  return 0;
}

absl::StatusOr<HttpHead> ParseHttpHead(std::string_view text) {
  if (text.size() > kHttpHeadBytesMax) {
    return InvalidField("head",
                        fmt::format("URL and headers must be at most {} bytes", kHttpHeadBytesMax));
  }
  ASSIGN_OR_RETURN(const auto lines, StrictLinesOf(text));
  HttpHead head;
  const auto parser = std::make_shared<HttpBodyParser::Parser>();
  beast::error_code error;
  parser->head = &head;
  parser->put(boost::asio::const_buffer(lines.data(), lines.size()), error);
  parser->head = nullptr;
  if (error) {
    return ErrorOfHead(error, head, lines);
  }
  // Beast takes other codings for no body at all, or leaves them on it.
  if (const std::string* const coding = head.Header("transfer-encoding");
      coding != nullptr && (LowerCase(*coding) != "chunked" || head.is_http_1_0)) {
    return BadTransferEncoding();
  }
  head.chunked = parser->chunked();
  head.content_length = parser->content_length().value_or(0);
  head.closes = head.is_http_1_0 || !parser->keep_alive();
  head.expects_continue = !head.is_http_1_0 && HeaderNames(head, "expect", "100-continue");
  head.body.parser = parser;
  return head;
}

std::string_view HttpReasonPhrase(int status) {
  const beast::string_view phrase =
      beast::http::obsolete_reason(static_cast<beast::http::status>(status));
  return {phrase.data(), phrase.size()};
}

}  // namespace quorate
