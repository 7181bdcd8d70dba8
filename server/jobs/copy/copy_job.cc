// The rounds of a CopyJob. copy_job_pages.cc moves the records.
#include "server/jobs/copy/copy_job.h"

#include <algorithm>
#include <chrono>
#include <utility>

#include "common/backoff.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "server/cluster/state/cluster_state_copy.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/jobs/backup/replica_records.h"
#include "server/jobs/copy/copy_plan.h"
#include "server/quorum/quorum_view.h"
#include "server/runtime/log.h"

namespace quorate {
namespace {

using internal::v1::CopyStep;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr size_t kCopyStepsAtOnceMax = 1024;
constexpr Duration kStepRetryTime = seconds(2);
// A cutover is abandoned after this time, plus a little for each group.
constexpr Duration kFenceTime = seconds(2);
constexpr int kFenceRoundTrips = 12;
constexpr Duration kFenceTimeOfGroup = milliseconds(2);
constexpr int kReductionsMax = 3;
// After a pass this short, little is left to copy while writes are fenced.
constexpr Duration kShortPass = milliseconds(100);
constexpr Duration kCopyStuckAfter = seconds(30);
constexpr const char* kAwaitingPolicy =
    "all nodes must first confirm on_partition = strict and durability = fsync";
constexpr const char* kCopyingKeys = "its keys are being copied";
constexpr Backoff kRoundBackoff{milliseconds(10), seconds(1)};
constexpr Backoff kFenceBackoff{seconds(1), seconds(60)};
constexpr Backoff kViewPollBackoff{milliseconds(1), milliseconds(100)};
constexpr Backoff kFailureBackoff{milliseconds(10), milliseconds(500)};
constexpr Backoff kStepBackoff{milliseconds(2), milliseconds(100)};

Duration FenceTimeOf(const kv::v1::Keyspace& source, const kv::v1::Keyspace& target,
                     const Liveness& liveness) {
  return kFenceTime + kFenceRoundTrips * liveness.round_trips().Longest() +
         kFenceTimeOfGroup * (source.partitions_size() + target.partitions_size());
}

// Each source's deduplication rows go to all of its targets, within the pause. No pass has shown
// that there is time for them, so a cutover carries a quarter as many as the failed one before it.
uint32_t CarriedBytesMax(const kv::v1::Keyspace& source, const kv::v1::Keyspace& target,
                         int reductions) {
  const int most = std::max(source.partitions_size(), target.partitions_size());
  const int sources_of_target = most / target.partitions_size();
  const auto bytes = static_cast<uint32_t>(
      std::clamp(std::min((4 << 20) / most, (1 << 20) / sources_of_target), 4 << 10, 256 << 10));
  return IsQuorum(source) || IsQuorum(target) ? 0 : bytes >> (2 * reductions);
}

bool AnyIsOpen(const SourceReader::Answers& targets) {
  return std::ranges::any_of(targets,
                             [](const auto& each) { return each.second.loaded() == kAllLoaded; });
}

}  // namespace

CopyJob::CopyJob(const Parts& parts, ByteRate* rate, const kv::v1::Keyspace& keyspace)
    : parts_(parts),
      rate_(rate),
      keyspace_id_(keyspace.keyspace_id()),
      target_id_(keyspace.copy().target_id()),
      may_be_open_(keyspace.copy().recovered() && target_id_ != 0),
      began_(parts_.clock->Now()),
      progress_at_(began_),
      scope_(parts_.control) {
  LogInfo("copy/runs", {{"keyspace", keyspace.name()},
                        {"partitions", keyspace.copy().to().partitions()},
                        {"is_cancelled", target_id_ == 0 && !keyspace.copy().cut_over()}});
  scope_.Spawn(Run());
}

void CopyJob::Describe(kv::v1::Task* task) const {
  const MonotonicTime now = parts_.clock->Now();
  task->set_age_ms(static_cast<uint64_t>((now - began_) / milliseconds(1)));
  task->set_idle_ms(static_cast<uint64_t>((now - progress_at_) / milliseconds(1)));
  task->set_stuck(now - progress_at_ >= kCopyStuckAfter);
  task->set_waits_for(waits_for_);
  task->set_done(loaded_bytes_);
}

Coroutine<> CopyJob::Run() {
  for (int attempts = 0;;) {
    const int fences = failed_fences_;
    const MonotonicTime progress_before = progress_at_;
    const absl::Status status = co_await Attempt();
    if (absl::IsNotFound(status)) {
      co_return status;
    }
    if (!status.ok()) {
      waits_for_ = std::string(status.message());
      LogInfo("copy/round_ended", {{"keyspace_id", keyspace_id_}, {"why", waits_for_}});
    }
    has_gap_ = has_gap_ || ReasonOf(status) == kv::v1::REASON_CHANGES_GONE;
    attempts = progress_at_ == progress_before ? attempts + 1 : 0;
    // Only the next round lifts a fence.
    if (!status.ok() && fences == failed_fences_) {
      co_await SleepUntil(parts_.clock->Now() + kRoundBackoff.Delay(attempts));
    }
  }
}

absl::StatusOr<CopyJob::Sides> CopyJob::CurrentKeyspaces() const {
  Sides sides{.view = parts_.view->Get()};
  sides.source = FindKeyspaceById(sides.view->state(), keyspace_id_);
  if (sides.source == nullptr || sides.source->copy().round() != round_) {
    return MakeError(kv::v1::REASON_STALE_EPOCH, kv::v1::OUTCOME_NOT_DONE,
                     "another round of the copy has begun");
  }
  sides.target = FindKeyspaceById(sides.view->state(), sides.source->copy().target_id());
  return sides;
}

absl::StatusOr<CopyJob::Sides> CopyJob::CurrentKeyspacesUnlessGap() const {
  auto sides = CurrentKeyspaces();
  if (sides.ok() && !may_be_open_ &&
      MustCopyAgain(sides->view->state(), *sides->source, *sides->target)) {
    return MakeError(kv::v1::REASON_CHANGES_GONE, kv::v1::OUTCOME_NOT_DONE,
                     "a partition was recovered, or a replica of the copy moves or is lost");
  }
  return sides;
}

Coroutine<> CopyJob::Attempt() {
  const SharedView view = parts_.view->Get();
  const kv::v1::Keyspace* const keyspace = FindKeyspaceById(view->state(), keyspace_id_);
  if (keyspace == nullptr || !keyspace->has_copy() ||
      (keyspace->copy().target_id() != target_id_ && !keyspace->copy().cut_over())) {
    co_return absl::NotFoundError("");
  }
  round_ = keyspace->copy().round();
  if (keyspace->copy().cut_over()) {
    CO_TRY(SendUntilAnswered(CopyCommand::KIND_OPEN));
    co_return co_await ProposeStep(CopyStep::KIND_END);
  }
  CO_TRY(ProposeStep(CopyStep::KIND_NEW_ROUND));
  if (may_be_open_) {
    CO_ASSIGN(const Answers targets, SendUntilAnswered(CopyCommand::KIND_INQUIRE));
    if (AnyIsOpen(targets)) {
      co_return co_await ProposeStep(CopyStep::KIND_CUT_OVER);
    }
    may_be_open_ = false;
  }
  CO_TRY(SendUntilAnswered(CopyCommand::KIND_LIFT));
  if (target_id_ == 0) {
    co_return co_await ProposeStep(CopyStep::KIND_END);
  }
  if (has_gap_) {
    co_return co_await Restart();
  }
  co_return co_await CopyAndCutOver();
}

Coroutine<> CopyJob::CopyAndCutOver() {
  CO_ASSIGN(const Answers targets, SendUntilAnswered(CopyCommand::KIND_INQUIRE));
  auto sides = CurrentKeyspaces();
  if (sides.ok()) {
    const bool takes_over = streams_.empty();
    StartStreams(*sides, targets);
    // The load of a cutover may be what cost the previous meta leader its place.
    if (takes_over && AllKeysAreCopied()) {
      reductions_ = kReductionsMax;
      next_fence_ = parts_.clock->Now() + kFenceBackoff.Delay(0);
    }
  }
  absl::Status settled = absl::UnknownError("");
  while (sides.ok() && !settled.ok()) {
    CO_TRY(CatchUp());
    if (sides = CurrentKeyspaces(); sides.ok()) {
      // Settle first, so that no partition is fenced while another is down or locked.
      CopyCommand settle;
      settle.set_kind(CopyCommand::KIND_SETTLE);
      Answers answers;
      settled = co_await SendToAll(
          MembersOf(*sides->view, *sides->source, 0, kPartitionsMax), settle,
          parts_.clock->Now() + FenceTimeOf(*sides->source, *sides->target, *parts_.liveness),
          &answers);
      NoteFence(settled);
    }
  }
  if (!sides.ok()) {
    co_return sides.status();
  }
  const MonotonicTime fenced_at = parts_.clock->Now();
  absl::Status status = co_await FenceAndLoad(*sides);
  if (status.ok()) {
    status = co_await ProposeAndAwait(CopyStepOf(CopyStep::KIND_CUT_OVER, *sides->source));
  }
  NoteFence(status);
  reductions_ = std::min(reductions_ + (status.ok() ? 0 : 1), kReductionsMax);
  LogInfo("copy/fenced", {{"keyspace", sides->source->name()},
                          {"ms", (parts_.clock->Now() - fenced_at) / milliseconds(1)},
                          {"error", std::string(status.message())}});
  co_return status;
}

void CopyJob::NoteFence(const absl::Status& status) {
  if (!status.ok()) {
    next_fence_ = parts_.clock->Now() + kFenceBackoff.Delay(failed_fences_++);
    waits_for_ = "the cutover failed, and is tried again: " + std::string(status.message());
  }
}

Coroutine<> CopyJob::CatchUp() {
  for (Duration before = Duration::max();;) {
    const auto sides = CurrentKeyspacesUnlessGap();
    if (!sides.ok()) {
      co_return sides.status();
    }
    const MonotonicTime began = parts_.clock->Now();
    absl::Status status = absl::UnavailableError(kAwaitingPolicy);
    if (!sides->source->has_change()) {
      waits_for_ = waits_for_.empty() || waits_for_ == kAwaitingPolicy ? kCopyingKeys : waits_for_;
      status = co_await Pass(*sides, /*fences=*/nullptr, began + kCopyStepTimeout);
    }
    if (!status.ok()) {
      CO_TRY(AfterFailure(status));
      continue;
    }
    failures_ = 0;
    const Duration took = parts_.clock->Now() - began;
    const bool is_complete = std::ranges::all_of(streams_, &Stream::caught_up);
    // On a slow link or disk no pass is short. Then it is enough that they have stopped shrinking.
    const bool is_near =
        is_complete && (took <= kShortPass ||
                        (took > before / 10 * 9 &&
                         2 * took < FenceTimeOf(*sides->source, *sides->target, *parts_.liveness)));
    before = is_complete ? took : Duration::max();
    if (is_near && parts_.clock->Now() >= next_fence_) {
      co_return absl::OkStatus();
    }
    if (is_near) {
      co_await SleepUntil(std::min(next_fence_, parts_.clock->Now() + kShortPass));
    } else if (AllKeysAreCopied()) {
      waits_for_ =
          "all keys are copied, and it must catch up with the writes; if it does not, write "
          "less for a while, or raise --snapshot-bytes-per-second";
    } else {
      waits_for_ = kCopyingKeys;
    }
  }
}

Coroutine<> CopyJob::FenceAndLoad(Sides sides) {
  const MonotonicTime deadline =
      parts_.clock->Now() + FenceTimeOf(*sides.source, *sides.target, *parts_.liveness);
  CopyCommand fence;
  fence.set_kind(CopyCommand::KIND_FENCE);
  fence.set_request_bytes_max(CarriedBytesMax(*sides.source, *sides.target, reductions_));
  Answers fences;
  CO_TRY(SendToAll(MembersOf(*sides.view, *sides.source, 0, kPartitionsMax), fence, deadline,
                   &fences));
  co_return co_await Pass(sides, &fences, deadline);
}

Coroutine<> CopyJob::Restart() {
  while (true) {
    const auto sides = CurrentKeyspaces();
    const auto report = parts_.membership->LatestReport();
    if (!sides.ok() || report == nullptr) {
      co_return sides.ok() ? absl::UnavailableError("the meta group has a new leader")
                           : sides.status();
    }
    auto command = PlanCopy(*sides->view, *parts_.liveness, report->observed, parts_.clock->Now(),
                            *sides->source, sides->source->copy().to());
    if (command.ok()) {
      LogWarning("copy/begins_again", {{"keyspace", sides->source->name()}, {"why", waits_for_}});
      co_return co_await ProposeAndAwait(*std::move(command));
    }
    CO_TRY(AfterFailure(absl::UnavailableError("the copy must begin again, but " +
                                               std::string(command.status().message()))));
  }
}

Coroutine<> CopyJob::ProposeStep(CopyStep::Kind kind) {
  const auto sides = CurrentKeyspaces();
  if (!sides.ok()) {
    co_return sides.status();
  }
  internal::v1::ClusterCommand command = CopyStepOf(kind, *sides->source);
  command.mutable_copy_step()->set_was_lost(may_be_open_);
  co_return co_await ProposeAndAwait(std::move(command));
}

Coroutine<> CopyJob::ProposeAndAwait(internal::v1::ClusterCommand command) {
  CO_TRY(parts_.partition_client->Propose(
      std::move(command), kFenceTime + 2 * parts_.liveness->round_trips().Longest()));
  for (int polls = 0; CurrentKeyspaces().ok(); ++polls) {
    co_await SleepUntil(parts_.clock->Now() + kViewPollBackoff.Delay(polls / 8));
  }
  ++round_;
  co_return absl::OkStatus();
}

Coroutine<> CopyJob::AfterFailure(absl::Status error) {
  // A replica begins to keep changes with its next entry, which the next round gives it.
  if (const kv::v1::Reason reason = ReasonOf(error); reason == kv::v1::REASON_STALE_EPOCH ||
                                                     reason == kv::v1::REASON_CHANGES_GONE ||
                                                     reason == kReplicaKeepsNoChanges) {
    co_return error;
  }
  waits_for_ = std::string(error.message());
  co_await SleepUntil(parts_.clock->Now() + kFailureBackoff.Delay(failures_++));
  co_return absl::OkStatus();
}

// ---- Steps in the partitions.

std::vector<CopyJob::Member> CopyJob::MembersOf(const ClusterView& view,
                                                const kv::v1::Keyspace& keyspace, uint32_t first,
                                                uint32_t count) {
  std::vector<Member> members;
  for (uint32_t i = first; i < std::min(first + count, keyspace.policy().partitions()); ++i) {
    const kv::v1::PartitionPlacement& placement = keyspace.partitions(static_cast<int>(i));
    if (!IsQuorum(keyspace)) {
      members.push_back({.group = GroupId(placement.group_id())});
      continue;
    }
    for (const QuorumPartition::Owner& owner :
         QuorumPartitionIn(view, keyspace, placement, {kv::v1::QUORUM_SIZE_ALL}).owners) {
      members.push_back({.group = GroupOfOwner(owner.replica), .node = owner.node});
    }
  }
  return members;
}

Coroutine<CopyJob::Answers> CopyJob::SendUntilAnswered(CopyCommand::Kind kind) {
  CopyCommand step;
  step.set_kind(kind);
  const bool inquires = kind == CopyCommand::KIND_INQUIRE;
  for (Answers answers;;) {
    const auto sides = inquires ? CurrentKeyspacesUnlessGap() : CurrentKeyspaces();
    if (!sides.ok()) {
      co_return sides.status();
    }
    const kv::v1::Keyspace& keyspace = inquires ? *sides->target : *sides->source;
    const absl::Status sent =
        co_await SendToAll(MembersOf(*sides->view, keyspace, 0, kPartitionsMax), step,
                           parts_.clock->Now() + kCopyStepTimeout, &answers);
    if (sent.ok() || (inquires && AnyIsOpen(answers))) {
      co_return answers;
    }
    CO_TRY(AfterFailure(sent));
  }
}

Coroutine<> CopyJob::SendToAll(std::vector<Member> members, CopyCommand step,
                               MonotonicTime deadline, Answers* answers) {
  step.set_round(round_);
  std::erase_if(members, [answers](const Member& each) { return answers->contains(each.group); });
  absl::Status error;
  CO_TRY(ForEachIndex(members.size(), kCopyStepsAtOnceMax, [&](size_t i) {
    return SendToMember(members[i], &step, deadline, answers, &error);
  }));
  co_return error;
}

Coroutine<> CopyJob::SendToMember(Member member, const CopyCommand* step, MonotonicTime deadline,
                                  Answers* answers, absl::Status* error) {
  const MonotonicTime until = std::min(deadline, parts_.clock->Now() + kStepRetryTime);
  for (int failures = 0;; ++failures) {
    internal::v1::Command command;
    *command.mutable_copy() = *step;
    auto sent = member.node.IsZero()
                    ? parts_.partition_client->Send(member.group, std::move(command), deadline)
                    : parts_.partition_client->SendToOwner(member.node, OwnerOfGroup(member.group),
                                                           std::move(command), deadline);
    auto answer = co_await sent;
    const MonotonicTime next = parts_.clock->Now() + kStepBackoff.Delay(failures);
    if (answer.ok()) {
      answers->emplace(member.group, *std::move(answer));
      co_return absl::OkStatus();
    }
    if (next >= until || ReasonOf(answer.status()) == kv::v1::REASON_STALE_EPOCH) {
      error->Update(answer.status());
      co_return absl::OkStatus();
    }
    co_await SleepUntil(next);
  }
}

}  // namespace quorate
