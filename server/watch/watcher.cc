#include "server/watch/watcher.h"

#include <algorithm>
#include <optional>
#include <ranges>
#include <utility>

#include "fmt/format.h"
#include "proto/error_detail.h"
#include "server/cluster/peers/liveness.h"
#include "server/cluster/state/cluster_state_copy.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/cluster/state/replica_specs.h"
#include "server/cluster/state/state_lookup.h"
#include "server/watch/change_page.h"

namespace quorate {
namespace {

using internal::v1::ChangesRequest;
using internal::v1::ChangesResponse;
using internal::v1::WatchCursor;

// Limits a watcher's concurrent large polls. It also limits the partitions that are listing their
// current state, because each of them adds a key to the token.
constexpr size_t kLanesAtOnce = 4;
constexpr size_t kSmallAnswerBytes = size_t{4} << 10;
// A poll or its answer was lost, or the other node has started again.
constexpr Duration kPollTimeout = 2 * kWatchWait;
// Applies while the other node reports that its link to this one is busy.
constexpr Duration kSlowPollTimeout = std::chrono::minutes(5);
// Answers share a message only up to this, which keeps it below gRPC's default limit of 4 MiB.
constexpr size_t kMessageBytesMax = size_t{3} << 20;
constexpr Duration kUnreadLong = std::chrono::seconds(1);
// With the tick that ends it, this is within the time that clients give a node to answer.
constexpr Duration kFirstMessageWaitMax = std::chrono::milliseconds(750);

absl::Status WatchError(kv::v1::Reason reason, const std::string& message) {
  return MakeError(reason, kv::v1::OUTCOME_NOT_DONE, message);
}

}  // namespace

Watcher::Watcher(const WatcherContext* context, WatchPlan plan)
    : context_(*context), plan_(std::move(plan)), gap_(plan_.begins_with_gap) {
  Begin();
  if (!plan_.resumes) {
    return;
  }
  // The token may be of any age, so its partitions count as stalled until a replica serves them.
  // Otherwise each node of a region that is cut off would in turn report the watch as served.
  const auto first_asked = std::views::take(unstarted_, kLanesAtOnce);
  for (size_t i = 0; i < lanes_.size(); ++i) {
    lanes_[i].unconfirmed = plan_.token.cursors[i].phase() != WatchCursor::PHASE_FIRST_PAGE ||
                            std::ranges::contains(first_asked, i);
    unconfirmed_ += lanes_[i].unconfirmed ? 1 : 0;
  }
  first_message_by_ = context_.clock->Now() + kFirstMessageWaitMax;
}

size_t Watcher::weight() const { return lanes_.size() * WeightOf(plan_.poll); }

void Watcher::Begin() {
  unstarted_.clear();
  idle_.clear();
  behind_.clear();
  paused_.clear();
  paging_ = incomplete_ = stalled_ = unconfirmed_ = drained_ = 0;
  lanes_.assign(plan_.token.cursors.size(), Lane());
  for (size_t i = 0; i < lanes_.size(); ++i) {
    const WatchCursor::Phase phase = plan_.token.cursors[i].phase();
    (phase == WatchCursor::PHASE_FIRST_PAGE ? unstarted_ : idle_).push_back(i);
    incomplete_ += phase == WatchCursor::PHASE_CHANGES ? 0 : 1;
  }
}

void Watcher::BeginIn(const kv::v1::Keyspace& partitions, const WatchCursor& cursor) {
  ForgetPolls();
  *context_.weight -= weight();
  plan_.StartIn(partitions, cursor);
  draining_ = false;
  Begin();
  *context_.weight += weight();
}

const kv::v1::Keyspace* Watcher::FollowCutover(const ClusterView& view,
                                               const kv::v1::Keyspace& keyspace) {
  const auto has_begun = [](const WatchCursor& cursor) {
    return cursor.phase() == WatchCursor::PHASE_PAGES ||
           cursor.phase() == WatchCursor::PHASE_CHANGES;
  };
  // It may have been asked for after the cutover, so the former partitions may be too old for it.
  if (plan_.token.generation != keyspace.generation() &&
      std::ranges::none_of(plan_.token.cursors, has_begun)) {
    BeginIn(keyspace, WatchCursor(plan_.token.cursors.front()));
  } else if (drained_ == lanes_.size()) {
    const kv::v1::Keyspace* const next =
        FindGeneration(view.state(), keyspace, plan_.token.generation + 1);
    if (next == nullptr) {
      return nullptr;
    }
    WatchCursor start;
    start.set_phase(WatchCursor::PHASE_CHANGES);
    start.set_era(next->era());
    BeginIn(*next, start);
  }
  const kv::v1::Keyspace* const read =
      FindGeneration(view.state(), keyspace, plan_.token.generation);
  if (read == nullptr || read->policy().partitions() != plan_.token.partitions) {
    return nullptr;
  }
  if (read != &keyspace && !std::exchange(draining_, true)) {
    ForgetPolls();
    Begin();
  }
  return read;
}

void Watcher::Next(Callback<kv::v1::WatchResponse> reply) {
  context_.budget->Release(std::exchange(handed_bytes_, 0));
  reply_ = std::move(reply);
  Pump();
}

void Watcher::End(const absl::Status& why) {
  ForgetPolls();
  context_.budget->Release(std::exchange(handed_bytes_, 0) + std::exchange(outbox_bytes_, 0));
  outbox_.Clear();
  first_message_by_.reset();
  ended_ = why;
  Deliver();
}

void Watcher::Schedule() {
  if (reply_ && !std::exchange(scheduled_, true)) {
    context_.loop.Post([self = shared_from_this()] {
      self->scheduled_ = false;
      self->Pump();
    });
  }
}

void Watcher::Pump() {
  if (!reply_) {
    return;
  }
  if (ended_.ok()) {
    const auto view = context_.view->Served();
    const kv::v1::Keyspace* const keyspace =
        view.ok() ? (*view)->keyspace(plan_.keyspace) : nullptr;
    if (!view.ok()) {
      ended_ = view.status();
    } else if (keyspace == nullptr || keyspace->keyspace_id() != plan_.token.keyspace_id) {
      ended_ = WatchError(kv::v1::REASON_KEYSPACE_NOT_FOUND,
                          fmt::format("the keyspace {} was dropped", plan_.keyspace));
    } else if (IsQuorum(*keyspace)) {
      ended_ = WatchError(
          kv::v1::REASON_NEEDS_RAFT,
          fmt::format("{} has been altered to replication = quorum, which has no watches",
                      plan_.keyspace));
    } else {
      const kv::v1::Keyspace* const read = gap_ ? nullptr : FollowCutover(**view, *keyspace);
      if (read != nullptr) {
        PollLanes(**view, *read);
      }
      if (std::exchange(gap_, false) || read == nullptr) {
        Reset(*keyspace);
      }
    }
  }
  Deliver();
}

// ---- Asking.

void Watcher::PollLanes(const ClusterView& view, const kv::v1::Keyspace& keyspace) {
  for (; paging_ < kLanesAtOnce && !unstarted_.empty(); unstarted_.pop_front()) {
    ++paging_;
    lanes_[unstarted_.front()].paging = true;
    idle_.push_back(unstarted_.front());
  }
  // Lanes that are answered at once are queued behind these, for the next pass.
  for (size_t left = idle_.size(); left > 0; --left, idle_.pop_front()) {
    Poll(view, keyspace, idle_.front());
  }
  for (size_t left = behind_.size();
       left > 0 && fetching_ < kLanesAtOnce && outbox_bytes_ < kLanesAtOnce * context_.page_bytes;
       --left, behind_.pop_front()) {
    if (!Poll(view, keyspace, behind_.front())) {
      behind_.push_back(behind_.front());
    }
  }
}

bool Watcher::Poll(const ClusterView& view, const kv::v1::Keyspace& keyspace, size_t lane) {
  const kv::v1::PartitionPlacement& placement =
      keyspace.partitions(static_cast<int>(plan_.first_partition + lane));
  Lane& own = lanes_[lane];
  const NodeId node = Choose(placement, view.self(), &own);
  if (node.IsZero()) {
    EndRound(lane);
    return true;
  }
  const bool fetches = own.manner == ChangesRequest::MANNER_FETCH;
  if (own.needed_bytes != 0 &&
      !context_.budget->Take(own.needed_bytes, outbox_bytes_ + handed_bytes_)) {
    paused_.push_back(lane);
    return true;
  }
  if (fetches && !context_.budget->BeginFetch(node)) {
    context_.budget->Release(own.needed_bytes);
    AwaitTurn(node);
    return false;
  }
  fetching_ += fetches ? 1 : 0;
  ChangesRequest request = plan_.poll;
  request.set_follows_cutover(draining_);
  request.set_group_id(placement.group_id());
  request.set_era(EraOf(keyspace, placement));
  *request.mutable_cursor() = plan_.token.cursors[lane];
  request.set_manner(own.manner);
  request.set_bytes_max(static_cast<uint32_t>(AnswerBytesMax(fetches)));
  own.asked = node;
  own.asked_at = context_.clock->Now();
  own.call = context_.client->Ask(node, std::move(request), [this, lane](ChangesResponse answer) {
    OnAnswer(lane, std::move(answer));
  });
  return true;
}

NodeId Watcher::Choose(const kv::v1::PartitionPlacement& placement, NodeId self, Lane* lane) const {
  const auto seems_alive = [this](NodeId node) { return context_.liveness->SeemsAlive(node); };
  if (!plan_.poll.messages()) {
    return lane->choice.Next(placement, self, seems_alive, context_.liveness->round_trips());
  }
  lane->group = GroupId(placement.group_id());
  lane->leader = context_.leader_of(lane->group);
  return lane->choice.NextForMessages(placement, self, seems_alive, lane->leader);
}

size_t Watcher::AnswerBytesMax(bool fetches) const {
  const size_t share = context_.page_bytes / lanes_.size();
  // A node has only one watch for a keyspace's messages, which must keep up with all publishers.
  if (plan_.poll.messages()) {
    return fetches ? std::max(context_.page_bytes, kLanesAtOnce * share) : share;
  }
  return fetches ? context_.page_bytes : std::min(kSmallAnswerBytes, share);
}

// An election shows that a node has died sooner than its silence does.
void Watcher::FollowLeaders() {
  for (size_t i = 0; plan_.poll.messages() && i < lanes_.size(); ++i) {
    Lane& lane = lanes_[i];
    const NodeId leader = lane.asked.IsZero() ? lane.leader : context_.leader_of(lane.group);
    if (std::exchange(lane.leader, leader) != leader && !leader.IsZero()) {
      AskAgain(i);
    }
  }
}

void Watcher::AwaitTurn(NodeId node) {
  if (std::exchange(awaits_turn_, true)) {
    return;
  }
  context_.budget->AwaitFetch(node, [weak = weak_from_this()] {
    const std::shared_ptr<Watcher> self = weak.lock();
    if (self != nullptr) {
      self->awaits_turn_ = false;
      self->Schedule();
    }
    return self != nullptr && self->scheduled_;
  });
}

// A poll would wait out its time at a node whose replica is gone.
void Watcher::LeaveMovedReplicas() {
  const auto view = context_.view->Get();
  if (view == nullptr || std::exchange(epoch_, view->epoch()) == view->epoch()) {
    return;
  }
  const kv::v1::Keyspace* const keyspace = view->keyspace(plan_.keyspace);
  if (keyspace == nullptr || keyspace->keyspace_id() != plan_.token.keyspace_id ||
      keyspace->generation() != plan_.token.generation) {
    Schedule();  // Pump ends the watch, or follows the cutover
    return;
  }
  for (size_t i = 0; i < lanes_.size(); ++i) {
    const auto& placement = keyspace->partitions(static_cast<int>(plan_.first_partition + i));
    if (!lanes_[i].asked.IsZero() && !HoldsReplica(lanes_[i].asked, placement)) {
      AskAgain(i);
    }
  }
}

void Watcher::AskAgain(size_t lane) {
  context_.client->Forget(lanes_[lane].call);
  ClosePoll(&lanes_[lane]);
  QueueAfterFailure(lane);
}

void Watcher::QueueAfterFailure(size_t lane) {
  // While the current state is being listed, only a fetch shows whether a replica can serve.
  const bool pages = plan_.token.cursors[lane].phase() == WatchCursor::PHASE_PAGES;
  Queue(lane, pages ? ChangesRequest::MANNER_FETCH : ChangesRequest::MANNER_PROBE);
}

void Watcher::EndRound(size_t lane) {
  Lane& own = lanes_[lane];
  const ReplicaChoice::Verdict verdict = own.choice.EndRound(context_.clock->Now());
  gap_ = gap_ || verdict == ReplicaChoice::Verdict::kGap;
  StopPaging(&own);  // the others need not wait for it
  paused_.push_back(lane);
  if (verdict != ReplicaChoice::Verdict::kStalled) {
    return;
  }
  stalled_ += std::exchange(own.stalled, true) ? 0 : 1;
  // Subscribers cannot resume on another node, so their port decides how long they wait.
  if (plan_.poll.messages() ? !plan_.token.ready : stalled_ == lanes_.size()) {
    ended_ = WatchError(
        kv::v1::REASON_TOO_STALE,
        fmt::format("no replica serves the watch for this node ({}); resume on another node",
                    last_refusal_.empty() ? "none is alive" : last_refusal_));
  }
}

void Watcher::Queue(size_t lane, Manner manner) {
  lanes_[lane].manner = manner;
  (manner == ChangesRequest::MANNER_FETCH ? behind_ : idle_).push_back(lane);
}

NodeId Watcher::ClosePoll(Lane* lane) {
  context_.budget->Release(std::exchange(lane->needed_bytes, 0));
  if (lane->manner == ChangesRequest::MANNER_FETCH) {
    --fetching_;
    context_.budget->EndFetch(lane->asked);
  }
  return std::exchange(lane->asked, NodeId());
}

void Watcher::ForgetPolls() {
  for (Lane& lane : lanes_) {
    if (!lane.asked.IsZero()) {
      context_.client->Forget(lane.call);
      ClosePoll(&lane);
    }
  }
}

void Watcher::StopPaging(Lane* lane) {
  if (std::exchange(lane->paging, false)) {
    --paging_;
    Schedule();
  }
}

void Watcher::Tick(MonotonicTime now) {
  LeaveMovedReplicas();
  FollowLeaders();
  for (size_t i = 0; i < lanes_.size(); ++i) {
    Lane& lane = lanes_[i];
    if (lane.asked.IsZero() || now - lane.asked_at <= kWatchTick) {
      continue;
    }
    // Slow is not dead: the answer may wait behind others, or be large itself.
    const Duration waited = now - lane.asked_at;
    const bool timed_out = waited > kPollTimeout && (waited > kSlowPollTimeout ||
                                                     !context_.liveness->HasSlowLink(lane.asked));
    if (timed_out || !context_.liveness->SeemsAlive(lane.asked)) {
      // Report the stall now, because a whole round of timeouts would take too long.
      stalled_ += timed_out && !std::exchange(lane.stalled, true) ? 1 : 0;
      context_.client->Forget(lane.call);
      OnAnswer(i, EndedAs(ChangesResponse::RESULT_NOT_SERVED, "no answer"));
    } else if (!lane.detour_works && context_.has_new_detour(lane.asked)) {
      AskAgain(i);  // perhaps more than once, since the other node may notice the cut later
    }
  }
  for (const size_t lane : std::exchange(paused_, {})) {
    Queue(lane, lanes_[lane].manner);
  }
  if (!idle_.empty() || !behind_.empty() || now >= next_progress_) {
    Schedule();
  }
}

bool Watcher::IsLagging(MonotonicTime now) const {
  return fetching_ != 0 || !behind_.empty() || stalled_ != 0 ||
         (!reply_ && handed_bytes_ + outbox_bytes_ != 0 && now - handed_at_ > kUnreadLong);
}

// ---- Answers.

void Watcher::OnAnswer(size_t lane, ChangesResponse answer) {
  Lane& own = lanes_[lane];
  const NodeId node = ClosePoll(&own);
  own.detour_works =
      answer.result() == ChangesResponse::RESULT_SERVED && context_.has_new_detour(node);
  if (answer.result() == ChangesResponse::RESULT_SERVED) {
    own.choice.Served(node);
    stalled_ -= std::exchange(own.stalled, false) ? 1 : 0;
    unconfirmed_ -= std::exchange(own.unconfirmed, false) ? 1 : 0;
    Take(lane, std::move(answer));
  } else if (answer.result() == ChangesResponse::RESULT_AHEAD) {
    ended_ = InvalidField(
        "resume_token",
        "is ahead of the partition's latest change; start the watch again, without a token");
  } else {
    const bool gap = answer.result() == ChangesResponse::RESULT_GAP;
    last_refusal_ = fmt::format("node {}: {}", node.value(), gap ? "a gap" : answer.why());
    own.choice.Failed(node, gap);
    QueueAfterFailure(lane);
  }
  Schedule();
}

void Watcher::Take(size_t lane, ChangesResponse answer) {
  size_t bytes = 0;
  for (const kv::v1::WatchEvent& event : answer.events()) {
    bytes += BytesOf(event);
  }
  const bool is_full = outbox_bytes_ >= kLanesAtOnce * context_.page_bytes ||
                       (outbox_bytes_ != 0 && outbox_bytes_ + bytes > kMessageBytesMax);
  if (bytes != 0 && is_full) {
    Queue(lane, ChangesRequest::MANNER_FETCH);
    return;
  }
  if (bytes != 0 && !context_.budget->Take(bytes, outbox_bytes_ + handed_bytes_)) {
    lanes_[lane].needed_bytes = bytes;
    paused_.push_back(lane);
    return;
  }
  outbox_bytes_ += bytes;
  for (kv::v1::WatchEvent& event : *answer.mutable_events()) {
    event.set_partition(plan_.first_partition + static_cast<uint32_t>(lane));
    *outbox_.add_events() = std::move(event);
  }
  WatchCursor& cursor = plan_.token.cursors[lane];
  const bool was_complete = cursor.phase() == WatchCursor::PHASE_CHANGES;
  cursor = std::move(*answer.mutable_cursor());
  if (!was_complete && cursor.phase() == WatchCursor::PHASE_CHANGES) {
    StopPaging(&lanes_[lane]);
    if (--incomplete_ == 0 && !std::exchange(plan_.token.ready, true)) {
      outbox_.add_events()->set_kind(kv::v1::WATCH_EVENT_KIND_READY);
    }
  }
  // An empty answer to a probe proves that the replica is up to date, so it is past its fence.
  if (draining_ && was_complete && bytes == 0 && !answer.more() &&
      lanes_[lane].manner == ChangesRequest::MANNER_PROBE) {
    ++drained_;
    return;
  }
  Queue(lane, answer.more() ? ChangesRequest::MANNER_FETCH
              : draining_   ? ChangesRequest::MANNER_PROBE
                            : ChangesRequest::MANNER_WAIT);
}

void Watcher::Reset(const kv::v1::Keyspace& keyspace) {
  context_.resets->Add();
  if (plan_.fail_on_gap) {
    ended_ =
        WatchError(kv::v1::REASON_CHANGES_GONE,
                   plan_.poll.messages()
                       ? "no replica has the messages that this node has missed"
                       : "changes that the watch has not sent are no longer kept: start again, "
                         "without a token; the keyspace setting `changes` keeps them for longer");
    return;
  }
  plan_.token.ready = false;
  BeginIn(keyspace, WatchCursor());
  outbox_.add_events()->set_kind(kv::v1::WATCH_EVENT_KIND_RESET);
}

void Watcher::Deliver() {
  if (!reply_) {
    return;
  }
  const MonotonicTime now = context_.clock->Now();
  const bool is_early = unconfirmed_ != 0 && first_message_by_ && now < *first_message_by_;
  if (is_early && ended_.ok()) {
    return;
  }
  const bool is_first = std::exchange(first_message_by_, std::nullopt).has_value();
  if (outbox_.events().empty() && !ended_.ok() && !is_first) {
    ForgetPolls();
    std::exchange(reply_, nullptr)(ended_);
    return;
  }
  if (outbox_.events().empty() && now < next_progress_) {
    return;
  }
  kv::v1::WatchResponse message = std::exchange(outbox_, {});
  message.set_resume_token(EncodeWatchToken(plan_.token));
  for (size_t i = 0; stalled_ + unconfirmed_ != 0 && !is_early && i < lanes_.size(); ++i) {
    if (lanes_[i].stalled || lanes_[i].unconfirmed) {
      message.add_stalled_partitions(plan_.first_partition + static_cast<uint32_t>(i));
    }
  }
  context_.events->Add(static_cast<uint64_t>(message.events_size()));
  handed_bytes_ = std::exchange(outbox_bytes_, 0);
  handed_at_ = now;
  next_progress_ = now + kWatchWait;
  std::exchange(reply_, nullptr)(std::move(message));
}

}  // namespace quorate
