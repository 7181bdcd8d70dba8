#include "server/jobs/backup/backups.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "fmt/format.h"
#include "proto/error_detail.h"
#include "server/cluster/state/cluster_state_hidden.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/jobs/backup/record_loads.h"
#include "server/jobs/backup/snapshot_coordinator.h"
#include "server/replication/clock_skew.h"
#include "server/replication/expiry_time.h"
#include "server/service/validate.h"

namespace quorate {
namespace {

constexpr Duration kRetentionPollInterval = std::chrono::seconds(1);
// Steps end this much earlier than the call, so that it can name the one that failed.
constexpr Duration kBulkAnswerMargin = std::chrono::milliseconds(100);

absl::Status NotKnownYet(std::string_view name) {
  return MakeError(kv::v1::REASON_TOO_STALE, kv::v1::OUTCOME_NOT_DONE,
                   fmt::format("this node has not heard of the last change of {} yet", name));
}

// Returns null if the keyspace was erased. The name must match, since grants are for names.
absl::StatusOr<const kv::v1::Keyspace*> KeyspaceOfJob(const ClusterView& view,
                                                      std::string_view name, uint64_t id) {
  const kv::v1::Keyspace* const keyspace = FindKeyspaceById(view.state(), id);
  if (id >= view.state().next_keyspace_id()) {
    return NotKnownYet(RealName(name));
  }
  if (keyspace != nullptr && RealName(keyspace->name()) != RealName(name)) {
    return InvalidField("keyspace_id", "belongs to another keyspace");
  }
  return keyspace;
}

// As KeyspaceOfJob, for one that a backup may read.
absl::StatusOr<const kv::v1::Keyspace*> KeyspaceOfBackup(const ClusterView& view,
                                                         std::string_view name, uint64_t id) {
  auto keyspace = KeyspaceOfJob(view, name, id);
  if (keyspace.ok() && *keyspace != nullptr && IsHidden(**keyspace) &&
      (*keyspace)->backups().empty()) {
    return NotKnownYet(RealName(name));
  }
  return keyspace;
}

absl::StatusOr<GroupPlace> PartitionOfJob(const kv::v1::Keyspace& keyspace, uint32_t partition) {
  if (partition >= static_cast<uint32_t>(keyspace.partitions_size())) {
    return InvalidField("partition", fmt::format("must be below {}", keyspace.partitions_size()));
  }
  return GroupPlace{&keyspace, &keyspace.partitions(static_cast<int>(partition))};
}

}  // namespace

std::optional<WallMicros> AgreedTime(const ClusterView& view, const Liveness& liveness,
                                     WallMicros own_us) {
  const Duration offset = liveness.OwnClockOffset().value_or(Duration::zero());
  const WallMicros median_us = own_us - offset / std::chrono::microseconds(1);
  size_t nodes = 0;
  size_t agreeing = 0;
  for (const internal::v1::NodeRecord& record : view.state().nodes()) {
    if (!record.node().removed()) {
      const NodeId node(record.node().node_id());
      const bool agrees = node == view.self()
                              ? std::chrono::abs(offset) <= kClockSkewMax
                              : liveness.ConfirmsTime(node, median_us, kClockSkewMax);
      ++nodes;
      agreeing += agrees ? 1 : 0;
    }
  }
  // A small offset may be only the delay of heartbeats.
  const WallMicros time_us = std::chrono::abs(offset) <= kClockSkewMax ? own_us : median_us;
  return 2 * agreeing > nodes ? std::optional(time_us) : std::nullopt;
}

template <class Response>
struct Backups::OpenCall {
  Reply<Response> reply;  // null once it is answered
  MonotonicTime deadline;
  TimerId timer = 0;

  void End(absl::StatusOr<Response> answer) {
    if (reply) {
      std::exchange(reply, nullptr)(std::move(answer));
    }
  }
};

Backups::Backups(const Parts& parts)
    : parts_(parts),
      random_(parts.seed),
      reads_({.view = parts.view,
              .host = parts.host,
              .partition_client = parts.partition_client,
              .quorum = parts.quorum,
              .data = parts.data}),
      timers_(parts.clock, parts.control, parts.meta, parts.partition_client),
      scope_(parts.control) {}

void Backups::Start(Executor* loop, const Clock* clock) {
  poller_.Start(loop, clock, kRetentionPollInterval, [this] {
    if (const auto view = parts_.view->Served(); view.ok()) {
      timers_.Poll(**view);
    }
  });
}

template <class Request, class Response>
void Backups::Run(const CallContext& call, const Request& request, Reply<Response> reply) {
  const MonotonicTime deadline =
      DeadlineOf(call, kBulkAttemptMax / std::chrono::milliseconds(1), parts_.clock->Now());
  const auto open = std::make_shared<OpenCall<Response>>(
      OpenCall<Response>{.reply = std::move(reply), .deadline = deadline});
  // The timer also fires when the node stops, after which no coroutine may get to answer.
  open->timer = parts_.control->PostAt(deadline, [open] {
    open->End(MakeError(kv::v1::REASON_DEADLINE, kv::v1::OUTCOME_UNKNOWN,
                        "the deadline passed before the partitions had answered"));
  });
  parts_.control->Post(
      [this, request, open]() mutable { scope_.Spawn(Answer(std::move(request), open)); });
}

template <class Request, class Response>
Coroutine<> Backups::Answer(Request request, std::shared_ptr<OpenCall<Response>> call) {
  const auto view = parts_.view->Served();
  absl::StatusOr<Response> answer = absl::CancelledError("");
  if (!view.ok()) {
    answer = view.status();
  } else if (call->reply) {
    answer = co_await Serve(*view, std::move(request), call->deadline - kBulkAnswerMargin);
  }
  parts_.control->Cancel(call->timer);
  call->End(std::move(answer));
  co_return absl::OkStatus();
}

void Backups::Handle(const CallContext& call, const kv::v1::ReadRecordsRequest& request,
                     Reply<kv::v1::RecordPage> reply) {
  Run(call, request, std::move(reply));
}

void Backups::Handle(const CallContext& call, const kv::v1::TakeSnapshotRequest& request,
                     Reply<kv::v1::TakeSnapshotResponse> reply) {
  Run(call, request, std::move(reply));
}

void Backups::Handle(const CallContext& call, const kv::v1::LoadRecordsRequest& request,
                     Reply<kv::v1::LoadRecordsResponse> reply) {
  // All restores share one account, since their keyspaces have no names yet.
  const AdmissionWindow::Request work{.keyspace = "(restore)",
                                      .kind = AdmissionWindow::Kind::kBulk,
                                      .cost = request.ByteSizeLong(),
                                      .continues = true,
                                      .deadline = call.deadline};
  parts_.window->Wait(work, [this, call, request, reply = std::move(reply)](
                                absl::StatusOr<AdmissionWindow::Slot> slot) mutable {
    if (!slot.ok()) {
      reply(slot.status());
      return;
    }
    Run(call, request, parts_.window->LeaveBefore(*std::move(slot), std::move(reply)));
  });
}

Coroutine<kv::v1::RecordPage> Backups::Serve(SharedView view, kv::v1::ReadRecordsRequest request,
                                             MonotonicTime deadline) {
  const auto keyspace = KeyspaceOfBackup(*view, request.keyspace(), request.keyspace_id());
  if (keyspace.ok() && *keyspace == nullptr) {
    kv::v1::RecordPage page;
    page.set_erased(true);
    co_return page;
  }
  if (keyspace.ok() && request.generation() != (*keyspace)->generation()) {
    co_return request.generation() > (*keyspace)->generation()
        ? NotKnownYet(request.keyspace())
        : MakeError(
              kv::v1::REASON_CHANGES_GONE, kv::v1::OUTCOME_NOT_DONE,
              fmt::format("{} was repartitioned, so it must be read again", request.keyspace()));
  }
  const auto place =
      keyspace.ok() ? PartitionOfJob(**keyspace, request.partition()) : keyspace.status();
  if (!place.ok()) {
    co_return place.status();
  }
  CO_ASSIGN(kv::v1::RecordPage page, reads_.Read(view, *place, std::move(request), deadline));
  if (IsQuorum(**keyspace)) {
    page.set_ttls_from_us(static_cast<uint64_t>(parts_.liveness->AgreedWallNow()));
    for (kv::v1::StoredRecord& record : *page.mutable_records()) {
      record.set_ttl_ms(TtlMsLeft(record.expiry_us(), page.ttls_from_us()));
      record.clear_expiry_us();
    }
  }
  co_return page;
}

Coroutine<kv::v1::TakeSnapshotResponse> Backups::Serve(SharedView view,
                                                       kv::v1::TakeSnapshotRequest request,
                                                       MonotonicTime deadline) {
  if (request.names_size() != request.keyspace_ids_size()) {
    co_return InvalidField("keyspace_ids", "must have one id for each name");
  }
  // A stale view could miss a keyspace that has become raft, or pause its former partitions.
  if (view->epoch() < request.known_epoch()) {
    co_return NotKnownYet("the cluster state");
  }
  std::map<uint64_t, const kv::v1::Keyspace*> keyspaces;
  for (int i = 0; i < request.names_size(); ++i) {
    const auto keyspace = KeyspaceOfBackup(*view, request.names(i), request.keyspace_ids(i));
    if (!keyspace.ok()) {
      co_return keyspace.status();
    }
    if (*keyspace != nullptr && !IsQuorum(**keyspace)) {
      keyspaces.emplace(request.keyspace_ids(i), *keyspace);
    }
  }
  std::vector<GroupId> groups;
  for (const auto& [id, keyspace] : keyspaces) {
    for (const kv::v1::PartitionPlacement& placement : keyspace->partitions()) {
      groups.emplace_back(placement.group_id());
    }
  }
  SnapshotCoordinator snapshot(parts_.clock, parts_.partition_client, &random_, groups);
  kv::v1::TakeSnapshotResponse response;
  CO_ASSIGN(*response.mutable_failure(), snapshot.Take(deadline));
  if (!response.failure().empty()) {
    co_return response;
  }
  size_t next = 0;
  for (const auto& [id, keyspace] : keyspaces) {
    kv::v1::KeyspaceSnapshot& part = *response.add_keyspaces();
    part.set_keyspace_id(id);
    while (part.partitions_size() < keyspace->partitions_size()) {
      *part.add_partitions() = snapshot.position(next++);
    }
  }
  co_return response;
}

Coroutine<kv::v1::LoadRecordsResponse> Backups::Serve(SharedView view,
                                                      kv::v1::LoadRecordsRequest request,
                                                      MonotonicTime deadline) {
  const auto keyspace = KeyspaceOfJob(*view, request.keyspace(), request.keyspace_id());
  if (keyspace.ok() && (*keyspace == nullptr || RulesOf(**keyspace).writer != Writer::kRestore)) {
    co_return InvalidField("keyspace_id", fmt::format("the restore of {} was purged or finished",
                                                      RealName(request.keyspace())));
  }
  const auto place =
      keyspace.ok() ? PartitionOfJob(**keyspace, request.partition()) : keyspace.status();
  if (!place.ok()) {
    co_return place.status();
  }
  if (!request.records().empty() &&
      std::ranges::binary_search(view->state().full_keyspaces(), request.keyspace_id())) {
    co_return MakeError(
        kv::v1::REASON_QUOTA_EXCEEDED, kv::v1::OUTCOME_NOT_DONE,
        fmt::format("{} has reached its storage quota: raise it, and continue{}",
                    RealName(request.keyspace()),
                    AdviceToPurge(KeptForUsers(view->state(), RealName(request.keyspace())))));
  }
  const WallMicros own_us = parts_.clock->WallNow();
  const LoadTime now{.own_us = own_us, .agreed_us = AgreedTime(*view, *parts_.liveness, own_us)};
  co_return co_await LoadRecords(parts_.partition_client, view, *place, std::move(request), now,
                                 deadline);
}

}  // namespace quorate
