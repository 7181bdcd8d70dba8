#include <algorithm>
#include <string>
#include <vector>

#include "common/status_macros.h"
#include "server/redis/handlers.h"
#include "server/redis/increments.h"
#include "server/redis/set_options.h"
#include "server/redis/user_key.h"

namespace quorate::redis {
namespace {

void ReplyString(const Call& call, const Record* record) {
  record == nullptr ? call.reply.Null() : call.reply.Bulk(StringOf(record));
}

absl::Status Get(const Call& call, bool remove) {
  const UserKey key(call);
  ASSIGN_OR_RETURN(const Record* found, key.FindString(Lookup::kRead));
  ReplyString(call, found);
  if (remove && found != nullptr) {
    key.Remove();
  }
  return absl::OkStatus();
}

absl::Status GetEx(const Call& call) {
  const auto options = ParseSetOptions(call.arguments, call.environment.wall_us);
  // Redis checks the syntax first, but the time only if the key exists.
  if (!options.ok() && options.status() == SyntaxError()) {
    return options.status();
  }
  const UserKey key(call);
  ASSIGN_OR_RETURN(const Record* found, key.FindString(Lookup::kRead));
  if (found == nullptr) {
    call.reply.Null();
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(options.status());
  ReplyString(call, found);
  if (options->ttl_us) {
    key.Expire(*found, *options->ttl_us);
  } else if (!options->keep_ttl) {
    key.Persist(*found);
  }
  return absl::OkStatus();
}

void GetMany(const Call& call) {
  const size_t begin = call.reply.size();
  call.reply.Array(call.arguments.size() - 1);
  for (size_t i = 1; i < call.arguments.size(); ++i) {
    const Record* found = UserKey(call, i).FindString(Lookup::kRead).value_or(nullptr);
    if (!CheckReplyBytes(call.environment, call.reply.size() - begin + StringOf(found).size())) {
      return;
    }
    ReplyString(call, found);
  }
}

absl::Status Set(const Call& call) {
  ASSIGN_OR_RETURN(const auto options, ParseSetOptions(call.arguments, call.environment.wall_us));
  const UserKey key(call);
  RETURN_IF_ERROR(key.CheckFits(options.value.size()));
  const Record* old = nullptr;
  if (options.get) {
    ASSIGN_OR_RETURN(old, key.FindString(Lookup::kRead));
  } else if (options.if_absent || options.if_present || options.keep_ttl) {
    old = key.Find(Lookup::kPeek);
  }
  const bool refused = old == nullptr ? options.if_present : options.if_absent;
  if (options.get) {
    ReplyString(call, old);
  } else {
    refused ? call.reply.Null() : call.reply.Ok();
  }
  if (refused) {
    return absl::OkStatus();
  }
  if (!options.ttl_us) {
    return key.PutString(options.value, options.keep_ttl ? DueUsOf(old) : 0);
  }
  if (*options.ttl_us != 0) {
    return key.PutString(options.value, call.environment.now_us + *options.ttl_us);
  }
  key.Remove();
  return absl::OkStatus();
}

absl::Status SetMany(const Call& call, bool if_absent) {
  const Arguments arguments = call.arguments;
  if (arguments.size() % 2 == 0) {
    return ArityError(LowerCase(arguments[0]));
  }
  bool refused = false;
  for (size_t i = 1; i < arguments.size(); i += 2) {
    const UserKey key(call, i);
    RETURN_IF_ERROR(key.CheckFits(arguments[i + 1].size()));
    refused = refused || (if_absent && key.Find(Lookup::kPeek) != nullptr);
  }
  for (size_t i = 1; !refused && i < arguments.size(); i += 2) {
    RETURN_IF_ERROR(UserKey(call, i).PutString(arguments[i + 1], 0));
  }
  if_absent ? call.reply.Integer(refused ? 0 : 1) : call.reply.Ok();
  return absl::OkStatus();
}

absl::Status StringLength(const Call& call) {
  ASSIGN_OR_RETURN(const Record* found, UserKey(call).FindString(Lookup::kRead));
  call.reply.Integer(std::ssize(StringOf(found)));
  return absl::OkStatus();
}

absl::Status GetRange(const Call& call) {
  ASSIGN_OR_RETURN(const int64_t first, ParseInteger(call.arguments[2]));
  ASSIGN_OR_RETURN(const int64_t last, ParseInteger(call.arguments[3]));
  ASSIGN_OR_RETURN(const Record* found, UserKey(call).FindString(Lookup::kRead));
  const StringPart part = PartBetween(first, last, std::ssize(StringOf(found)));
  call.reply.Bulk(StringOf(found).substr(part.begin, part.size));
  return absl::OkStatus();
}

absl::Status SetRange(const Call& call) {
  ASSIGN_OR_RETURN(const int64_t offset, ParseInteger(call.arguments[2]));
  if (offset < 0) {
    return CommandError("ERR offset is out of range");
  }
  const UserKey key(call);
  ASSIGN_OR_RETURN(const Record* old, key.FindString(Lookup::kPeek));
  int64_t size = std::ssize(StringOf(old));
  if (const std::string_view text = call.arguments[3]; !text.empty()) {
    RETURN_IF_ERROR(key.PutRange(old, offset, text));
    size = std::max<int64_t>(size, offset + std::ssize(text));
  }
  call.reply.Integer(size);
  return absl::OkStatus();
}

absl::Status Append(const Call& call) {
  const UserKey key(call);
  ASSIGN_OR_RETURN(const Record* old, key.FindString(Lookup::kPeek));
  const int64_t size = std::ssize(StringOf(old));
  RETURN_IF_ERROR(key.PutRange(old, size, call.arguments[2]));
  call.reply.Integer(size + std::ssize(call.arguments[2]));
  return absl::OkStatus();
}

absl::Status Increment(const Call& call, int sign) {
  ASSIGN_OR_RETURN(int64_t step, call.arguments.size() == 2 ? 1 : ParseInteger(call.arguments[2]));
  if (sign < 0 && step == INT64_MIN) {
    return CommandError("ERR decrement would overflow");
  }
  step *= sign;
  const UserKey key(call);
  ASSIGN_OR_RETURN(const Record* old, key.FindString(Lookup::kPeek));
  ASSIGN_OR_RETURN(const int64_t number, ParseInteger(old == nullptr ? "0" : StringOf(old)));
  ASSIGN_OR_RETURN(const int64_t sum, IncrementedInteger(number, step));
  RETURN_IF_ERROR(key.PutString(std::to_string(sum), DueUsOf(old)));
  call.reply.Integer(sum);
  return absl::OkStatus();
}

absl::Status IncrementByFloat(const Call& call) {
  const UserKey key(call);
  ASSIGN_OR_RETURN(const Record* old, key.FindString(Lookup::kPeek));
  ASSIGN_OR_RETURN(const auto number, ParseLongDouble(old == nullptr ? "0" : StringOf(old)));
  ASSIGN_OR_RETURN(const auto step, ParseLongDouble(call.arguments[2]));
  ASSIGN_OR_RETURN(const std::string sum, IncrementedFloat(number, step));
  RETURN_IF_ERROR(key.PutString(sum, DueUsOf(old)));
  call.reply.Bulk(sum);
  return absl::OkStatus();
}

}  // namespace

std::vector<CommandSpec> StringCommands() {
  using enum CommandSpec::Flag;
  return {
      {"append", 3, Replying<Append>, kStores, kOneKey},
      {"decr", 2, Replying<Increment, -1>, kStores, kOneKey, kAnyKeyspace},
      {"decrby", 3, Replying<Increment, -1>, kStores, kOneKey, kAnyKeyspace},
      {"get", 2, Replying<Get, false>, kReads, kOneKey, kAnyKeyspace},
      {"getdel", 2, Replying<Get, true>, kWrites, kOneKey},
      {"getex", -2, Replying<GetEx>, kWrites, kOneKey},
      {"getrange", 4, Replying<GetRange>, kReads, kOneKey},
      {"getset", 3, Replying<Set>, kStores, kOneKey},
      {"incr", 2, Replying<Increment, 1>, kStores, kOneKey, kAnyKeyspace},
      {"incrby", 3, Replying<Increment, 1>, kStores, kOneKey, kAnyKeyspace},
      {"incrbyfloat", 3, Replying<IncrementByFloat>, kStores, kOneKey},
      {"mget", -2, GetMany, kReads, kAllKeys, kAnyKeyspace},
      {"mset", -3, Replying<SetMany, false>, kStores, {1, -1, 2}},
      {"msetnx", -3, Replying<SetMany, true>, kStores, {1, -1, 2}},
      {"psetex", 4, Replying<Set>, kStores, kOneKey, kAnyKeyspace},
      {"set", -3, Replying<Set>, kStores, kOneKey, kAnyKeyspace},
      {"setex", 4, Replying<Set>, kStores, kOneKey, kAnyKeyspace},
      {"setnx", 3, Replying<SetMany, true>, kStores, kOneKey, kAnyKeyspace},
      {"setrange", 4, Replying<SetRange>, kStores, kOneKey},
      {"strlen", 2, Replying<StringLength>, kReads, kOneKey, kAnyKeyspace},
      {"substr", 4, Replying<GetRange>, kReads, kOneKey},
  };
}

}  // namespace quorate::redis
