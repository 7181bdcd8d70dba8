#include "tools/kvctl/data/resume_file.h"

#include <fcntl.h>
#include <unistd.h>
#include <xxhash.h>

#include <cerrno>
#include <string_view>
#include <system_error>
#include <utility>

#include "fmt/format.h"
#include "tools/kvctl/cli/config_file.h"
#include "tools/kvctl/output/encoding.h"
#include "tools/kvctl/output/json.h"
#include "tools/kvctl/output/record.h"

namespace quorate::kvctl {
namespace {

// Above the longest keys with the token of 4096 partitions.
constexpr size_t kResumeFileBytesMax = 1 << 20;

Json WatchedKeysJson(const WatchedKeys& keys) {
  Json json;
  SetBytes(json, "keyspace", keys.keyspace);
  const auto add = [&json](const std::string& name, const std::string& bytes) {
    if (!bytes.empty()) {
      SetBytes(json, name, bytes);
    }
  };
  add("key", keys.range.key);
  add("prefix", keys.range.prefix);
  add("begin", keys.range.begin);
  add("end", keys.range.end);
  add("routing_key", keys.range.routing_key);
  return json;
}

std::string TokenChecksum(const std::string& token) {
  return fmt::format("{:016x}", XXH3_64bits(token.data(), token.size()));
}

// The file's first bytes, or errno.
int ReadResumeText(const std::string& path, std::string* text) {
  const int file = open(path.c_str(), O_RDONLY | O_CLOEXEC | O_NONBLOCK);
  if (file < 0) {
    return errno;
  }
  text->resize(kResumeFileBytesMax);
  const ssize_t size = read(file, text->data(), text->size());
  const int error = size < 0 ? errno : 0;
  close(file);
  text->resize(size < 0 ? 0 : static_cast<size_t>(size));
  return error;
}

}  // namespace

absl::StatusOr<ResumePoint> LoadResumePoint(const std::string& path, const WatchedKeys& keys) {
  const auto refuse = [&path](std::string_view why) {
    return absl::InvalidArgumentError(fmt::format(
        "--resume-file: {} {}; name another file, or remove it to start again", path, why));
  };
  std::string text;
  if (const int error = ReadResumeText(path, &text); error == ENOENT) {
    return ResumePoint();
  } else if (error != 0) {
    return refuse("cannot be read: " + std::generic_category().message(error));
  }
  auto json = IsJsonWithin(text) ? Json::parse(text, nullptr, /*allow_exceptions=*/false) : Json();
  absl::StatusOr<std::string> token = absl::InvalidArgumentError("no object");
  if (json.is_object()) {
    token = TakeBytes(json, "token");
  }
  if (!token.ok() || json["checksum"] != TokenChecksum(*token) || !json["ready"].is_boolean() ||
      !json["watch"].is_object()) {
    return refuse("is damaged, or was not written by kvctl watch");
  }
  if (json["watch"] != WatchedKeysJson(keys)) {
    return refuse("belongs to a watch of other keys, " + json["watch"].dump());
  }
  return ResumePoint{.token = *token, .ready = json["ready"].get<bool>(), .torn = token->empty()};
}

absl::Status SaveResumePoint(const std::string& path, const WatchedKeys& keys,
                             const ResumePoint& point) {
  const Json json = {{"watch", WatchedKeysJson(keys)},
                     {"ready", point.ready},
                     {"token_b64", ToBase64(point.token)},
                     {"checksum", TokenChecksum(point.token)}};
  return WriteAtomically(json.dump() + "\n", path);
}

}  // namespace quorate::kvctl
