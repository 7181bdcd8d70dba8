#include "tools/kvctl/redis/key_copier.h"

#include <algorithm>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "tools/kvctl/output/encoding.h"
#include "tools/kvctl/output/text_format.h"
#include "tools/kvctl/redis/key_names.h"

namespace quorate::kvctl {
namespace {

constexpr int kKeyCopyAttemptsMax = 5;
constexpr size_t kSkippedKeyWidthMax = 500;

bool FitsOnePiece(KeyReader& reader) {
  return CopyPieceSize(reader.steps()) == reader.steps().size();
}

// The request replaces the key, so it is repeatable.
RedisRequest WholeKeyRequest(KeyReader& reader) {
  RedisRequest request{reader.key()};
  const bool is_string = reader.type() == "string";
  if (!is_string) {
    request.commands.push_back({"UNLINK", reader.key()});
  }
  AppendCopyCommands(reader.steps(), reader.key(), &request.commands);
  if (const auto ttl = reader.ttl_ms(); ttl && is_string) {
    request.commands[0].insert(request.commands[0].end(), {"PX", std::to_string(*ttl)});
  } else if (ttl) {
    request.commands.push_back({"PEXPIRE", reader.key(), std::to_string(*ttl)});
  }
  return request;
}

absl::Status OutcomeOfKeyWrite(const RedisReply& reply) {
  const RedisReply& error = FirstRedisError(reply);
  return !error.is_error()                 ? absl::OkStatus()
         : error.error_code() == "UNKNOWN" ? absl::AbortedError(error.text)
                                           : absl::FailedPreconditionError(error.text);
}

}  // namespace

absl::Status KeyCopier::Copy(uint32_t database, RedisKeys keys) {
  database_ = database;
  again_.assign(keys.begin(), keys.end());
  for (attempt_ = 1; !again_.empty(); ++attempt_) {
    RETURN_IF_ERROR(ReadRedisKeys(scope_, scope_.source, database, std::exchange(again_, {}),
                                  std::bind_front(&KeyCopier::CopyGroup, this)));
  }
  return absl::OkStatus();
}

absl::Status KeyCopier::CopyGroup(std::span<KeyReader> readers) {
  std::vector<KeyReader*> whole;
  std::vector<KeyReader*> others;
  for (KeyReader& reader : readers) {
    (reader.status().ok() && !reader.wants_more() && FitsOnePiece(reader) ? whole : others)
        .push_back(&reader);
  }
  RETURN_IF_ERROR(WriteWhole(whole));
  for (KeyReader* other : others) {
    KeyReader reader = std::move(*other);  // frees its memory before the next key
    RETURN_IF_ERROR(ReadPiece(reader));
    if (reader.status().ok()) {
      RETURN_IF_ERROR(FitsOnePiece(reader) ? WriteWhole({&reader}) : CopyInPieces(reader));
    } else {
      Finish(reader, reader.status());
    }
  }
  return absl::OkStatus();
}

absl::Status KeyCopier::ReadPiece(KeyReader& reader) {
  while (reader.wants_more() && FitsOnePiece(reader)) {
    RETURN_IF_ERROR(AdvanceKeyReaders(scope_.source, database_, {&reader, 1}));
  }
  return absl::OkStatus();
}

absl::Status KeyCopier::WriteWhole(const std::vector<KeyReader*>& readers) {
  if (!std::ranges::all_of(readers, &KeyReader::exists)) {
    RETURN_IF_ERROR(CheckRedisEpoch(scope_.source, epoch_, "source"));
  }
  std::vector<RedisRequest> requests;
  for (KeyReader* reader : readers) {
    requests.push_back(WholeKeyRequest(*reader));
  }
  ASSIGN_OR_RETURN(const auto replies, Write(requests));
  requests.clear();
  absl::Status usable;
  for (size_t i = 0; i < readers.size(); ++i) {
    const absl::Status outcome = OutcomeOfKeyWrite(replies[i]);
    if (!outcome.ok() && !replies[i].is_error()) {  // the rest of the MULTI has left half a value
      requests.push_back({readers[i]->key(), {{"UNLINK", readers[i]->key()}}});
    }
    usable.Update(scope_.target->CheckUsable(replies[i]));
    if (usable.ok()) {
      totals_.deleted += replies[i].integer == 1 ? 1 : 0;
      Finish(*readers[i], outcome);
    }
  }
  usable.Update(Write(requests).status());
  return usable;
}

// Each attempt has a new name, because a write of an earlier one may still take effect.
absl::Status KeyCopier::CopyInPieces(KeyReader& reader) {
  const std::string temporary = TemporaryKeyFor(reader.key());
  absl::Status outcome;
  absl::Status status = BuildAndRename(reader, temporary, &outcome);
  if (status.ok()) {
    Finish(reader, outcome);
  }
  if (!status.ok() || !outcome.ok()) {
    const RedisRequest removal{temporary, {{"UNLINK", temporary}}};
    status.Update(Write({&removal, 1}).status());
  }
  return status;
}

absl::Status KeyCopier::BuildAndRename(KeyReader& reader, const std::string& temporary,
                                       absl::Status* outcome) {
  std::vector<CopyStep>& steps = reader.steps();
  for (bool is_first = true, is_last = false; !is_last && outcome->ok(); is_first = false) {
    RETURN_IF_ERROR(ReadPiece(reader));
    if (*outcome = reader.status(); !outcome->ok()) {
      break;
    }
    is_last = steps.empty();
    // A second try would double elements, or hide that the first found the earlier pieces gone.
    RedisRequest request{
        .key = temporary, .commands = {{"EXISTS", temporary}}, .is_repeatable = false};
    if (is_last) {
      const auto ttl = reader.ttl_ms();
      request.commands.push_back(ttl ? RedisCommand{"PEXPIRE", temporary, std::to_string(*ttl)}
                                     : RedisCommand{"PERSIST", temporary});
      request.commands.push_back({"RENAME", temporary, reader.key()});
    } else {
      const auto piece = std::span(steps).first(CopyPieceSize(steps));
      AppendCopyCommands(piece, temporary, &request.commands);
      steps.erase(steps.begin(), steps.begin() + std::ssize(piece));
      request.commands.push_back({"PEXPIRE", temporary, kTemporaryKeyTtlMs});
    }
    ASSIGN_OR_RETURN(const auto replies, Write({&request, 1}));
    const RedisReply& reply = replies[0];
    RETURN_IF_ERROR(scope_.target->CheckUsable(reply));
    *outcome = !is_first && !reply.is_error() && reply[0].integer == 0
                   ? absl::AbortedError("the target evicted or deleted its first pieces")
                   : OutcomeOfKeyWrite(reply);
  }
  return absl::OkStatus();
}

absl::StatusOr<std::vector<RedisReply>> KeyCopier::Write(std::span<const RedisRequest> requests) {
  auto replies = scope_.target->Run(scope_.DatabaseIn(scope_.target, database_), requests);
  if (absl::IsOutOfRange(replies.status())) {
    return std::vector(requests.size(),
                       RedisReply{RedisReply::Type::kError, "the target has no such database"});
  }
  return replies;
}

void KeyCopier::Finish(const KeyReader& reader, const absl::Status& outcome) {
  const std::string why(outcome.message());
  if (outcome.ok()) {
    totals_.copied += reader.exists() ? 1 : 0;
    totals_.skipped.listed.erase({database_, reader.key()});
  } else if (absl::IsAborted(outcome) && attempt_ < kKeyCopyAttemptsMax) {
    again_.push_back(reader.key());
  } else if (totals_.skipped.Add(database_, reader.key(), why)) {
    on_skip_(fmt::format("skipped {} of database {}: {}",
                         Cut(Printable(reader.key()), kSkippedKeyWidthMax), database_, why));
  }
}

}  // namespace quorate::kvctl
