// Pure functions for the body of POST /v1/transact and of its response (docs/using/http.md).
#ifndef SERVER_FRONT_HTTP_HTTP_TRANSACT_H_
#define SERVER_FRONT_HTTP_HTTP_TRANSACT_H_

#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "common/executor.h"
#include "kv/v1/key_value.pb.h"
#include "server/front/http/http_head.h"

namespace quorate {

inline constexpr std::string_view kHttpTransactPath = "/v1/transact";

// Requires a JSON media type. A web page can POST the others anywhere without the server's consent.
[[nodiscard]] absl::Status CheckHttpTransactHead(const HttpHead& head);
// Parses an id as kvctl prints it: "<32 hex digits>-<sequence>-<microseconds since 1970>".
[[nodiscard]] absl::Status ParseHttpRequestId(std::string_view text, kv::v1::RequestId* id);
// Refuses an id from a fast clock. Once it was evicted, other clients' ids would look expired.
[[nodiscard]] absl::Status CheckHttpRequestIdTime(const kv::v1::RequestId& id, WallMicros now);
// Adds an operation for each line of the body.
[[nodiscard]] absl::Status ParseHttpOperations(std::string_view body,
                                               kv::v1::TransactRequest* request);
// Returns one line of JSON for each operation.
[[nodiscard]] std::string HttpTransactLines(const kv::v1::TransactRequest& request,
                                            const kv::v1::BatchResponse& response);

}  // namespace quorate

#endif  // SERVER_FRONT_HTTP_HTTP_TRANSACT_H_
