#include "server/service/front/http_head.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <charconv>
#include <vector>

#include "proto/error_detail.h"
#include "server/service/front/http_text.h"

namespace quorate {
namespace {

// A header takes far more memory than the few bytes in which it can be sent.
constexpr size_t kHeadersMax = 256;

bool IsHttpToken(std::string_view text) {
  constexpr std::string_view kMarks = "!#$%&'*+-.^_`|~";
  return !text.empty() && std::all_of(text.begin(), text.end(), [&](char letter) {
    return std::isalnum(static_cast<unsigned char>(letter)) != 0 ||
           kMarks.find(letter) != std::string_view::npos;
  });
}

absl::Status ReadRequestLine(std::string_view line, HttpHead* head) {
  const std::vector<std::string_view> words = PartsOf(line, ' ');
  if (words.size() != 3 || !IsHttpToken(words[0]) || !words[2].starts_with("HTTP/")) {
    return InvalidField("request", "must begin with METHOD PATH HTTP/1.1; write a space as %20");
  }
  if (words[2] != "HTTP/1.1" && words[2] != "HTTP/1.0") {
    return InvalidField("protocol", "this port speaks HTTP/1.1; gRPC is served at --listen");
  }
  std::string_view target = words[1];
  if (constexpr std::string_view kScheme = "http://"; target.starts_with(kScheme)) {
    target.remove_prefix(std::min(target.find('/', kScheme.size()), target.size()));
  }
  head->method = words[0];
  head->target = target;
  head->is_http_1_0 = words[2] == "HTTP/1.0";
  return absl::OkStatus();
}

absl::Status ReadHeaderLine(std::string_view line, HttpHead* head) {
  const size_t colon = line.find(':');
  if (colon == std::string_view::npos || !IsHttpToken(line.substr(0, colon))) {
    return InvalidField("request", "has a header that is not NAME: VALUE");
  }
  const auto [header, is_new] = head->headers.try_emplace(LowerCase(line.substr(0, colon)));
  if (!is_new) {
    header->second += ',';
  }
  header->second += WithoutBlanks(line.substr(colon + 1));
  return head->headers.size() <= kHeadersMax
             ? absl::OkStatus()
             : InvalidField("head", fmt::format("must have at most {} headers", kHeadersMax));
}

bool HeaderNames(const HttpHead& head, const std::string& name, std::string_view word) {
  const std::string* const list = head.Header(name);
  if (list == nullptr) {
    return false;
  }
  const std::vector<std::string_view> parts = PartsOf(*list, ',');
  return std::any_of(parts.begin(), parts.end(),
                     [&](std::string_view part) { return LowerCase(WithoutBlanks(part)) == word; });
}

absl::Status ReadFraming(HttpHead* head) {
  const std::string* const length = head->Header("content-length");
  if (const std::string* const coding = head->Header("transfer-encoding")) {
    if (LowerCase(*coding) != "chunked" || length != nullptr || head->is_http_1_0) {
      return InvalidField("Transfer-Encoding",
                          "can only be chunked, in HTTP/1.1 and without Content-Length");
    }
    head->chunked = true;
  } else if (length != nullptr) {
    const char* const end = length->data() + length->size();
    const auto read = std::from_chars(length->data(), end, head->content_length);
    if (read.ec != std::errc() || read.ptr != end) {
      return InvalidField("Content-Length", "must be one number");
    }
  }
  head->closes = head->is_http_1_0 || HeaderNames(*head, "connection", "close");
  head->expects_continue = !head->is_http_1_0 && HeaderNames(*head, "expect", "100-continue");
  return absl::OkStatus();
}

}  // namespace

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
  HttpHead head;
  for (std::string_view line : PartsOf(text, '\n')) {
    if (line.ends_with('\r')) {
      line.remove_suffix(1);
    }
    if (line.empty()) {
      continue;
    }
    if (line.find_first_of(std::string_view("\r\0", 2)) != std::string_view::npos) {
      return InvalidField("request", "has a control character; write it as %0D or %00");
    }
    absl::Status status =
        head.method.empty() ? ReadRequestLine(line, &head) : ReadHeaderLine(line, &head);
    if (!status.ok()) {
      return status;
    }
  }
  if (head.method.empty()) {
    return InvalidField("request", "is empty");
  }
  if (absl::Status status = ReadFraming(&head); !status.ok()) {
    return status;
  }
  return head;
}

}  // namespace quorate
