#include <string>
#include <utility>
#include <vector>

#include "common/status_macros.h"
#include "server/redis/collections/collection.h"
#include "server/redis/collections/collection_header.h"
#include "server/redis/handlers.h"
#include "server/redis/stored_key.h"
#include "server/redis/user_key.h"

namespace quorate::redis {
namespace {

void DeleteKeys(const Call& call) {
  int64_t count = 0;
  for (size_t i = 1; i < call.arguments.size(); ++i) {
    if (const UserKey key(call, i); key.Find(Lookup::kPeek) != nullptr) {
      key.Remove();
      ++count;
    }
  }
  call.reply.Integer(count);
}

template <Lookup kLookup>
void CountKeys(const Call& call) {
  int64_t count = 0;
  for (size_t i = 1; i < call.arguments.size(); ++i) {
    count += UserKey(call, i).Find(kLookup) == nullptr ? 0 : 1;
  }
  call.reply.Integer(count);
}

void Type(const Call& call) { call.reply.Simple(TypeNameOf(UserKey(call).Find(Lookup::kPeek))); }

// Where RENAME, MOVE or COPY puts the value and ttl of its first key.
struct Transfer {
  uint32_t database = 0;
  std::string_view name{};
  bool replace = false;
  bool keep_source = false;
};

// Returns the number of keys that it wrote.
absl::StatusOr<int> TransferKey(const Call& call, const Transfer& transfer) {
  if (transfer.database == call.database && transfer.name == call.arguments[1]) {
    return CommandError("ERR source and destination objects are the same");
  }
  if (call.environment.slots && transfer.database != 0) {
    return CommandError("ERR Copying to another database is not allowed in cluster mode");
  }
  const UserKey source(call);
  const UserKey target(call.environment, transfer.database, transfer.name);
  // The target is read in any case, so that the sweep learns of its pages.
  if (target.Find(Lookup::kPeek) != nullptr && !transfer.replace) {
    return 0;
  }
  const Record* found = source.Find(Lookup::kPeek);
  if (found == nullptr) {
    return 0;
  }
  RETURN_IF_ERROR(target.CheckFits(0));
  const std::string id(CollectionIdOf(found->value));
  if (!id.empty() && transfer.keep_source) {
    ASSIGN_OR_RETURN(Collection collection,
                     Collection::Open(source, found->value[0], Lookup::kPeek));
    collection.CopyTo(target);
    return 1;
  }
  target.Put(*found);
  if (!id.empty()) {
    target.Own(id);
  }
  if (!transfer.keep_source) {
    source.Remove();
  }
  return 1;
}

absl::Status Rename(const Call& call, bool replace) {
  if (UserKey(call).Find(Lookup::kPeek) == nullptr) {
    return CommandError("ERR no such key");
  }
  int written = 0;
  if (call.arguments[1] != call.arguments[2]) {
    ASSIGN_OR_RETURN(written, TransferKey(call, {call.database, call.arguments[2], replace}));
  }
  replace ? call.reply.Ok() : call.reply.Integer(written);
  return absl::OkStatus();
}

absl::Status Move(const Call& call) {
  if (call.environment.slots) {
    return CommandError("ERR MOVE is not allowed in cluster mode");
  }
  ASSIGN_OR_RETURN(const uint32_t database, ParseDatabase(call.arguments[2]));
  ASSIGN_OR_RETURN(const int written, TransferKey(call, {database, call.arguments[1]}));
  call.reply.Integer(written);
  return absl::OkStatus();
}

absl::Status Copy(const Call& call) {
  Transfer transfer{.database = call.database, .name = call.arguments[2], .keep_source = true};
  for (size_t i = 3; i < call.arguments.size(); ++i) {
    if (IsKeyword(call.arguments[i], "replace")) {
      transfer.replace = true;
    } else if (IsKeyword(call.arguments[i], "db") && i + 1 < call.arguments.size()) {
      ASSIGN_OR_RETURN(transfer.database, ParseDatabase(call.arguments[++i]));
    } else {
      return SyntaxError();
    }
  }
  ASSIGN_OR_RETURN(const int written, TransferKey(call, transfer));
  call.reply.Integer(written);
  return absl::OkStatus();
}

void Object(const Call& call) {
  if (IsKeyword(call.arguments[1], "help")) {
    call.reply.Array(3);
    call.reply.Simple("OBJECT <subcommand> <key>. Subcommands are:");
    call.reply.Simple("ENCODING: how the value is stored, which is always raw.");
    call.reply.Simple("REFCOUNT: the number of keys that share the value, which is always 1.");
  } else if (UserKey(call, 2).Find(Lookup::kPeek) == nullptr) {
    call.reply.Null();
  } else if (IsKeyword(call.arguments[1], "encoding")) {
    call.reply.Bulk("raw");
  } else if (IsKeyword(call.arguments[1], "refcount")) {
    call.reply.Integer(1);
  } else {
    call.reply.Error("ERR Quorate does not store when or how often a key is used");
  }
}

absl::Status Memory(const Call& call) {
  if (IsKeyword(call.arguments[1], "help")) {
    call.reply.Array(2);
    call.reply.Simple("MEMORY <subcommand> <key>. Subcommands are:");
    call.reply.Simple("USAGE: the bytes of the stored key and value, before compression.");
    return absl::OkStatus();
  }
  for (size_t i = 3; i < call.arguments.size(); i += 2) {
    if (!IsKeyword(call.arguments[i], "samples") || i + 1 == call.arguments.size()) {
      return SyntaxError();
    }
    ASSIGN_OR_RETURN(const int64_t samples, ParseInteger(call.arguments[i + 1]));
    if (samples < 0) {
      return SyntaxError();
    }
  }
  if (const Record* found = UserKey(call, 2).Find(Lookup::kPeek)) {
    call.reply.Integer(static_cast<int64_t>(kKeyPrefixBytes + call.arguments[2].size() +
                                            found->value.size() + PageBytesOf(found->value)));
  } else {
    call.reply.Null();
  }
  return absl::OkStatus();
}

}  // namespace

std::vector<CommandSpec> KeyCommands() {
  using enum CommandSpec::Flag;
  return {
      {"copy", -3, Replying<Copy>, kStores, kTwoKeys},
      {"del", -2, DeleteKeys, kWrites, kAllKeys, kAnyKeyspace},
      {"exists", -2, CountKeys<Lookup::kPeek>, kReads, kAllKeys, kAnyKeyspace},
      {"memory", -2, Replying<Memory>, kReads, {2, 2, 1}, 0, "server"},
      {"move", 3, Replying<Move>, kWrites, kOneKey},
      {"object", -2, Object, kReads, {2, 2, 1}},
      {"rename", 3, Replying<Rename, true>, kWrites, kTwoKeys},
      {"renamenx", 3, Replying<Rename, false>, kWrites, kTwoKeys},
      {"touch", -2, CountKeys<Lookup::kRead>, kReads, kAllKeys},
      {"type", 2, Type, kReads, kOneKey, kAnyKeyspace},
      {"unlink", -2, DeleteKeys, kWrites, kAllKeys, kAnyKeyspace},
  };
}

}  // namespace quorate::redis
