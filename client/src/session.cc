#include "quorate/session.h"

#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/escaping.h"
#include "client/src/session_tokens.h"
#include "common/api_limits.h"
#include "proto/session_token.h"

namespace quorate::client {
namespace {

// Identifies this version of the exported format.
constexpr std::string_view kHead = "s1.";

bool IsSound(const kv::v1::SessionToken& token) {
  for (const kv::v1::SessionTokenEntry& entry : token.entries()) {
    if (entry.version().size() != kVersionBytes || entry.hash_end() < entry.hash_begin()) {
      return false;
    }
  }
  return true;
}

}  // namespace

void SessionTokens::Add(const kv::v1::SessionToken& seen) {
  MutexLock lock(&mutex_);
  for (const kv::v1::SessionTokenEntry& entry : seen.entries()) {
    AddSeen(entry, &token_);
  }
}

kv::v1::SessionToken SessionTokens::PartOf(uint64_t hash) const {
  kv::v1::SessionToken part;
  MutexLock lock(&mutex_);
  for (const kv::v1::SessionTokenEntry& entry : token_.entries()) {
    if (entry.hash_begin() <= hash && hash <= entry.hash_end()) {
      *part.add_entries() = entry;
    }
  }
  return part;
}

kv::v1::SessionToken SessionTokens::All() const {
  MutexLock lock(&mutex_);
  return token_;
}

Session::Session() : tokens_(std::make_shared<SessionTokens>()) {}

absl::StatusOr<Session> Session::Restore(const std::string& text) {
  std::string bytes;
  kv::v1::SessionToken token;
  if (!text.starts_with(kHead) || !absl::WebSafeBase64Unescape(text.substr(kHead.size()), &bytes) ||
      !token.ParseFromString(bytes) || !IsSound(token)) {
    return absl::InvalidArgumentError("not a session from Session::Export");
  }
  Session session;
  session.tokens_ = std::make_shared<SessionTokens>(std::move(token));
  return session;
}

std::string Session::Export() const {
  return std::string(kHead) + absl::WebSafeBase64Escape(tokens_->All().SerializeAsString());
}

}  // namespace quorate::client
