#include "server/quorum/owner.h"

#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "fmt/format.h"
#include "proto/error_detail.h"
#include "server/exchange/page_exchange.h"
#include "server/quorum/hybrid_clock.h"
#include "server/quorum/recent_merges.h"
#include "server/quorum/record_range.h"
#include "server/replication/applying/sibling_set.h"
#include "server/replication/clock_skew.h"
#include "server/storage/version.h"
#include "xxhash.h"

namespace quorate {
namespace {

using internal::v1::OwnerAnswer;
using internal::v1::OwnerRequest;

// An entry that is in the log when its time is up is stored all the same, but nobody could tell.
constexpr Duration kWriteTimeoutMin = std::chrono::seconds(30);

RecentMerges::Name NameOf(const OwnerRequest& request, std::string_view key,
                          std::string_view version) {
  return {.owner = request.owner(),
          .key_hash = XXH3_64bits(key.data(), key.size()),
          .version = Version::FromBytes(version).value_or(Version())};
}

OwnerAnswer RefusalOf(const absl::Status& status) {
  OwnerAnswer answer;
  answer.set_code(static_cast<int>(status.code()));
  answer.set_message(std::string(status.message()));
  const auto detail = DetailOf(status);
  // An error without an outcome may have come after the write was logged.
  answer.set_unknown(!detail || detail->outcome() != kv::v1::OUTCOME_NOT_DONE);
  answer.set_out(detail && detail->reason() == kv::v1::REASON_QUOTA_EXCEEDED);  // its disk is full
  answer.set_starting(detail && absl::IsUnavailable(status) && !IsOutOfService(status));
  return answer;
}

OwnerAnswer AskedByOldPlacement() {
  OwnerAnswer answer = RefusalOf(MakeError(kv::v1::REASON_STALE_EPOCH, kv::v1::OUTCOME_NOT_DONE,
                                           "the partition is moving: the placement is outdated"));
  // UNAVAILABLE would mean that the owner cannot serve at all.
  answer.set_code(static_cast<int>(absl::StatusCode::kFailedPrecondition));
  return answer;
}

OwnerAnswer AnswerOf(absl::StatusOr<ReadAnswer> read, bool version_only, WallMicros wall) {
  if (!read.ok()) {
    return RefusalOf(read.status());
  }
  OwnerAnswer answer;
  answer.set_deleted(!read->found && !read->version.empty());
  answer.set_version(std::move(read->version));
  answer.set_expiry_us(read->expiry_us);
  answer.set_wall_us(wall);
  if (!version_only) {
    answer.set_value(std::move(read->value));
  }
  return answer;
}

void Read(ReplicaHost* host, const OwnerRequest& request, CallOptions options, WallMicros wall,
          absl::AnyInvocable<void(OwnerAnswer)> done) {
  const GroupId group = GroupOfOwner(ReplicaId(request.owner()));
  const bool version_only = request.read().version_only();
  if (auto leased = host->TryLeaseGet(group, request.read().key())) {
    done(AnswerOf(*std::move(leased), version_only, wall));
    return;
  }
  host->Get(group, request.read().key(), options,
            [version_only, wall, done = std::move(done)](absl::StatusOr<ReadAnswer> read) mutable {
              done(AnswerOf(std::move(read), version_only, wall));
            });
}

void Note(const internal::v1::AppliedResult& result, uint64_t group, bool at_first_hand,
          ConflictLog* conflicts) {
  if (conflicts != nullptr && result.has_lost()) {
    conflicts->Add(group, result.lost());
  } else if (conflicts != nullptr && result.maybe_lost() && at_first_hand) {
    // Count only fresh writes, because read repairs and hints bring the same pair again.
    conflicts->CountPossible();
  }
}

OwnerAnswer AnswerOf(absl::StatusOr<WriteAnswer> written) {
  if (!written.ok()) {
    return RefusalOf(written.status());
  }
  if (written->result.fenced()) {
    return AskedByOldPlacement();
  }
  OwnerAnswer answer;
  if (written->result.too_many_siblings()) {
    answer = RefusalOf(
        MakeError(kv::v1::REASON_TOO_MANY_SIBLINGS, kv::v1::OUTCOME_NOT_DONE, kTooManySiblings));
    answer.set_out(true);
    return answer;
  }
  answer.set_version(written->result.version());
  if (written->result.has_replaced()) {
    *answer.mutable_replaced() = written->result.replaced();
  }
  if (!written->repeated) {  // the record may be another one by now
    answer.set_value(std::move(*written->result.mutable_value()));
  }
  return answer;
}

// Writes it unless it is here already.
void WriteOnce(ReplicaHost* host, uint64_t owner, internal::v1::Command command,
               CallOptions options, const RecentMerges::Name& name, RecentMerges* merges,
               absl::AnyInvocable<void(OwnerAnswer)> done,
               absl::AnyInvocable<void(const WriteAnswer&)> note) {
  if (merges != nullptr && !merges->Begin(name, &done)) {
    return;
  }
  host->Write(GroupOfOwner(ReplicaId(owner)), std::move(command), options,
              [name, merges, done = std::move(done),
               note = std::move(note)](absl::StatusOr<WriteAnswer> written) mutable {
                if (written.ok() && note) {
                  note(*written);
                }
                OwnerAnswer answer = AnswerOf(std::move(written));
                // Refusals too, or duplicates of this write would wait forever.
                if (merges != nullptr) {
                  merges->End(name, answer);
                }
                done(std::move(answer));
              });
}

void Merge(ReplicaHost* host, OwnerRequest& request, CallOptions options, const OwnerMemory& memory,
           absl::AnyInvocable<void(OwnerAnswer)> done) {
  // The write was restamped above the one that it had lost to.
  if (memory.conflicts != nullptr && !request.merge().earlier().empty()) {
    memory.conflicts->Remove(request.group_id(), request.merge().key(), request.merge().earlier());
  }
  const RecentMerges::Name name = NameOf(request, request.merge().key(), request.merge().version());
  internal::v1::Command command;
  *command.mutable_merge() = std::move(*request.mutable_merge());
  command.mutable_merge()->set_placement_epoch(request.placement_epoch());
  WriteOnce(host, request.owner(), std::move(command), options, name, memory.merges,
            std::move(done),
            [group = request.group_id(), fresh = request.fresh_stamp(),
             conflicts = memory.conflicts](const WriteAnswer& written) {
              if (!written.result.fenced()) {
                Note(written.result, group, fresh, conflicts);
              }
            });
}

void WriteSibling(ReplicaHost* host, OwnerRequest& request, CallOptions options,
                  const OwnerMemory& memory, absl::AnyInvocable<void(OwnerAnswer)> done) {
  OwnerRequest read;
  read.set_owner(request.owner());
  read.mutable_read()->set_key(request.sibling_write().key());
  // It has no version before it is applied: what names the write stands in its place.
  const RecentMerges::Name name =
      NameOf(request, fmt::format("{}/{}", request.request_id().sequence(), read.read().key()),
             request.request_id().client_id());
  internal::v1::Command command;
  *command.mutable_sibling_write() = std::move(*request.mutable_sibling_write());
  command.mutable_sibling_write()->set_placement_epoch(request.placement_epoch());
  *command.mutable_request_id() = request.request_id();
  WriteOnce(
      host, request.owner(), std::move(command), options, name, memory.merges,
      [host, options, read = std::move(read), done = std::move(done)](OwnerAnswer answer) mutable {
        // It was placed before: the key has it, or what replaced it since.
        if (answer.code() == 0 && !answer.version().empty() && answer.value().empty()) {
          Read(host, read, options, /*wall=*/0, std::move(done));
        } else {
          done(std::move(answer));
        }
      },
      nullptr);
}

void Fence(ReplicaHost* host, const OwnerRequest& request, CallOptions options,
           absl::AnyInvocable<void(OwnerAnswer)> done) {
  internal::v1::Command command;
  command.mutable_fence()->set_placement_epoch(request.placement_epoch());
  host->Write(
      GroupOfOwner(ReplicaId(request.owner())), std::move(command), options,
      [done = std::move(done)](const absl::StatusOr<WriteAnswer>& written) mutable {
        OwnerAnswer answer = written.ok() ? OwnerAnswer() : RefusalOf(written.status());
        // A quarantined owner serves no request under any placement.
        answer.set_out(!written.ok() && ReasonOf(written.status()) == kv::v1::REASON_CORRUPT);
        done(std::move(answer));
      });
}

void Digest(ReplicaHost* host, const OwnerRequest& request, CallOptions options,
            absl::AnyInvocable<void(OwnerAnswer)> done) {
  host->Digest(GroupOfOwner(ReplicaId(request.owner())), options,
               [done = std::move(done)](const absl::StatusOr<DigestAnswer>& digest) mutable {
                 if (!digest.ok()) {
                   done(RefusalOf(digest.status()));
                   return;
                 }
                 OwnerAnswer answer;
                 answer.mutable_parts()->Assign(digest->parts.begin(), digest->parts.end());
                 done(std::move(answer));
               });
}

void Compare(ReplicaHost* host, OwnerRequest request, MonotonicTime deadline,
             absl::AnyInvocable<void(OwnerAnswer)> done) {
  const internal::v1::OwnerCompare& compare = request.compare();
  RecordQuery query{.begin = compare.begin(),
                    .end = compare.end(),
                    .parts = compare.parts(),
                    .purged = compare.purged()};
  const ReplicaId owner(request.owner());
  ReadRecords(host, owner, std::move(query), deadline,
              [request = std::move(request),
               done = std::move(done)](absl::StatusOr<RecordRange> here) mutable {
                done(here.ok() ? CompareRecords(*std::move(here), request.compare())
                               : RefusalOf(here.status()));
              });
}

// Returns why clock skew forbids the request, or null if it does not.
const char* ClockSkewError(const OwnerRequest& request, WallMicros wall) {
  constexpr int64_t kSkewMaxUs = kClockSkewMax / std::chrono::microseconds(1);
  const Version version = Version::FromBytes(request.merge().version()).value_or(Version());
  const bool expires = request.wall_us() != 0;
  if ((request.fresh_stamp() && IsTooFarAhead(version.stamp(), wall)) ||
      (expires && request.wall_us() > wall + kSkewMaxUs)) {
    return "the coordinator's clock is ahead of this node's by more than a second";
  }
  if (expires && request.wall_us() < wall - kSkewMaxUs) {
    return "the write has a ttl, and the coordinator's clock is behind this node's by more than a "
           "second, or messages are delayed that long";
  }
  return nullptr;
}

}  // namespace

OwnerAnswer RefusedFor(absl::StatusCode code, const char* why) {
  OwnerAnswer answer;
  answer.set_code(static_cast<int>(code));
  answer.set_message(why);
  return answer;
}

void ServeOwner(ReplicaHost* host, const Clock* clock, OwnerRequest request, MonotonicTime deadline,
                absl::AnyInvocable<void(OwnerAnswer)> done, const OwnerMemory& memory) {
  const CallOptions options{.deadline = deadline};
  const CallOptions lasting{.deadline = std::max(deadline, clock->Now() + kWriteTimeoutMin)};
  const WallMicros wall = clock->WallNow();
  if (const char* const why = ClockSkewError(request, wall)) {
    OwnerAnswer answer = RefusedFor(absl::StatusCode::kFailedPrecondition, why);
    answer.set_out(request.has_merge());  // a probe may have waited behind a large write
    done(std::move(answer));
    return;
  }
  if (request.has_read()) {
    // A probe asks whether a write arrived. It waits while that write is being logged, because "no"
    // would make the coordinator send it all again.
    const std::string& asked_for = request.request_id().client_id();
    if (!asked_for.empty() && memory.merges != nullptr &&
        memory.merges->Await(NameOf(request, request.read().key(), asked_for), &done)) {
      return;
    }
    Read(host, request, options, wall, std::move(done));
    return;
  }
  if (request.has_fence()) {
    Fence(host, request, options, std::move(done));
    return;
  }
  if (request.has_digest()) {
    Digest(host, request, options, std::move(done));
    return;
  }
  if (request.has_compare()) {
    Compare(host, std::move(request), deadline, std::move(done));
    return;
  }
  if (request.has_sibling_write()) {
    WriteSibling(host, request, lasting, memory, std::move(done));
    return;
  }
  // Validate before logging: an owner that cannot apply an entry is quarantined.
  const std::optional<Version> version = Version::FromBytes(request.merge().version());
  if (!version) {
    done(RefusalOf(InvalidField("merge.version", "must have 16 bytes")));
    return;
  }
  if (request.merge().siblings() && !SiblingSet::FromRecord(request.merge().value()).ok()) {
    done(RefusalOf(InvalidField("merge.value", "must be a record of siblings")));
    return;
  }
  Merge(host, request, lasting, memory, std::move(done));
}

}  // namespace quorate
