// The methods of Group that stamp commands and propose expiry.
#include <algorithm>
#include <utility>

#include "common/status_macros.h"
#include "proto/feature_level.h"
#include "server/replication/applying/clients_ahead.h"
#include "server/replication/applying/command_chunks.h"
#include "server/replication/applying/command_keys.h"
#include "server/replication/applying/expiry_index.h"
#include "server/replication/raft_groups/group.h"
#include "server/storage/disk_space.h"

namespace quorate {
namespace {

// What a command adds to the expiry index.
struct ExpiringWrites {
  size_t rows = 0;
  size_t value_bytes = 0;

  // `Write` is a Command or a BatchStep.
  template <class Write>
  void Add(const Write& write) {
    if (write.put().ttl_ms() != 0 || write.increment().ttl_ms() != 0 ||
        write.touch().ttl_ms() != 0) {
      ++rows;
      value_bytes += write.put().value().size();
    }
  }
  void Add(const internal::v1::EffectsCommand::Record& record) {
    if (record.due_us() != 0 && !record.keeps_due()) {
      ++rows;
      value_bytes += record.value().size();
    }
  }
};

}  // namespace

absl::StatusOr<raft::LogIndex> Group::ProposeWrite(WriteRequest& request, MonotonicTime now) {
  ExpiringWrites expiring;
  if (expiry_.HasRows()) {
    expiring.Add(request.command());
    for (const internal::v1::BatchStep& step : request.command().batch().steps()) {
      expiring.Add(step);
    }
    for (const auto& record : request.command().effects().records()) {
      expiring.Add(record);
    }
  }
  auto index = Propose(request, now);
  if (index.ok()) {
    for (size_t left = expiry_.OnWritten(expiring.rows, expiring.value_bytes, now); left > 0;
         --left) {
      ProposeExpire(ExpiryIndex::kRowsMax, now).IgnoreError();  // the next write is refused too
    }
  }
  return index;
}

absl::StatusOr<raft::LogIndex> Group::Propose(WriteRequest& request, MonotonicTime now) {
  // Requests are refused before they get here. This stops expiry, repair and other background work.
  if (context_->feature_level < LevelRequiredBy(context_->options.feature_level) &&
      !spec_.group.IsZero()) {
    return absl::UnavailableError("the cluster waits until all its nodes are upgraded");
  }
  ASSIGN_OR_RETURN(const CommandWallTimes wall, stops_.TimesOfNext(now));
  const uint64_t stamp = times_.Stamp(context_->runtime.clock->WallNow());
  // Clients learn the cluster's time from the newest stamp of any group.
  const uint64_t now_us =
      StampToMicros(std::max(stamp, context_->newest_stamp.load(std::memory_order_relaxed)));
  if (request.command().request_id().cluster_time_us() > now_us + ClientsAhead::kToleranceUs &&
      !IsGroupOfOwner(spec_.group)) {
    request.MarkRequestIdAhead();
  }
  auto payload = request.TakePayload(stamp, times_.ElapsedMicros(now), wall);
  Payloads chunks = request.TakeChunks();
  // The log does not show these bytes yet.
  const size_t later = (chunks.empty() ? 0 : request.bytes()) + request.rewritten_bytes.value_or(0);
  if (later > 0 && context_->space != nullptr) {
    request.reserved_space = context_->space->Reserve(DiskSpace::Use::kValue, later);
  }
  if (!chunks.empty()) {
    AddLastChunk(*payload, &chunks);
  } else if (BypassesLimits(request.command()) && !EndsTransaction(request.command())) {
    node_.ReleaseChunks();  // a backup's snapshot and a cutover have little time
  }
  ASSIGN_OR_RETURN(const auto position, chunks.empty() ? node_.Propose(std::move(payload), now)
                                                       : node_.ProposeChunks(chunks, now));
  recent_values_.Add(request.command(), position.index);
  times_.Proposed(stamp, now);
  stops_.OnProposed(request.command(), position.index);
  request.counted_until = times_.last_at();
  context_->SawStamp(stamp);
  request.MarkProposed(position.term, position.index);
  return position.index;
}

// Bypasses the limits on pending writes and log size, which must not keep records alive.
absl::StatusOr<raft::LogIndex> Group::ProposeExpire(uint32_t rows, MonotonicTime now) {
  internal::v1::Command command;
  command.mutable_expire()->set_rows_max(rows);
  WriteRequest request(spec_.group, std::move(command), {}, [](const auto& /*never*/) {});
  node_.Wake(now);
  return Propose(request, now);
}

std::optional<ExpiryRequest> Group::NextExpiryRequest(MonotonicTime now) const {
  using enum ExpiryPace::Membership;
  const auto membership = spec_.moving                ? kMoving
                          : spec_.members.size() == 1 ? kSoleReplica
                                                      : kStable;
  const auto logged_at =
      times_.last_at() - (stops_.WantsCommand() ? ExpiryPace::kLogTimeEvery : Duration());
  return InService() && IsLeader() && !pause_.HoldsWrites()
             ? expiry_.NextRequest(node_.term(), logged_at, membership, now)
             : std::nullopt;
}

void Group::Expire(MonotonicTime now) {
  if (const auto index = ProposeExpire(expiry_.rows(), now); index.ok()) {
    expiry_.OnProposed(node_.term(), *index, now);
  } else {
    expiry_.OnRefused(now);
  }
}

void Group::LogTime(MonotonicTime now) {
  if (IsLeader() && expiry_.HasRows()) {
    ProposeExpire(0, now).IgnoreError();  // a failure only delays expiry
  }
}

void Group::NoteReceived(const raft::Ready& ready, MonotonicTime now) {
  const raft::Term led = IsLeader() ? node_.term() : raft::Term();
  const auto is_anothers = [led](const raft::Entry& entry) {
    return entry.kind == raft::EntryKind::kCommand && entry.term != led;
  };
  if (ready.snapshot || std::any_of(ready.entries.begin(), ready.entries.end(), is_anothers)) {
    times_.Received(now);
  }
}

}  // namespace quorate
