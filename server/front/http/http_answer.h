// Pure functions that translate data API responses to HTTP (docs/using/http.md).
#ifndef SERVER_FRONT_HTTP_HTTP_ANSWER_H_
#define SERVER_FRONT_HTTP_HTTP_ANSWER_H_

#include <map>
#include <string>

#include "absl/status/status.h"
#include "kv/v1/key_value.pb.h"
#include "server/front/http/http_request.h"

namespace quorate {

// Every response has Quorate-Outcome, and headers that stop a browser from executing its body.
struct HttpAnswer {
  int status = 200;
  std::map<std::string, std::string> headers;
  std::string body;
};

// If `writes` is true, an error without an outcome is reported as unknown.
[[nodiscard]] HttpAnswer HttpErrorAnswer(const absl::Status& error, bool writes);

[[nodiscard]] HttpAnswer HttpGetAnswer(const HttpConditions& conditions,
                                       kv::v1::GetResponse response);
[[nodiscard]] HttpAnswer HttpPutAnswer(const HttpConditions& conditions,
                                       const kv::v1::PutResponse& response);
[[nodiscard]] HttpAnswer HttpDeleteAnswer(const kv::v1::DeleteResponse& response);
[[nodiscard]] HttpAnswer HttpTouchAnswer(const kv::v1::TouchResponse& response);

// Returns the status and headers of a scan or a transaction.
[[nodiscard]] HttpAnswer HttpScanAnswer();
// Returns one line per entry, in the format that `kvctl import` reads.
[[nodiscard]] std::string HttpScanLines(const kv::v1::ScanResponse& page, bool keys_only);
// Returns the last line of a failed scan.
[[nodiscard]] std::string HttpScanErrorLine(const absl::Status& error);

}  // namespace quorate

#endif  // SERVER_FRONT_HTTP_HTTP_ANSWER_H_
