#include <vector>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "server/redis/expiry.h"
#include "server/redis/handlers.h"
#include "server/redis/user_key.h"

namespace quorate::redis {
namespace {

struct ExpireConditions {
  bool without_ttl = false;  // NX
  bool with_ttl = false;     // XX
  bool later = false;        // GT
  bool earlier = false;      // LT
};

absl::StatusOr<ExpireConditions> ParseExpireConditions(Arguments words) {
  ExpireConditions only;
  for (const std::string_view word : words) {
    bool* condition = IsKeyword(word, "nx")   ? &only.without_ttl
                      : IsKeyword(word, "xx") ? &only.with_ttl
                      : IsKeyword(word, "gt") ? &only.later
                      : IsKeyword(word, "lt") ? &only.earlier
                                              : nullptr;
    if (condition == nullptr) {
      return CommandError(fmt::format("ERR Unsupported option {}", Excerpt(word)));
    }
    *condition = true;
  }
  if (only.without_ttl && (only.with_ttl || only.later || only.earlier)) {
    return CommandError("ERR NX and XX, GT or LT options at the same time are not compatible");
  }
  if (only.later && only.earlier) {
    return CommandError("ERR GT and LT options at the same time are not compatible");
  }
  return only;
}

// The two clocks are not read at the same instant. Rounding to the nearest millisecond hides that,
// so that PEXPIRETIME returns what PEXPIREAT has set.
int64_t UnixMsOf(const Environment& environment, uint64_t due_us) {
  return (environment.wall_us + static_cast<int64_t>(due_us - environment.now_us) + 500) / 1000;
}

absl::Status Expire(const Call& call, TimeForm form) {
  const Environment& environment = call.environment;
  ASSIGN_OR_RETURN(const auto only, ParseExpireConditions(call.arguments.subspan(3)));
  ASSIGN_OR_RETURN(const int64_t time, ParseInteger(call.arguments[2]));
  ASSIGN_OR_RETURN(const auto ttl_us, TtlUsOf(time, form, environment.wall_us, call.arguments[0]));
  const UserKey key(call);
  const Record* found = key.Find(Lookup::kPeek);
  const bool has_ttl = DueUsOf(found) != 0;
  const int64_t old_ms = has_ttl ? UnixMsOf(environment, found->due_us) : INT64_MAX;
  const int64_t new_ms = ttl_us == 0 ? 0 : UnixMsOf(environment, environment.now_us + ttl_us);
  const bool refused = found == nullptr || (has_ttl ? only.without_ttl : only.with_ttl) ||
                       (only.later && new_ms <= old_ms) || (only.earlier && new_ms >= old_ms);
  if (!refused) {
    key.Expire(*found, ttl_us);
  }
  call.reply.Integer(refused ? 0 : 1);
  return absl::OkStatus();
}

template <TimeForm kForm>
void GetExpiry(const Call& call) {
  const Record* found = UserKey(call).Find(Lookup::kPeek);
  if (DueUsOf(found) == 0) {
    return call.reply.Integer(found == nullptr ? -2 : -1);
  }
  const auto left_us = static_cast<int64_t>(found->due_us - call.environment.now_us);
  const int64_t ms = IsUnixTime(kForm) ? UnixMsOf(call.environment, found->due_us) : left_us / 1000;
  call.reply.Integer(IsInSeconds(kForm) ? (ms + 500) / 1000 : ms);
}

void Persist(const Call& call) {
  const UserKey key(call);
  const Record* found = key.Find(Lookup::kPeek);
  call.reply.Integer(found != nullptr && key.Persist(*found) ? 1 : 0);
}

}  // namespace

std::vector<CommandSpec> ExpiryCommands() {
  using enum CommandSpec::Flag;
  using enum TimeForm;
  return {
      {"expire", -3, Replying<Expire, kSeconds>, kWrites, kOneKey, kAnyKeyspace},
      {"expireat", -3, Replying<Expire, kUnixSeconds>, kWrites, kOneKey},
      {"expiretime", 2, GetExpiry<kUnixSeconds>, kReads, kOneKey, kNeedsExecutor},
      {"persist", 2, Persist, kWrites, kOneKey},
      {"pexpire", -3, Replying<Expire, kMilliseconds>, kWrites, kOneKey, kAnyKeyspace},
      {"pexpireat", -3, Replying<Expire, kUnixMilliseconds>, kWrites, kOneKey},
      {"pexpiretime", 2, GetExpiry<kUnixMilliseconds>, kReads, kOneKey, kNeedsExecutor},
      {"pttl", 2, GetExpiry<kMilliseconds>, kReads, kOneKey, kAnyKeyspace},
      {"ttl", 2, GetExpiry<kSeconds>, kReads, kOneKey, kAnyKeyspace},
  };
}

}  // namespace quorate::redis
