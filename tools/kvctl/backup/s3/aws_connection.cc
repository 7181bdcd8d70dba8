#include "tools/kvctl/backup/s3/aws_connection.h"

#include <array>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/strip.h"
#include "absl/time/clock.h"
#include "fmt/format.h"
#include "tools/kvctl/backup/file_store.h"
#include "tools/kvctl/output/encoding.h"
#include "tools/kvctl/output/text_format.h"

namespace quorate::kvctl {
namespace {

constexpr long kS3ConnectSeconds = 10;
constexpr size_t kS3MessageWidth = 300;

// `word` is in the error's code or, if it has a space, in its message. The first row that matches
// counts.
struct AwsCause {
  const char* word;
  absl::StatusCode code;
  const char* advice;
};
constexpr auto kAwsDenied = absl::StatusCode::kPermissionDenied;
constexpr auto kAwsCauses = std::to_array<AwsCause>(
    {{"RequestTimeTooSkewed", kAwsDenied, "this machine's clock is wrong"},
     {"ExpiredToken", kAwsDenied, "the token has expired, and was not renewed"},
     {"TokenRefreshRequired", kAwsDenied, "the token has expired, and was not renewed"},
     {"InvalidToken", kAwsDenied, "check the session token"},
     {"InvalidIdentityToken", kAwsDenied, "check the token file, and whom the role trusts"},
     {"InvalidObjectState", kAwsDenied, "the object is archived, and must be retrieved first"},
     {"object lock", kAwsDenied, "Object Lock protects it"},
     {"WORM protected", kAwsDenied, "Object Lock protects it"},
     {"Quota", absl::StatusCode::kResourceExhausted, "the storage is full"},
     {"StorageFull", absl::StatusCode::kResourceExhausted, "the storage is full"},
     {"SlowDown", absl::StatusCode::kUnavailable, "the server is busy"},
     {"IDPCommunicationError", absl::StatusCode::kUnavailable,
      "STS cannot reach the token's issuer"},
     {"Throttling", absl::StatusCode::kUnavailable, "the server is busy"},
     {"RequestTimeout", absl::StatusCode::kUnavailable, "the network is slow"},
     {"BadDigest", absl::StatusCode::kUnavailable, "the upload was damaged on its way"},
     {"NoSuchBucket", absl::StatusCode::kFailedPrecondition, "check its name and the endpoint"},
     {"AuthorizationHeaderMalformed", absl::StatusCode::kFailedPrecondition, "check the region"}});

absl::Status StatusOfAwsError(long code, const std::string& name, const std::string& why) {
  for (const AwsCause& cause : kAwsCauses) {
    if (absl::StrContains(absl::StrContains(cause.word, ' ') ? why : name, cause.word)) {
      return {cause.code, fmt::format("{}; {}", why, cause.advice)};
    }
  }
  if (code == 507) {
    return absl::ResourceExhaustedError(why + "; the storage is full");
  }
  if (code == 401 || code == 403) {
    return absl::PermissionDeniedError(why + "; check the keys and their rights");
  }
  if (code == 404) {
    return absl::NotFoundError(why);
  }
  if (code / 100 == 2 || (code / 100 == 5 && code != 501) || code == 408 || code == 429) {
    return absl::UnavailableError(why);
  }
  return absl::FailedPreconditionError(
      code / 100 == 3 ? why + "; redirects are not followed, so check the region and endpoint"
                      : why);
}

// S3 may send an error with status 200. No file of a backup looks like one.
void ReadAwsError(AwsAnswer* answer) {
  constexpr size_t kErrorBytesMax = size_t{64} << 10;
  const bool is_xml = absl::StartsWith(absl::StripLeadingAsciiWhitespace(answer->body), "<");
  tinyxml2::XMLDocument xml;
  xml.Parse(answer->body.data(),
            is_xml && answer->body.size() <= kErrorBytesMax ? answer->body.size() : 0);
  const tinyxml2::XMLElement* const of_sts = xml.FirstChildElement("ErrorResponse");
  const tinyxml2::XMLElement* const error =
      of_sts != nullptr ? of_sts->FirstChildElement("Error") : xml.FirstChildElement("Error");
  if (answer->code / 100 == 2 && error == nullptr) {
    return;
  }
  std::string why = fmt::format("the server answered {}", answer->code);
  if (error != nullptr) {
    const std::string message(absl::StripSuffix(ChildText(error, "Message"), "."));
    why += " " + Printable(Cut(ChildText(error, "Code") + ": " + message, kS3MessageWidth));
  }
  answer->region = FirstSet({answer->region, ChildText(error, "Region")});
  answer->status = StatusOfAwsError(answer->code, ChildText(error, "Code"), why);
}

size_t AppendBody(char* bytes, size_t /*one*/, size_t size, void* body) {
  auto& text = *static_cast<std::string*>(body);
  if (text.size() + size > FileStore::kFileBytesMax) {
    return 0;  // ends the transfer
  }
  text.append(bytes, size);
  return size;
}

size_t NoteRegionHeader(char* bytes, size_t /*one*/, size_t size, void* region) {
  constexpr absl::string_view kName = "x-amz-bucket-region:";
  if (const absl::string_view line(bytes, size); absl::StartsWithIgnoreCase(line, kName)) {
    *static_cast<std::string*>(region) =
        std::string(absl::StripAsciiWhitespace(line.substr(kName.size())));
  }
  return size;
}

struct SilenceWatch {
  AwsAnswer* answer;
  std::chrono::nanoseconds silence_max;
  curl_off_t bytes = 0;
};

int EndIfSilent(void* state, curl_off_t /*to_get*/, curl_off_t got, curl_off_t /*to_send*/,
                curl_off_t sent) {
  auto& watch = *static_cast<SilenceWatch*>(state);
  const auto now = std::chrono::steady_clock::now();
  if (std::exchange(watch.bytes, got + sent) != got + sent) {
    watch.answer->moved_at = now;
  }
  return now - watch.answer->moved_at > watch.silence_max ? 1 : 0;
}

absl::Status StatusOfTransfer(CURLcode ended, const std::string& why) {
  switch (ended) {
    case CURLE_ABORTED_BY_CALLBACK:
      return absl::UnavailableError("the server does not answer");
    case CURLE_WRITE_ERROR:
      return absl::FailedPreconditionError("it is larger than any file of a backup");
    case CURLE_PEER_FAILED_VERIFICATION:
      return absl::FailedPreconditionError(why + "; AWS_CA_BUNDLE names a private CA");
    case CURLE_URL_MALFORMAT:
    case CURLE_SSL_CACERT_BADFILE:
      return absl::FailedPreconditionError(why);
    default:
      return absl::UnavailableError(why);
  }
}

}  // namespace

std::string ChildText(const tinyxml2::XMLElement* parent, const char* name) {
  const tinyxml2::XMLElement* const child =
      parent == nullptr ? nullptr : parent->FirstChildElement(name);
  return child == nullptr || child->GetText() == nullptr ? "" : child->GetText();
}

AwsAnswer AwsConnection::Send(const std::string& scheme, const S3Request& request,
                              const S3Keys& keys) {
  std::unique_ptr<curl_slist, decltype(&curl_slist_free_all)> headers(nullptr, lib_.slist_free_all);
  for (const std::string& line : SignedHeaders(request, keys, absl::Now())) {
    headers.reset(lib_.slist_append(headers.release(), line.c_str()));
  }
  const std::string url = fmt::format("{}://{}{}", scheme, request.host, TargetOf(request));
  std::array<char, CURL_ERROR_SIZE> error{};
  AwsAnswer answer;
  SilenceWatch watch{.answer = &answer, .silence_max = settings_.timeout / 2};
  CURL* const curl = curl_.get();
  lib_.easy_setopt(curl, CURLOPT_URL, url.c_str());
  lib_.easy_setopt(curl, CURLOPT_CUSTOMREQUEST, request.method.c_str());
  lib_.easy_setopt(curl, CURLOPT_HTTPHEADER, headers.get());
  lib_.easy_setopt(curl, CURLOPT_WRITEFUNCTION, AppendBody);
  lib_.easy_setopt(curl, CURLOPT_WRITEDATA, &answer.body);
  lib_.easy_setopt(curl, CURLOPT_HEADERFUNCTION, NoteRegionHeader);
  lib_.easy_setopt(curl, CURLOPT_HEADERDATA, &answer.region);
  lib_.easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, EndIfSilent);
  lib_.easy_setopt(curl, CURLOPT_XFERINFODATA, &watch);
  lib_.easy_setopt(curl, CURLOPT_NOPROGRESS, 0L);
  lib_.easy_setopt(curl, CURLOPT_ERRORBUFFER, error.data());
  lib_.easy_setopt(curl, CURLOPT_CONNECTTIMEOUT, kS3ConnectSeconds);
  if (!settings_.ca_file.empty()) {
    lib_.easy_setopt(curl, CURLOPT_CAINFO, settings_.ca_file.c_str());
  }
  if (!request.content_type.empty()) {
    lib_.easy_setopt(curl, CURLOPT_POSTFIELDSIZE_LARGE,
                     static_cast<curl_off_t>(request.body.size()));
    lib_.easy_setopt(curl, CURLOPT_POSTFIELDS, request.body.data());
  }
  const CURLcode ended = lib_.easy_perform(curl);
  lib_.easy_getinfo(curl, CURLINFO_RESPONSE_CODE, &answer.code);
  lib_.easy_reset(curl);  // keeps the connection
  // A server may refuse an upload, and close the connection, before it has all of it.
  if (ended == CURLE_OK || answer.code >= 300) {
    ReadAwsError(&answer);
  } else {
    answer.status =
        StatusOfTransfer(ended, error[0] != '\0' ? error.data() : lib_.easy_strerror(ended));
  }
  return answer;
}

}  // namespace quorate::kvctl
