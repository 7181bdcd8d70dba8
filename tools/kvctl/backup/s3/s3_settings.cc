#include "tools/kvctl/backup/s3/s3_settings.h"

#include <algorithm>
#include <array>

#include "absl/strings/ascii.h"
#include "common/status_macros.h"
#include "fmt/format.h"

namespace quorate::kvctl {
namespace {

bool HasOnly(std::string_view text, std::string_view beside_letters_and_digits) {
  return std::ranges::all_of(text, [&](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) ||
           beside_letters_and_digits.contains(c);
  });
}

absl::Status ParseEndpoint(const std::string& url, std::optional<HttpEndpoint>* endpoint) {
  if (url.empty()) {
    return absl::OkStatus();
  }
  auto& [scheme, host] = endpoint->emplace();
  scheme = url.substr(0, url.find("://"));
  host = url.substr(std::min(url.size(), scheme.size() + 3));
  host.resize(host.size() - (host.ends_with('/') ? 1 : 0));
  return (scheme == "http" || scheme == "https") && !host.empty() && HasOnly(host, "-_.:[]")
             ? absl::OkStatus()
             : absl::InvalidArgumentError(
                   "the S3 endpoint must be https://HOST[:PORT], or http://…");
}

absl::Status FindServers(const S3Flags& flags, const ReadVariable& variable, S3Settings* settings) {
  const auto of_profile = [&](const char* name) {
    return settings->profiles.Get(settings->profile, name);
  };
  settings->region = FirstSet({flags.region, variable("AWS_REGION"), variable("AWS_DEFAULT_REGION"),
                               of_profile("region"), "us-east-1"});
  if (!IsRegionName(settings->region)) {
    return absl::InvalidArgumentError("the S3 region must be a name such as eu-west-1");
  }
  settings->ca_file = FirstSet({variable("AWS_CA_BUNDLE"), of_profile("ca_bundle")});
  absl::Status status = ParseEndpoint(
      FirstSet({flags.endpoint, variable("AWS_ENDPOINT_URL_S3"), variable("AWS_ENDPOINT_URL"),
                of_profile("s3.endpoint_url"), of_profile("endpoint_url")}),
      &settings->s3);
  status.Update(
      ParseEndpoint(FirstSet({variable("AWS_ENDPOINT_URL_STS"), variable("AWS_ENDPOINT_URL"),
                              of_profile("sts.endpoint_url"), of_profile("endpoint_url")}),
                    &settings->sts));
  const std::string style = FirstSet({flags.addressing, of_profile("s3.addressing_style"), "auto"});
  if (style != "auto" && style != "path" && style != "virtual") {
    return absl::InvalidArgumentError("the S3 addressing style must be path, virtual or auto");
  }
  // Amazon's certificates do not cover a bucket's name with dots.
  const bool fits_host =
      HasOnly(settings->bucket, "-") && std::ranges::none_of(settings->bucket, absl::ascii_isupper);
  settings->bucket_in_host = style == "virtual" || (style == "auto" && !settings->s3 && fits_host);
  return status;
}

}  // namespace

std::string FirstSet(std::initializer_list<std::string> values) {
  const auto* const found = std::ranges::find(values, false, &std::string::empty);
  return found == values.end() ? "" : *found;
}

bool IsRegionName(std::string_view name) { return !name.empty() && HasOnly(name, "-_"); }

HttpEndpoint AmazonEndpoint(std::string_view service, const std::string& region) {
  return {.scheme = "https",
          .host = fmt::format("{}.{}.amazonaws.com{}", service, region,
                              region.starts_with("cn-") ? ".cn" : "")};
}

absl::StatusOr<S3Settings> S3SettingsOf(std::string_view url, const S3Flags& flags,
                                        const ReadVariable& variable) {
  S3Settings settings;
  url.remove_prefix(std::string_view("s3://").size());
  settings.bucket = url.substr(0, url.find('/'));
  const std::string_view prefix = url.substr(std::min(url.size(), settings.bucket.size() + 1));
  settings.prefix = std::string(prefix) + (prefix.empty() || prefix.ends_with('/') ? "" : "/");
  const std::string path = fmt::format("/{}/{}", settings.bucket, settings.prefix);
  if (!HasOnly(settings.bucket, "-_.") ||
      std::ranges::any_of(std::array{"//", "/./", "/../"},
                          [&path](const char* part) { return path.contains(part); })) {
    return absl::InvalidArgumentError(
        R"(an S3 URL is s3://BUCKET or s3://BUCKET/PREFIX, without "//", "." or "..")");
  }
  const auto file = [&](const std::string& named, const char* usual) {
    return named.empty()             ? variable("HOME") + usual
           : named.starts_with("~/") ? variable("HOME") + named.substr(1)
                                     : named;
  };
  settings.flags = flags;
  settings.variable = variable;
  settings.profiles =
      AwsProfiles(file(variable("AWS_CONFIG_FILE"), "/.aws/config"),
                  file(FirstSet({flags.credentials_file, variable("AWS_SHARED_CREDENTIALS_FILE")}),
                       "/.aws/credentials"));
  settings.profile = FirstSet(
      {flags.profile, variable("AWS_PROFILE"), variable("AWS_DEFAULT_PROFILE"), "default"});
  RETURN_IF_ERROR(FindServers(flags, variable, &settings));
  return settings;
}

}  // namespace quorate::kvctl
