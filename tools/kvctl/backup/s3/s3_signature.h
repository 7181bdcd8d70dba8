// AWS Signature Version 4 (Amazon S3 API Reference, "Authenticating Requests"). Pure functions.
// The signer in libcurl 7.88 neither sorts nor escapes the query, so it cannot sign a listing.
#ifndef TOOLS_KVCTL_BACKUP_S3_S3_SIGNATURE_H_
#define TOOLS_KVCTL_BACKUP_S3_S3_SIGNATURE_H_

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "absl/time/time.h"

namespace quorate::kvctl {

struct S3Keys {
  std::string key_id{};
  std::string secret{};
  std::string session_token{};  // empty: the keys are not temporary

  friend bool operator==(const S3Keys&, const S3Keys&) = default;
};

struct S3Request {
  std::string method;
  std::string host{};  // with the port, if the URL has one
  std::string path{};  // not escaped
  std::map<std::string, std::string> query{};
  std::string_view body{};
  std::string content_type{};  // empty: it has no body
  std::string service = "s3";
  std::string region{};
};

// Returns the fields as a query or a form has them.
[[nodiscard]] std::string FormOf(const std::map<std::string, std::string>& fields);
// Returns the escaped path and query. It must be sent as it is, since it is what was signed.
[[nodiscard]] std::string TargetOf(const S3Request& request);
// Returns the request's header lines, Authorization last. Empty keys sign nothing.
[[nodiscard]] std::vector<std::string> SignedHeaders(const S3Request& request, const S3Keys& keys,
                                                     absl::Time now);

}  // namespace quorate::kvctl

#endif  // TOOLS_KVCTL_BACKUP_S3_S3_SIGNATURE_H_
