#include "server/maintenance/deduplication_trimmer.h"

#include <algorithm>
#include <utility>

namespace quorate {
namespace {

constexpr Duration kTrimInterval = std::chrono::seconds(1);
// Retries within a call must find their ids. If even these do not fit, memory pressure holds writes
// back until some are old enough.
constexpr Duration kIdsKeptFor = std::chrono::seconds(5);
// A trim costs each table a log entry, so it frees more than the excess. But writes wait for it.
constexpr uint64_t kExtraTrimBytesMax = uint64_t{16} << 20;

uint64_t GroupTimeAt(const ReplicaStats& replica, MonotonicTime time) {
  return std::max(time - replica.time_zero, Duration::zero()) / std::chrono::microseconds(1);
}

// Estimates the memory of the ids before `time`, as if each table was written at a steady rate.
double BytesBefore(const std::vector<ReplicaStats>& replicas, MonotonicTime time) {
  double bytes = 0;
  for (const ReplicaStats& replica : replicas) {
    const auto oldest = static_cast<double>(replica.oldest_request_us);
    const double span = std::max(static_cast<double>(replica.newest_request_us) - oldest, 1.0);
    const double part = (static_cast<double>(GroupTimeAt(replica, time)) - oldest) / span;
    bytes += std::clamp(part, 0.0, 1.0) * static_cast<double>(replica.request_memory_bytes);
  }
  return bytes;
}

// Returns the earliest time, up to `latest`, before which the ids take `bytes`.
MonotonicTime CutoffFor(const std::vector<ReplicaStats>& replicas, uint64_t bytes,
                        MonotonicTime latest) {
  MonotonicTime early = std::ranges::min(replicas, {}, &ReplicaStats::time_zero).time_zero;
  while (latest - early > std::chrono::milliseconds(1)) {
    const MonotonicTime middle = early + ((latest - early) / 2);
    (BytesBefore(replicas, middle) < static_cast<double>(bytes) ? early : latest) = middle;
  }
  return latest;
}

bool HasIdsBefore(const ReplicaStats& replica, uint64_t before_us) {
  return replica.request_rows > 0 && replica.oldest_request_us < before_us;
}

}  // namespace

std::map<NodeId, internal::v1::TrimRequest> PlanTrims(const std::vector<ReplicaStats>& replicas,
                                                      size_t bytes_max, MonotonicTime now) {
  std::map<NodeId, internal::v1::TrimRequest> requests;
  uint64_t total = 0;
  for (const ReplicaStats& replica : replicas) {
    total += replica.request_memory_bytes;
  }
  if (total <= bytes_max) {
    return requests;
  }
  // A table that cannot be trimmed now counts as if it were, so the others do not pay for it.
  const uint64_t extra = std::min<uint64_t>(bytes_max / 8, kExtraTrimBytesMax);
  const MonotonicTime cutoff = CutoffFor(replicas, total - bytes_max + extra, now - kIdsKeptFor);
  for (const ReplicaStats& replica : replicas) {
    // A replica that lags may take the group time for later than the leader does.
    const uint64_t before_us =
        std::min(GroupTimeAt(replica, cutoff), replica.newest_request_us + 1);
    if (!replica.leader_node.IsZero() && HasIdsBefore(replica, before_us)) {
      internal::v1::TrimRequest::Group& group = *requests[replica.leader_node].add_groups();
      group.set_group_id(replica.group.value());
      group.set_before_us(before_us);
    }
  }
  return requests;
}

DeduplicationTrimmer::DeduplicationTrimmer(const Parts& parts, size_t bytes_max)
    : parts_(parts),
      bytes_max_(bytes_max),
      trims_(parts_.metrics->GetCounter(
          {.name = "quorate_request_memory_trims_total",
           .help =
               "Times that a partition led here forgot request ids to save a node's memory."})) {}

void DeduplicationTrimmer::Start(Executor* loop) {
  ticker_.Start(loop, parts_.clock, kTrimInterval, [this] { Poll(); });
}

void DeduplicationTrimmer::Poll() {
  const auto view = parts_.view->Get();
  if (view == nullptr) {
    return;
  }
  for (auto& [leader, request] :
       PlanTrims(parts_.host->Stats().replicas, bytes_max_, parts_.clock->Now())) {
    if (leader == view->self()) {
      Propose(request);
      continue;
    }
    internal::v1::Envelope envelope;
    *envelope.mutable_trim_request() = std::move(request);
    parts_.messenger->Send(leader, std::move(envelope));
  }
}

void DeduplicationTrimmer::Propose(const internal::v1::TrimRequest& request) {
  const std::vector<ReplicaStats> replicas = parts_.host->Stats().replicas;
  for (const internal::v1::TrimRequest::Group& group : request.groups()) {
    // Several replicas may ask for the same, and one that cannot apply asks again and again.
    const GroupId id(group.group_id());
    const auto own = std::ranges::lower_bound(replicas, id, {}, &ReplicaStats::group);
    if (own == replicas.end() || own->group != id || !HasIdsBefore(*own, group.before_us())) {
      continue;
    }
    internal::v1::Command command;
    command.mutable_trim()->set_before_us(group.before_us());
    parts_.host->Write(
        id, std::move(command), {.deadline = parts_.clock->Now() + kTrimInterval},
        [this](const absl::StatusOr<WriteAnswer>& written) { trims_.Add(written.ok() ? 1 : 0); });
  }
}

}  // namespace quorate
