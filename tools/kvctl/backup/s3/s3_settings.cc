#include "tools/kvctl/backup/s3/s3_settings.h"

#include <algorithm>
#include <array>

#include "absl/strings/ascii.h"
#include "common/status_macros.h"
#include "fmt/format.h"

namespace quorate::kvctl {
namespace {

struct AmazonDomains {
  std::string_view region_prefix;
  std::string_view usual;
  std::string_view dual_stack;  // S3 does not use it
};

// As partitions.json of the AWS SDKs has them. The last matches every region.
constexpr auto kAmazonDomains = std::to_array<AmazonDomains>({
    {"cn-", "amazonaws.com.cn", "api.amazonwebservices.com.cn"},
    {"eusc-", "amazonaws.eu", "api.amazonwebservices.eu"},
    {"us-iso-", "c2s.ic.gov", "api.aws.ic.gov"},
    {"us-isob-", "sc2s.sgov.gov", "api.aws.scloud"},
    {"eu-isoe-", "cloud.adc-e.uk", "api.cloud-aws.adc-e.uk"},
    {"us-isof-", "csp.hci.ic.gov", "api.aws.hci.ic.gov"},
    {"", "amazonaws.com", "api.aws"},
});

const AmazonDomains& DomainsOf(std::string_view region) {
  return *std::ranges::find_if(kAmazonDomains, [region](const AmazonDomains& each) {
    return region.starts_with(each.region_prefix);
  });
}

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

absl::Status FindEndpoints(const S3Flags& flags, const ReadVariable& variable,
                           S3Settings* settings) {
  const auto of_profile = [&](const std::string& name) {
    return settings->profiles.Get(settings->profile, name);
  };
  absl::Status status;
  // The variable of a setting is its name in capitals. `nested` is a value for one service.
  const auto is_on = [&](const std::string& name, const std::string& nested = "") {
    const std::string capitals = "AWS_" + absl::AsciiStrToUpper(name);
    const std::string value = absl::AsciiStrToLower(
        FirstSet({variable(capitals.c_str()), nested, of_profile(name), "false"}));
    if (value != "true" && value != "false") {
      status.Update(absl::InvalidArgumentError(
          fmt::format("{} and the profile's {} must be true or false", capitals, name)));
    }
    return value == "true";
  };
  settings->uses_fips = is_on("use_fips_endpoint");
  settings->sts_uses_dual_stack = is_on("use_dualstack_endpoint");
  settings->s3_uses_dual_stack =
      is_on("use_dualstack_endpoint", of_profile("s3.use_dualstack_endpoint"));
  const bool ignores_urls = is_on("ignore_configured_endpoint_urls");
  const auto configured = [&](const char* own_variable, const char* own_setting) {
    return ignores_urls ? std::string()
                        : FirstSet({variable(own_variable), variable("AWS_ENDPOINT_URL"),
                                    of_profile(own_setting), of_profile("endpoint_url")});
  };
  status.Update(ParseEndpoint(
      FirstSet({flags.endpoint, configured("AWS_ENDPOINT_URL_S3", "s3.endpoint_url")}),
      &settings->s3));
  status.Update(
      ParseEndpoint(configured("AWS_ENDPOINT_URL_STS", "sts.endpoint_url"), &settings->sts));
  if ((settings->s3 && (settings->uses_fips || settings->s3_uses_dual_stack)) ||
      (settings->sts && (settings->uses_fips || settings->sts_uses_dual_stack))) {
    status.Update(absl::InvalidArgumentError(
        "FIPS and dual stack choose among Amazon's endpoints, and another endpoint is given: leave "
        "it out, or set AWS_USE_FIPS_ENDPOINT and AWS_USE_DUALSTACK_ENDPOINT to false"));
  }
  return status;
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
  RETURN_IF_ERROR(FindEndpoints(flags, variable, settings));
  const std::string style = FirstSet({flags.addressing, of_profile("s3.addressing_style"), "auto"});
  if (style != "auto" && style != "path" && style != "virtual") {
    return absl::InvalidArgumentError("the S3 addressing style must be path, virtual or auto");
  }
  // Amazon's certificates do not cover a bucket's name with dots.
  const bool fits_host =
      HasOnly(settings->bucket, "-") && std::ranges::none_of(settings->bucket, absl::ascii_isupper);
  settings->bucket_in_host = style == "virtual" || (style == "auto" && !settings->s3 && fits_host);
  return absl::OkStatus();
}

}  // namespace

std::string FirstSet(std::initializer_list<std::string> values) {
  const auto* const found = std::ranges::find(values, false, &std::string::empty);
  return found == values.end() ? "" : *found;
}

bool IsRegionName(std::string_view name) { return !name.empty() && HasOnly(name, "-_"); }

HttpEndpoint S3Endpoint(const S3Settings& settings, const std::string& region) {
  return settings.s3.value_or(
      HttpEndpoint{.scheme = "https",
                   .host = fmt::format("s3{}{}.{}.{}", settings.uses_fips ? "-fips" : "",
                                       settings.s3_uses_dual_stack ? ".dualstack" : "", region,
                                       DomainsOf(region).usual)});
}

HttpEndpoint StsEndpoint(const S3Settings& settings) {
  const AmazonDomains& domains = DomainsOf(settings.region);
  // GovCloud's usual endpoints are its FIPS endpoints.
  const bool is_implied = settings.region.starts_with("us-gov-") && !settings.sts_uses_dual_stack;
  return settings.sts.value_or(HttpEndpoint{
      .scheme = "https",
      .host = fmt::format("sts{}.{}.{}", settings.uses_fips && !is_implied ? "-fips" : "",
                          settings.region,
                          settings.sts_uses_dual_stack ? domains.dual_stack : domains.usual)});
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
