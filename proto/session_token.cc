#include "proto/session_token.h"

#include <algorithm>

namespace quorate {
namespace {

using kv::v1::SessionToken;
using kv::v1::SessionTokenEntry;

bool IsCovered(const SessionTokenEntry& covered, const SessionTokenEntry& by) {
  return covered.keyspace_id() == by.keyspace_id() && covered.hash_begin() >= by.hash_begin() &&
         covered.hash_end() <= by.hash_end() && covered.version() <= by.version();
}

}  // namespace

std::string SeenIn(const SessionToken& token, uint64_t keyspace_id, uint64_t begin, uint64_t end) {
  std::string newest;
  for (const SessionTokenEntry& entry : token.entries()) {
    if (entry.keyspace_id() == keyspace_id && entry.hash_begin() <= end &&
        entry.hash_end() >= begin) {
      newest = std::max(newest, entry.version());
    }
  }
  return newest;
}

void AddSeen(const SessionTokenEntry& entry, SessionToken* token) {
  auto* const entries = token->mutable_entries();
  for (const SessionTokenEntry& known : *entries) {
    if (IsCovered(entry, known)) {
      return;
    }
  }
  entries->erase(
      std::remove_if(entries->begin(), entries->end(),
                     [&](const SessionTokenEntry& known) { return IsCovered(known, entry); }),
      entries->end());
  *token->add_entries() = entry;
}

}  // namespace quorate
