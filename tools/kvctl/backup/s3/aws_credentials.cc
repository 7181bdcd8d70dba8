#include "tools/kvctl/backup/s3/aws_credentials.h"

#include <algorithm>
#include <functional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/time/clock.h"
#include "common/tls/tls_material.h"
#include "fmt/format.h"
#include "proto/json_lines.h"
#include "tools/kvctl/backup/file_names.h"
#include "tools/kvctl/output/json.h"
#include "tools/kvctl/process/filter_program.h"

namespace quorate::kvctl {
namespace {

constexpr int kChainedRolesMax = 5;
constexpr size_t kProcessOutputBytesMax = size_t{64} << 10;
constexpr absl::Duration kRenewAgainAfter = absl::Seconds(30);

// `get` takes a name such as "aws_access_key_id".
S3Keys KeysNamed(const auto& get) {
  // Secrets that were made from files often end in a newline.
  const auto trimmed = [&](const char* name) {
    return std::string(absl::StripAsciiWhitespace(get(name)));
  };
  return {.key_id = trimmed("aws_access_key_id"),
          .secret = trimmed("aws_secret_access_key"),
          .session_token = FirstSet({trimmed("aws_session_token"), trimmed("aws_security_token")})};
}

S3Keys KeysInVariables(const ReadVariable& variable) {
  return KeysNamed([&](const char* name) { return variable(absl::AsciiStrToUpper(name).c_str()); });
}

// Keys without a readable time are used until they are refused.
absl::Time ExpiryOfText(const std::string& text) {
  return TimeOfText(text) == absl::InfinitePast() ? absl::InfiniteFuture() : TimeOfText(text);
}

}  // namespace

absl::StatusOr<S3Keys> AwsCredentials::Get() {
  if (absl::Now() >= renew_at_) {
    if (const absl::Status status = Renew().status();
        !status.ok() && absl::Now() >= current_.expires) {
      return status;
    }
  }
  return current_.keys;
}

absl::StatusOr<bool> AwsCredentials::Renew() {
  settings_.profiles.Reload();
  const absl::StatusOr<Found> found = Find();
  const absl::Time now = absl::Now();
  renew_at_ = std::min(now + kRenewAgainAfter, current_.expires);
  if (!found.ok()) {
    return found.status();
  }
  if (!std::ranges::all_of(found->keys.key_id + found->keys.session_token, absl::ascii_isgraph)) {
    return absl::InvalidArgumentError("the S3 key id or session token has a space or a line break");
  }
  renew_at_ = now + std::max((found->expires - now) / 2, absl::Seconds(1));
  return std::exchange(current_, *found).keys != found->keys;
}

std::string AwsCredentials::SettingOf(const std::string& profile, const char* name) const {
  return settings_.flags.credentials_file.empty()
             ? settings_.profiles.Get(profile, name)
             : settings_.profiles.GetFromCredentials(profile, name);
}

absl::StatusOr<AwsCredentials::Found> AwsCredentials::Find() {
  const ReadVariable& variable = settings_.variable;
  if (settings_.flags.credentials_file.empty() && settings_.flags.profile.empty()) {
    if (const S3Keys keys = KeysInVariables(variable); !keys.key_id.empty()) {
      if (keys.secret.empty()) {
        return absl::InvalidArgumentError(
            "no keys for S3: AWS_ACCESS_KEY_ID needs AWS_SECRET_ACCESS_KEY");
      }
      return Found{.keys = keys};
    }
    if (const std::string file = variable("AWS_WEB_IDENTITY_TOKEN_FILE");
        !file.empty() && settings_.profiles.Get(settings_.profile, "role_arn").empty()) {
      return OfWebIdentity({{"RoleArn", variable("AWS_ROLE_ARN")},
                            {"RoleSessionName", variable("AWS_ROLE_SESSION_NAME")}},
                           file);
    }
  }
  return OfProfile(settings_.profile, kChainedRolesMax);
}

absl::StatusOr<AwsCredentials::Found> AwsCredentials::OfProfile(const std::string& profile,
                                                                int roles_left) {
  const auto get = std::bind_front(&AwsCredentials::SettingOf, this, profile);
  Form form{{"RoleArn", get("role_arn")},
            {"RoleSessionName", get("role_session_name")},
            {"DurationSeconds", get("duration_seconds")}};
  if (const std::string file = get("web_identity_token_file"); !file.empty()) {
    return OfWebIdentity(std::move(form), file);
  }
  const std::string source = get("source_profile");
  const bool uses_variables = get("credential_source") == "Environment";
  if (get("role_arn").empty() || (source.empty() && !uses_variables)) {
    return OfProfileWithoutRole(profile);
  }
  if (roles_left == 0) {
    return absl::InvalidArgumentError("no keys for S3: the source profiles go round in a circle");
  }
  auto caller = uses_variables ? Found{.keys = KeysInVariables(settings_.variable)}
                : settings_.profiles.Get(source, "aws_access_key_id").empty()
                    ? OfProfile(source, roles_left - 1)
                    : OfProfileWithoutRole(source);
  form["ExternalId"] = get("external_id");
  return caller.ok() ? AssumeRole("AssumeRole", std::move(form), caller->keys) : caller;
}

absl::StatusOr<AwsCredentials::Found> AwsCredentials::OfProfileWithoutRole(
    const std::string& profile) {
  const AwsProfiles& profiles = settings_.profiles;
  const bool is_file_named = !settings_.flags.credentials_file.empty();
  const auto in_credentials = [&](const char* name) {
    return profiles.GetFromCredentials(profile, name);
  };
  const auto get = std::bind_front(&AwsCredentials::SettingOf, this, profile);
  S3Keys keys = KeysNamed(in_credentials);
  if (keys.key_id.empty() && !get("credential_process").empty()) {
    return OfProcess(get("credential_process"));
  }
  keys = keys.key_id.empty() ? KeysNamed(get) : keys;
  if (!keys.key_id.empty() && !keys.secret.empty()) {
    return Found{.keys = keys};
  }
  if (!FirstSet({get("sso_session"), get("sso_start_url"), get("credential_source")}).empty()) {
    return absl::InvalidArgumentError(fmt::format(
        "no keys for S3: kvctl uses neither single sign-on nor a metadata service. Use another "
        "profile, with `credential_process = aws configure export-credentials --profile {}`",
        profile));
  }
  return absl::InvalidArgumentError(
      fmt::format("no keys for S3: {}put them under [{}] in a readable {}",
                  is_file_named || !settings_.flags.profile.empty()
                      ? ""
                      : "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or ",
                  profile, profiles.credentials_path()));
}

absl::StatusOr<AwsCredentials::Found> AwsCredentials::OfProcess(const std::string& command) {
  const auto output = RunFilter({"/bin/sh", "-c", command}, "", kProcessOutputBytesMax);
  if (!output.ok()) {
    return absl::PermissionDeniedError("credential_process failed: " +
                                       std::string(output.status().message()));
  }
  const Json json =
      IsJsonWithin(*output) ? Json::parse(*output, nullptr, /*allow_exceptions=*/false) : Json();
  const auto text = [&json](const char* name) {
    return json.contains(name) && json[name].is_string() ? json[name].get<std::string>() : "";
  };
  if (text("AccessKeyId").empty() || text("SecretAccessKey").empty() ||
      json.value("Version", Json()) != 1) {
    return absl::PermissionDeniedError(
        "credential_process must print JSON with Version 1, AccessKeyId and SecretAccessKey");
  }
  return Found{.keys = {text("AccessKeyId"), text("SecretAccessKey"), text("SessionToken")},
               .expires = ExpiryOfText(text("Expiration"))};
}

absl::StatusOr<AwsCredentials::Found> AwsCredentials::OfWebIdentity(Form form,
                                                                    const std::string& token_file) {
  const auto token = ReadSmallFile(token_file);
  if (!token.ok() || form["RoleArn"].empty()) {
    return absl::InvalidArgumentError(
        "no keys for S3: a web identity needs " +
        (token.ok() ? "AWS_ROLE_ARN or role_arn"
                    : "its token, in " + std::string(token.status().message())));
  }
  form["WebIdentityToken"] = std::string(absl::StripAsciiWhitespace(*token));
  return AssumeRole("AssumeRoleWithWebIdentity", std::move(form), {});
}

absl::StatusOr<AwsCredentials::Found> AwsCredentials::AssumeRole(const std::string& action,
                                                                 Form form, const S3Keys& keys) {
  std::erase_if(form, [](const auto& field) { return field.second.empty(); });
  form.insert({{"Action", action}, {"Version", "2011-06-15"}, {"RoleSessionName", "kvctl"}});
  const std::string body = FormOf(form);
  const HttpEndpoint sts = StsEndpoint(settings_);
  AwsAnswer answer = connection_.Send(sts.scheme,
                                      {.method = "POST",
                                       .host = sts.host,
                                       .path = "/",
                                       .body = body,
                                       .content_type = "application/x-www-form-urlencoded",
                                       .service = "sts",
                                       .region = settings_.region},
                                      keys);
  tinyxml2::XMLDocument xml;
  xml.Parse(answer.body.data(), answer.body.size());
  const tinyxml2::XMLElement* const given = tinyxml2::XMLHandle(xml.RootElement())
                                                .FirstChildElement((action + "Result").c_str())
                                                .FirstChildElement("Credentials")
                                                .ToElement();
  const auto text = [given](const char* name) {
    return std::string(absl::StripAsciiWhitespace(ChildText(given, name)));
  };
  if (answer.status.ok() && !text("AccessKeyId").empty()) {
    return Found{.keys = {text("AccessKeyId"), text("SecretAccessKey"), text("SessionToken")},
                 .expires = ExpiryOfText(text("Expiration"))};
  }
  const std::string message = fmt::format(
      "STS at {} gave no keys for the role {}: {}", sts.host, form["RoleArn"],
      answer.status.ok() ? "its answer has none" : std::string(answer.status.message()));
  return absl::IsUnavailable(answer.status) ? absl::UnavailableError(message)
                                            : absl::PermissionDeniedError(message);
}

}  // namespace quorate::kvctl
