// From the answers of the data API to those of HTTP (docs/using/http.md). Pure.
#ifndef SERVER_SERVICE_FRONT_HTTP_ANSWER_H_
#define SERVER_SERVICE_FRONT_HTTP_ANSWER_H_

#include <map>
#include <string>

#include "absl/status/status.h"
#include "kv/v1/key_value.pb.h"
#include "server/service/front/http_request.h"

namespace quorate {

// Each has the header Quorate-Outcome, and those that keep a browser from running its body.
struct HttpAnswer {
  int status = 200;
  std::map<std::string, std::string> headers;
  std::string body;
};

// `writes`: an error that does not say whether it was done leaves that unknown.
[[nodiscard]] HttpAnswer HttpErrorAnswer(const absl::Status& error, bool writes);

[[nodiscard]] HttpAnswer HttpGetAnswer(const HttpConditions& conditions,
                                       kv::v1::GetResponse response);
[[nodiscard]] HttpAnswer HttpPutAnswer(const HttpConditions& conditions,
                                       const kv::v1::PutResponse& response);
[[nodiscard]] HttpAnswer HttpDeleteAnswer(const kv::v1::DeleteResponse& response);
[[nodiscard]] HttpAnswer HttpTouchAnswer(const kv::v1::TouchResponse& response);

// What stands before the lines of a scan; without a body.
[[nodiscard]] HttpAnswer HttpScanAnswer();
// A line for each entry, which `kvctl import` reads.
[[nodiscard]] std::string HttpScanLines(const kv::v1::ScanResponse& page, bool keys_only);
// The last line of a scan that cannot go on.
[[nodiscard]] std::string HttpScanErrorLine(const absl::Status& error);

}  // namespace quorate

#endif  // SERVER_SERVICE_FRONT_HTTP_ANSWER_H_
