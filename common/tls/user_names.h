// The rules for user names, tokens and grants (proto/kv/v1/admin.proto).
#ifndef COMMON_TLS_USER_NAMES_H_
#define COMMON_TLS_USER_NAMES_H_

#include <algorithm>
#include <cstddef>
#include <string_view>

#include "common/tls/tls_settings.h"

namespace quorate {

// The placeholder for a certificate without a common name. It is not a valid user name.
inline constexpr char kNoCommonName[] = "(no common name)";

// A certificate of this name has all grants, so that there always is a first user.
inline constexpr char kAdminName[] = "admin";

inline constexpr size_t kTokenHashBytes = 32;
// A token's id, which users see, is this prefix of its hash.
inline constexpr size_t kTokenIdBytes = 4;

inline constexpr char kUserNameRule[] =
    "a user's name is 1 to 64 of a-z A-Z 0-9 - _ . @, and begins with a letter or a digit";
inline constexpr char kKeyspacePatternRule[] =
    "must be a keyspace name, or a prefix followed by one *";

[[nodiscard]] inline bool IsUserName(std::string_view name) {
  const auto is_letter_or_digit = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
  };
  return !name.empty() && name.size() <= 64 && is_letter_or_digit(name.front()) &&
         std::all_of(name.begin(), name.end(), [&](char c) {
           return is_letter_or_digit(c) || c == '-' || c == '_' || c == '.' || c == '@';
         });
}

}  // namespace quorate

#endif  // COMMON_TLS_USER_NAMES_H_
