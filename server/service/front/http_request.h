// From the head of an HTTP request to the request of the data API that it stands for
// (docs/using/http.md). Pure.
#ifndef SERVER_SERVICE_FRONT_HTTP_REQUEST_H_
#define SERVER_SERVICE_FRONT_HTTP_REQUEST_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "absl/status/statusor.h"
#include "kv/v1/key_value.pb.h"
#include "server/runtime/runtime.h"
#include "server/service/front/http_head.h"

namespace quorate {

// Stands for a session whose token has outgrown a header. Its reads are linearizable from then on,
// and so see all that it has seen.
inline constexpr char kHttpLinearizableSession[] = "linearizable";
// Node.js takes heads of 16 KiB.
inline constexpr size_t kHttpSessionBytesMax = 15'000;

// What If-Match or If-None-Match names.
struct HttpTags {
  [[nodiscard]] bool Names(const std::string& version) const;

  bool any = false;  // *
  // Without tags that no version has, and for If-Match without weak ones: neither can match.
  std::vector<std::string> versions;
};

// Of a get they are judged by what it has read; those of a write are in its request.
struct HttpConditions {
  std::optional<HttpTags> if_match;
  std::optional<HttpTags> if_none_match;
};

struct HttpRequest {
  // A put lacks its value, which is the body. None has routed itself.
  std::variant<kv::v1::GetRequest, kv::v1::PutRequest, kv::v1::DeleteRequest, kv::v1::TouchRequest,
               kv::v1::ScanRequest, kv::v1::WatchRequest>
      call;
  HttpConditions conditions;
  std::optional<Duration> timeout;
};

// Whatever is asked for and cannot be honoured is an error, not done, that names the parameter or
// header; or "path", or "method". What the service judges is left to it.
[[nodiscard]] absl::StatusOr<HttpRequest> TranslateHttpRequest(const HttpHead& head);

// An error: the port listens on loopback, and the request names a host that DNS may have led there.
// A web page could have sent it, whose own name was made to resolve to 127.0.0.1.
[[nodiscard]] absl::Status CheckHttpHost(const HttpHead& head, std::string_view listen_address);

// An error: HTTP/1.1 without exactly one Host, or a PUT of HTTP/1.0 whose body has no length.
[[nodiscard]] absl::Status CheckHttpFraming(const HttpHead& head);

// As the header Allow lists them; empty: there is no such path.
[[nodiscard]] std::string_view HttpMethodsOf(std::string_view target);

// An error: no keyspace takes a value of so many bytes.
[[nodiscard]] absl::Status CheckHttpBodyBytes(uint64_t bytes);

}  // namespace quorate

#endif  // SERVER_SERVICE_FRONT_HTTP_REQUEST_H_
