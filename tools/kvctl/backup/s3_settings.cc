#include "tools/kvctl/backup/s3_settings.h"

#include <algorithm>
#include <array>
#include <fstream>
#include <initializer_list>
#include <utility>

#include "absl/strings/ascii.h"
#include "common/text_parsing.h"
#include "fmt/format.h"
#include "tools/kvctl/output/encoding.h"

namespace quorate::kvctl {
namespace {

std::string FirstSet(std::initializer_list<std::string> values) {
  const auto* const found = std::ranges::find(values, false, &std::string::empty);
  return found == values.end() ? "" : *found;
}

bool HasOnly(std::string_view text, std::string_view beside_letters_and_digits) {
  return std::ranges::all_of(text, [&](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) ||
           beside_letters_and_digits.find(c) != std::string::npos;
  });
}

// Reads one profile of a file like ~/.aws/credentials.
S3Keys KeysInFile(const std::string& path, const std::string& profile) {
  constexpr int kLinesMax = 10'000;
  S3Keys keys;
  std::ifstream file(path);
  bool in_profile = false;
  std::array<char, 8192> buffer{};
  for (int i = 0; i < kLinesMax && file.getline(buffer.data(), buffer.size()); ++i) {
    std::string_view line = buffer.data();
    line.remove_prefix(line.starts_with("\xEF\xBB\xBF") ? 3 : 0);
    line = TrimBlanks(line.substr(0, line.find('\r')));
    const size_t equals = std::min(line.find('='), line.size());
    const std::string_view name = TrimBlanks(line.substr(0, equals));
    std::string* const field = name == "aws_access_key_id"       ? &keys.key_id
                               : name == "aws_secret_access_key" ? &keys.secret
                               : name == "aws_session_token"     ? &keys.session_token
                                                                 : nullptr;
    if (line.starts_with('[')) {
      in_profile = TrimBlanks(line.substr(1, line.find(']') - 1)) == profile;
    } else if (in_profile && field != nullptr && equals < line.size()) {
      *field = TrimBlanks(line.substr(equals + 1));
    }
  }
  return keys;
}

absl::StatusOr<S3Keys> FindKeys(const S3Flags& flags, ReadVariable variable) {
  // Secrets that were made from files often end in a newline.
  const auto trimmed = [&](const char* name) {
    return std::string(absl::StripAsciiWhitespace(variable(name)));
  };
  S3Keys keys{.key_id = trimmed("AWS_ACCESS_KEY_ID"),
              .secret = trimmed("AWS_SECRET_ACCESS_KEY"),
              .session_token = trimmed("AWS_SESSION_TOKEN")};
  const std::string file =
      FirstSet({flags.credentials_file, variable("AWS_SHARED_CREDENTIALS_FILE"),
                variable("HOME") + "/.aws/credentials"});
  const std::string profile = FirstSet({variable("AWS_PROFILE"), "default"});
  if (keys.key_id.empty() || !flags.credentials_file.empty()) {
    keys = KeysInFile(file, profile);
  } else if (keys.secret.empty()) {
    return absl::InvalidArgumentError(
        "no keys for S3: AWS_ACCESS_KEY_ID needs AWS_SECRET_ACCESS_KEY");
  }
  if (keys.key_id.empty() || keys.secret.empty()) {
    return absl::InvalidArgumentError(fmt::format(
        "no keys for S3: {}put them under [{}] in a readable {}",
        flags.credentials_file.empty() ? "set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or "
                                       : "",
        Printable(profile), Printable(file)));
  }
  if (!std::ranges::all_of(keys.key_id + keys.session_token, absl::ascii_isgraph)) {
    return absl::InvalidArgumentError("the S3 key id or session token has a space or a line break");
  }
  return keys;
}

}  // namespace

absl::StatusOr<S3Settings> S3SettingsOf(std::string_view url, const S3Flags& flags,
                                        ReadVariable variable) {
  S3Settings settings;
  url.remove_prefix(std::string_view("s3://").size());
  settings.bucket = url.substr(0, url.find('/'));
  const std::string_view prefix = url.substr(std::min(url.size(), settings.bucket.size() + 1));
  settings.prefix = std::string(prefix) + (prefix.empty() || prefix.ends_with('/') ? "" : "/");
  const std::string path = fmt::format("/{}/{}", settings.bucket, settings.prefix);
  if (!HasOnly(settings.bucket, "-_.") ||
      std::ranges::any_of(std::array{"//", "/./", "/../"}, [&path](const char* part) {
        return path.find(part) != std::string::npos;
      })) {
    return absl::InvalidArgumentError(
        R"(an S3 URL is s3://BUCKET or s3://BUCKET/PREFIX, without "//", "." or "..")");
  }
  settings.region =
      FirstSet({flags.region, variable("AWS_REGION"), variable("AWS_DEFAULT_REGION"), "us-east-1"});
  const std::string endpoint =
      FirstSet({flags.endpoint, variable("AWS_ENDPOINT_URL_S3"), variable("AWS_ENDPOINT_URL"),
                fmt::format("https://s3.{}.amazonaws.com", settings.region)});
  settings.scheme = endpoint.substr(0, endpoint.find("://"));
  settings.host = endpoint.substr(std::min(endpoint.size(), settings.scheme.size() + 3));
  settings.host.resize(settings.host.size() - (settings.host.ends_with('/') ? 1 : 0));
  if (!HasOnly(settings.region, "-_")) {
    return absl::InvalidArgumentError("the S3 region must be a name such as eu-west-1");
  }
  if ((settings.scheme != "http" && settings.scheme != "https") || settings.host.empty() ||
      !HasOnly(settings.host, "-_.:[]")) {
    return absl::InvalidArgumentError("the S3 endpoint must be https://HOST[:PORT], or http://…");
  }
  settings.ca_file = variable("AWS_CA_BUNDLE");
  auto keys = FindKeys(flags, variable);
  if (!keys.ok()) {
    return keys.status();
  }
  settings.keys = *std::move(keys);
  return settings;
}

}  // namespace quorate::kvctl
