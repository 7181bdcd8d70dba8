// Pure functions that translate HTTP requests to data API requests (docs/using/http.md).
#ifndef SERVER_FRONT_HTTP_HTTP_REQUEST_H_
#define SERVER_FRONT_HTTP_HTTP_REQUEST_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "absl/status/statusor.h"
#include "kv/v1/key_value.pb.h"
#include "server/front/http/http_head.h"
#include "server/runtime/runtime.h"

namespace quorate {

// Replaces a session token that is too large for a header. The session's reads are linearizable
// from then on, which preserves its guarantees.
inline constexpr char kHttpLinearizableSession[] = "linearizable";
// Node.js accepts at most 16 KiB of headers.
inline constexpr size_t kHttpSessionBytesMax = 15'000;

// The entity tags in If-Match or If-None-Match.
struct HttpTags {
  [[nodiscard]] bool Names(const std::string& version) const;

  bool any = false;  // *
  // Omits tags that cannot match: those that are not versions, and weak ones in If-Match.
  std::vector<std::string> versions;
};

// A get evaluates these against its result. A write carries its condition in its request.
struct HttpConditions {
  std::optional<HttpTags> if_match;
  std::optional<HttpTags> if_none_match;
};

struct HttpRequest {
  // A put has no value yet and a transaction no operations, since they are the body. No request is
  // marked as routed by the client.
  std::variant<kv::v1::GetRequest, kv::v1::PutRequest, kv::v1::DeleteRequest, kv::v1::TouchRequest,
               kv::v1::ScanRequest, kv::v1::WatchRequest, kv::v1::TransactRequest>
      call;
  HttpConditions conditions;
  std::optional<Duration> timeout;
  std::string region;  // the client's; may be empty
};

// Anything unsupported fails as "not done", naming the parameter, the header, "path" or "method".
// It leaves the service's own validation to the service.
[[nodiscard]] absl::StatusOr<HttpRequest> TranslateHttpRequest(const HttpHead& head);

// Prevents DNS rebinding: on a loopback port, it rejects a Host that DNS may have resolved. A web
// page could send such a request after pointing its own name at 127.0.0.1.
[[nodiscard]] absl::Status CheckHttpHost(const HttpHead& head, std::string_view listen_address);

// Rejects HTTP/1.1 without exactly one Host, and an HTTP/1.0 PUT without Content-Length.
[[nodiscard]] absl::Status CheckHttpFraming(const HttpHead& head);

// Returns the value of the Allow header, which is empty for an unknown path.
[[nodiscard]] std::string_view HttpMethodsOf(std::string_view target);

// Fails if no keyspace could accept a value of this size.
[[nodiscard]] absl::Status CheckHttpBodyBytes(uint64_t bytes);

}  // namespace quorate

#endif  // SERVER_FRONT_HTTP_HTTP_REQUEST_H_
