#include "server/front/http/http_answer.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>
#include <utility>

#include "common/encoding.h"
#include "proto/error_detail.h"
#include "server/front/http/http_text.h"
#include "server/service/json_text.h"

namespace quorate {
namespace {

constexpr char kJsonType[] = "application/json";

HttpAnswer AnswerWith(int status, const std::string& outcome) {
  HttpAnswer answer;
  answer.status = status;
  answer.headers = {{"Quorate-Outcome", outcome},
                    // A cache that does not ask again would undo what the read mode promises.
                    {"Cache-Control", "no-cache"},
                    // Whoever can write a value must not get a browser to run it.
                    {"X-Content-Type-Options", "nosniff"},
                    {"Content-Security-Policy", "default-src 'none'; sandbox"}};
  return answer;
}

void SetTag(const std::string& version, HttpAnswer* answer) {
  if (!version.empty()) {
    answer->headers["ETag"] = fmt::format("\"{}\"", ToHex(version));
  }
}

// Of a ResponseHeader, or an ErrorDetail.
template <class Message>
void SetReceiptAndSession(const Message& message, HttpAnswer* answer) {
  if (message.has_receipt()) {
    answer->headers["Quorate-Linearizable"] = message.receipt().linearizable() ? "true" : "false";
    if (!message.receipt().linearizable() && message.receipt().has_age_max_ms()) {
      answer->headers["Quorate-Age-Max-Ms"] = std::to_string(message.receipt().age_max_ms());
    }
    if (!message.receipt().region().empty()) {
      answer->headers["Quorate-Region"] = message.receipt().region();
    }
  }
  if (message.has_session_token()) {
    const std::string token = ToHex(message.session_token().SerializeAsString());
    answer->headers["Quorate-Session"] = token.empty() ? "new"
                                         : token.size() > kHttpSessionBytesMax
                                             ? kHttpLinearizableSession
                                             : token;
  }
}

int StatusOfInvalid(const std::string& field) {
  constexpr std::pair<std::string_view, int> kByField[] = {
      {"path", 404},     {"method", 405}, {"value", 413}, {"head", 431}, {"Content-Encoding", 415},
      {"protocol", 505}, {"Host", 421}};
  for (const auto& [name, status] : kByField) {
    if (name == field) {
      return status;
    }
  }
  return 400;
}

// Reasons that this version does not know are mapped by their status code.
int StatusOfNotDone(absl::StatusCode code, const kv::v1::ErrorDetail& detail) {
  switch (detail.reason()) {
    case kv::v1::REASON_CONDITION_FALSE:
      return 412;
    case kv::v1::REASON_NOT_AVAILABLE_YET:
    case kv::v1::REASON_NEEDS_RAFT:
      return 501;
    case kv::v1::REASON_NOT_INITIALISED:
      return 503;
    case kv::v1::REASON_TOO_MANY_SIBLINGS:
    case kv::v1::REASON_ANSWER_TOO_LARGE:
      return 409;
    case kv::v1::REASON_CHANGES_GONE:
      return 410;
    case kv::v1::REASON_QUOTA_EXCEEDED:  // waiting does not empty a keyspace
      return detail.retry_delay_ms() == 0 ? 507 : 429;
    default:
      break;
  }
  switch (code) {
    case absl::StatusCode::kInvalidArgument:
      return StatusOfInvalid(detail.field());
    case absl::StatusCode::kUnauthenticated:
      return 401;
    case absl::StatusCode::kPermissionDenied:
      return 403;
    case absl::StatusCode::kNotFound:
      return 404;
    case absl::StatusCode::kAlreadyExists:
    case absl::StatusCode::kFailedPrecondition:
    case absl::StatusCode::kAborted:
      return 409;
    case absl::StatusCode::kResourceExhausted:
      return 429;
    case absl::StatusCode::kUnimplemented:
      return 501;
    case absl::StatusCode::kUnavailable:
    case absl::StatusCode::kDeadlineExceeded:
    case absl::StatusCode::kCancelled:
      return 503;
    default:
      return 500;
  }
}

std::string ErrorJson(const absl::Status& error, const kv::v1::ErrorDetail& detail,
                      const std::string& outcome) {
  const std::string& name = kv::v1::Reason_Name(detail.reason());
  const std::string reason = name.empty() || detail.reason() == kv::v1::REASON_UNSPECIFIED
                                 ? absl::StatusCodeToString(error.code())
                                 : name.substr(name.find('_') + 1);
  std::string json = fmt::format(R"({{"reason":"{}","outcome":"{}","message":)", reason, outcome);
  AppendJsonString(std::string(error.message()), &json);
  if (!detail.field().empty()) {
    json += R"(,"field":)";
    AppendJsonString(detail.field(), &json);
  }
  if (detail.has_operation()) {
    json += fmt::format(R"(,"operation":{})", detail.operation());
  }
  if (detail.retry_delay_ms() != 0) {
    json += fmt::format(R"(,"retry_delay_ms":{})", detail.retry_delay_ms());
  }
  if (detail.has_current_value()) {
    json += ',';
    AppendJsonBytes("current_value", detail.current_value(), &json);
  }
  return json + "}";
}

// Of a GetResponse, or a ScanEntry.
template <class Read>
void AppendValues(const Read& read, std::string* json) {
  AppendJsonBytes("value", read.value(), json);
  if (read.siblings().empty()) {
    return;
  }
  *json += R"(,"siblings":[)";
  for (const std::string& sibling : read.siblings()) {
    *json += '{';
    AppendJsonBytes("value", sibling, json);
    *json += "},";
  }
  json->back() = ']';
}

// Not 300, which curl --fail and most libraries take for success, and so this body for the value.
// Without an ETag: the version is of one sibling, and stays when others come.
HttpAnswer SiblingsAnswer(const kv::v1::GetResponse& response) {
  HttpAnswer answer = AnswerWith(409, "done");
  answer.headers["Content-Type"] = kJsonType;
  answer.body = fmt::format(
      R"({{"reason":"SIBLINGS","outcome":"done","message":"the key has {} values; a PUT with )"
      R"(this Quorate-Context replaces them","context":"{}",)",
      response.siblings_size() + 1, ToHex(response.context()));
  AppendValues(response, &answer.body);
  answer.body += "}\n";
  return answer;
}

// RFC 9110, section 13.2.2.
HttpAnswer ValueAnswer(const HttpConditions& conditions, const std::string& version,
                       std::string value) {
  HttpAnswer answer = AnswerWith(200, "done");
  if (conditions.if_match && !conditions.if_match->Names(version)) {
    answer = HttpErrorAnswer(MakeError(kv::v1::REASON_CONDITION_FALSE, kv::v1::OUTCOME_NOT_DONE,
                                       "the key's version does not match If-Match"),
                             /*writes=*/false);
  } else if (conditions.if_none_match && conditions.if_none_match->Names(version)) {
    answer.status = 304;
  } else {
    answer.headers["Content-Type"] = "application/octet-stream";
    answer.body = std::move(value);
  }
  SetTag(version, &answer);
  return answer;
}

}  // namespace

HttpAnswer HttpErrorAnswer(const absl::Status& error, bool writes) {
  const kv::v1::ErrorDetail detail = DetailOf(error).value_or(kv::v1::ErrorDetail());
  const bool unknown = writes && detail.outcome() != kv::v1::OUTCOME_NOT_DONE;
  const std::string outcome = unknown ? "unknown" : "not-done";
  HttpAnswer answer = AnswerWith(unknown ? 504 : StatusOfNotDone(error.code(), detail), outcome);
  answer.headers["Content-Type"] = kJsonType;
  answer.body = ErrorJson(error, detail, outcome) + "\n";
  if (answer.status == 401) {
    answer.headers["WWW-Authenticate"] = "Bearer";
  }
  if (answer.status == 429 || answer.status == 503) {
    const uint64_t seconds = (uint64_t{detail.retry_delay_ms()} + 999) / 1000;
    answer.headers["Retry-After"] = std::to_string(std::max<uint64_t>(seconds, 1));
  }
  SetTag(detail.current_version(), &answer);
  SetReceiptAndSession(detail, &answer);
  return answer;
}

HttpAnswer HttpGetAnswer(const HttpConditions& conditions, kv::v1::GetResponse response) {
  HttpAnswer answer = response.siblings().empty()
                          ? ValueAnswer(conditions, response.header().version(),
                                        std::move(*response.mutable_value()))
                          : SiblingsAnswer(response);
  if (response.ttl_ms() != 0) {
    answer.headers["Quorate-Ttl-Ms"] = std::to_string(response.ttl_ms());
  }
  if (!response.context().empty()) {
    answer.headers["Quorate-Context"] = ToHex(response.context());
  }
  SetReceiptAndSession(response.header(), &answer);
  return answer;
}

HttpAnswer HttpPutAnswer(const HttpConditions& conditions, const kv::v1::PutResponse& response) {
  // Whether the key is new is known only where that was the condition.
  HttpAnswer answer = AnswerWith(conditions.if_none_match ? 201 : 204, "done");
  SetTag(response.header().version(), &answer);
  SetReceiptAndSession(response.header(), &answer);
  return answer;
}

HttpAnswer HttpDeleteAnswer(const kv::v1::DeleteResponse& response) {
  HttpAnswer answer = AnswerWith(204, "done");
  answer.headers["Quorate-Existed"] = response.existed() ? "true" : "false";
  SetReceiptAndSession(response.header(), &answer);
  return answer;
}

HttpAnswer HttpTouchAnswer(const kv::v1::TouchResponse& response) {
  HttpAnswer answer = AnswerWith(204, "done");
  SetTag(response.header().version(), &answer);
  SetReceiptAndSession(response.header(), &answer);
  return answer;
}

HttpAnswer HttpScanAnswer() {
  HttpAnswer answer = AnswerWith(200, "done");
  answer.headers["Content-Type"] = "application/x-ndjson";
  return answer;
}

std::string HttpScanLines(const kv::v1::ScanResponse& page, bool keys_only) {
  std::string lines;
  for (const kv::v1::ScanEntry& entry : page.entries()) {
    lines += '{';
    AppendJsonBytes("key", entry.key(), &lines);
    if (!keys_only) {
      lines += ',';
      AppendValues(entry, &lines);
    }
    if (entry.ttl_ms() != 0) {
      lines += fmt::format(R"(,"ttl_ms":{})", entry.ttl_ms());
    }
    lines += fmt::format(",\"version\":\"{}\"}}\n", ToHex(entry.version()));
  }
  return lines;
}

std::string HttpScanErrorLine(const absl::Status& error) {
  const kv::v1::ErrorDetail detail = DetailOf(error).value_or(kv::v1::ErrorDetail());
  return fmt::format("{{\"error\":{}}}\n", ErrorJson(error, detail, "not-done"));
}

}  // namespace quorate
