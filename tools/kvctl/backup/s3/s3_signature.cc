#include "tools/kvctl/backup/s3/s3_signature.h"

#include <openssl/hmac.h>
#include <openssl/sha.h>

#include <array>

#include "absl/strings/ascii.h"
#include "fmt/format.h"
#include "fmt/ranges.h"
#include "tools/kvctl/backup/file_names.h"
#include "tools/kvctl/output/encoding.h"

namespace quorate::kvctl {
namespace {

std::string UriEscaped(std::string_view text, bool keeps_slashes) {
  std::string escaped;
  for (const char c : text) {
    const bool is_plain = absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '-' ||
                          c == '.' || c == '_' || c == '~' || (c == '/' && keeps_slashes);
    escaped += is_plain ? std::string(1, c) : fmt::format("%{:02X}", static_cast<unsigned char>(c));
  }
  return escaped;
}

std::string Md5Of(std::string_view bytes) {
  std::string sum(16, '\0');
  const bool is_allowed =
      EVP_Digest(bytes.data(), bytes.size(), reinterpret_cast<unsigned char*>(sum.data()), nullptr,
                 EVP_md5(), nullptr) == 1;
  return is_allowed ? sum : "";  // FIPS mode forbids it
}

std::string HmacOf(std::string_view key, std::string_view text) {
  std::string mac(SHA256_DIGEST_LENGTH, '\0');
  HMAC(EVP_sha256(), key.data(), static_cast<int>(key.size()),
       reinterpret_cast<const unsigned char*>(text.data()), text.size(),
       reinterpret_cast<unsigned char*>(mac.data()), nullptr);
  return mac;
}

}  // namespace

std::string FormOf(const std::map<std::string, std::string>& fields) {
  std::string query;
  for (const auto& [name, value] : fields) {
    query += fmt::format("{}{}={}", query.empty() ? "" : "&", name, UriEscaped(value, false));
  }
  return query;
}

std::string TargetOf(const S3Request& request) {
  return UriEscaped(request.path, true) +
         (request.query.empty() ? "" : "?" + FormOf(request.query));
}

std::vector<std::string> SignedHeaders(const S3Request& request, const S3Keys& keys,
                                       absl::Time now) {
  const std::string time = absl::FormatTime("%Y%m%dT%H%M%SZ", now, absl::UTCTimeZone());
  const std::string body_hash = Sha256Of(request.body);
  std::map<std::string, std::string> headers{
      {"host", request.host}, {"x-amz-content-sha256", body_hash}, {"x-amz-date", time}};
  if (!keys.session_token.empty()) {
    headers["x-amz-security-token"] = keys.session_token;
  }
  if (!request.content_type.empty()) {
    headers["content-type"] = request.content_type;
    // A bucket with Object Lock takes no upload without a checksum.
    const std::string md5 = Md5Of(request.body);
    headers[md5.empty() ? "x-amz-checksum-sha256" : "content-md5"] =
        ToBase64(md5.empty() ? *FromHex(body_hash) : md5);
  }
  std::vector<std::string> lines;
  std::string names;
  for (const auto& [name, value] : headers) {
    lines.push_back(fmt::format("{}:{}", name, value));
    names += (names.empty() ? "" : ";") + name;
  }
  if (keys.key_id.empty()) {
    return lines;
  }
  const std::string canonical =
      fmt::format("{}\n{}\n{}\n{}\n\n{}\n{}", request.method, UriEscaped(request.path, true),
                  FormOf(request.query), fmt::join(lines, "\n"), names, body_hash);
  const std::array<std::string, 4> scope{time.substr(0, 8), request.region, request.service,
                                         "aws4_request"};
  std::string key = "AWS4" + keys.secret;
  for (const std::string& part : scope) {
    key = HmacOf(key, part);
  }
  const std::string signature =
      HmacOf(key, fmt::format("AWS4-HMAC-SHA256\n{}\n{}\n{}", time, fmt::join(scope, "/"),
                              Sha256Of(canonical)));
  lines.push_back(
      fmt::format("Authorization: AWS4-HMAC-SHA256 Credential={}/{},SignedHeaders={},Signature={}",
                  keys.key_id, fmt::join(scope, "/"), names, ToHex(signature)));
  return lines;
}

}  // namespace quorate::kvctl
