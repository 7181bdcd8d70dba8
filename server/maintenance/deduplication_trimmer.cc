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

void AddTrim(const ReplicaStats& replica, MonotonicTime cutoff,
             std::map<NodeId, internal::v1::TrimRequest>* requests) {
  // A replica that lags may take the group time for later than the leader does.
  const uint64_t before_us = std::min(GroupTimeAt(replica, cutoff), replica.newest_request_us + 1);
  if (!replica.leader_node.IsZero() && HasIdsBefore(replica, before_us)) {
    internal::v1::TrimRequest::Group& group = *(*requests)[replica.leader_node].add_groups();
    group.set_group_id(replica.group.value());
    group.set_before_us(before_us);
  }
}

// It waits until an id is half as old again as it may be, so that one log entry evicts many.
std::map<NodeId, internal::v1::TrimRequest> PlanTrimsByAge(
    const std::vector<ReplicaStats>& replicas, const ClusterView& view, Duration age_max,
    MonotonicTime now) {
  std::map<NodeId, internal::v1::TrimRequest> requests;
  for (const ReplicaStats& replica : replicas) {
    const kv::v1::Keyspace* const keyspace = view.group(replica.group.value()).keyspace;
    if (keyspace != nullptr && keyspace->decides_for_others() &&
        HasIdsBefore(replica, GroupTimeAt(replica, now - (3 * age_max / 2)))) {
      AddTrim(replica, now - age_max, &requests);
    }
  }
  return requests;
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
    AddTrim(replica, cutoff, &requests);
  }
  return requests;
}

DeduplicationTrimmer::DeduplicationTrimmer(const Parts& parts, size_t bytes_max, Duration age_max)
    : parts_(parts),
      bytes_max_(bytes_max),
      age_max_(age_max),
      trims_(parts_.metrics->GetCounter(
          {.name = "quorate_request_memory_trims_total",
           .help = "Times that a partition led here logged an entry to forget request ids."})) {}

void DeduplicationTrimmer::Start(Executor* loop) {
  ticker_.Start(loop, parts_.clock, kTrimInterval, [this] { Poll(); });
}

void DeduplicationTrimmer::Poll() {
  const auto view = parts_.view->Get();
  if (view == nullptr) {
    return;
  }
  const std::vector<ReplicaStats> replicas = parts_.host->Stats().replicas;
  const MonotonicTime now = parts_.clock->Now();
  Ask(PlanTrims(replicas, bytes_max_, now), view->self());
  if (age_max_ > Duration::zero()) {
    Ask(PlanTrimsByAge(replicas, *view, age_max_, now), view->self());
  }
}

void DeduplicationTrimmer::Ask(std::map<NodeId, internal::v1::TrimRequest> requests, NodeId self) {
  for (auto& [leader, request] : requests) {
    if (leader == self) {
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
