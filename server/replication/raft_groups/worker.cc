#include "server/replication/raft_groups/worker.h"

#include <iterator>

#include "fmt/format.h"
#include "server/replication/applying/rewrites.h"
#include "server/replication/raft_groups/envelope_split.h"
#include "server/replication/snapshots/snapshot_exchange.h"
#include "server/runtime/log.h"
#include "server/storage/data_store.h"
#include "server/storage/log_store.h"
#include "server/storage/log_writer.h"

namespace quorate {
namespace {

const Refusal& WorkerClosed() {
  static const Refusal refusal{.reason = kv::v1::REASON_SHUTTING_DOWN,
                               .message = "the node is stopping"};
  return refusal;
}

// When all groups are quiet, ticks are this many times rarer and each maintains this many groups.
// Wake-ups are the main cost of an idle node.
constexpr int kQuietTickFactor = 4;

// Up to four workers share this limit on the unacknowledged entries to one node. It equals one
// group's window. Each worker may add one entry on top, and Raft resends what a peer queue drops.
constexpr size_t kInflightBytesMax = size_t{8} << 20;
// At most this many blocked groups resume in one turn.
constexpr int kHeldBackFlushesMax = 256;

// An owner that the rollback check holds for longer is not about to start, so stand-ins replace it.
constexpr Duration kPeersAnswerWithin = std::chrono::seconds(3);

// To look up a value copies it, even from memory. After a large one, that is left to the readers.
constexpr size_t kLargeRewriteBytes = size_t{16} << 10;
constexpr Duration kLargeValuesExpectedFor = std::chrono::milliseconds(100);

void RefuseAsClosed(Worker::Input& input) {
  if (auto* write = std::get_if<std::shared_ptr<WriteRequest>>(&input)) {
    (*write)->Refuse(WorkerClosed());
  } else if (auto* read = std::get_if<std::shared_ptr<ReadRequest>>(&input)) {
    (*read)->Refuse(WorkerClosed());
  } else if (auto* transfer = std::get_if<std::shared_ptr<TransferRequest>>(&input)) {
    (*transfer)->Refuse(WorkerClosed());
  }
}

}  // namespace

Worker::Worker(size_t number, std::shared_ptr<HostContext> context,
               std::shared_ptr<Applier> applier)
    : number_(number),
      context_(std::move(context)),
      applier_(std::move(applier)),
      loop_(context_->runtime.workers[number]),
      messages_sent_(context_->runtime.metrics->GetCounter(
          {.name = "quorate_raft_messages_sent_total",
           .help = "Raft messages sent to other nodes; an envelope carries many."})),
      appends_(kInflightBytesMax / std::min<size_t>(context_->runtime.workers.size(), 4)) {}

void Worker::Start() {
  loop_->Post([self = shared_from_this()] { self->gate_.Run([&self] { self->ScheduleTick(); }); });
}

void Worker::Enqueue(Input input) {
  {
    MutexLock lock(&inbox_mutex_);
    if (Push(input)) {
      return;
    }
  }
  // Refuse outside the lock, since the callback may retry at once.
  RefuseAsClosed(input);
}

bool Worker::Push(Input& input) {
  if (closed_) {
    return false;
  }
  inbox_.push_back(std::move(input));
  if (!std::exchange(scheduled_, true)) {
    scheduled_at_ = context_->Now();
    loop_->Post([self = shared_from_this()] { self->Drain(); });
  }
  return true;
}

void Worker::EnqueuePeers(std::vector<GroupMessage> messages, size_t bytes) {
  const size_t bound = kPeerBytesMax + (bytes <= kSmallPeerBytes ? kPeerBytesMax / 8 : 0);
  const size_t count = messages.size();
  Input input(std::move(messages));
  MutexLock lock(&inbox_mutex_);
  if (inbox_peer_bytes_ != 0 && inbox_peer_bytes_ + bytes > bound) {
    context_->peer_messages_dropped.Add(count);
    return;
  }
  // Counted and queued at once: a turn that began in between would count them as taken.
  if (Push(input)) {
    inbox_peer_bytes_ += bytes;
  }
}

void Worker::Close() {
  gate_.Close([this] {
    std::vector<Input> rest;
    {
      MutexLock lock(&inbox_mutex_);
      closed_ = true;
      rest.swap(inbox_);
    }
    for (Input& input : rest) {
      RefuseAsClosed(input);
    }
    for (auto& [id, group] : groups_) {
      group->Stop(WorkerClosed());
    }
    // Those that are with the apply loop, too: it is closed next and then answers nobody.
    for (const auto& request : deadlines_.TakeAll()) {
      request->Refuse(WorkerClosed());
    }
    awake_.clear();
    held_.clear();
    groups_.clear();
    dirty_.clear();
  });
}

// ---- Turns.

void Worker::BeginTurn() {
  const ClockReading before = std::exchange(clocks_, ReadClocks(*context_->runtime.clock));
  now_ = clocks_.ended;
  if (awake_.empty() || !MissedTime(before, clocks_)) {
    return;
  }
  LogInfo("worker/clock_missed_time", {{"leases_dropped", awake_.size()}});
  for (auto& [id, group] : awake_) {
    group->InvalidateLease();
  }
}

void Worker::Drain() {
  // Taken inside the gate: what is taken is dealt with, what is not is Close's to refuse.
  gate_.Run([this] {
    std::vector<Input> inputs;
    MonotonicTime since;
    {
      MutexLock lock(&inbox_mutex_);
      inputs.swap(inbox_);
      inbox_peer_bytes_ = 0;
      scheduled_ = false;
      since = scheduled_at_;
    }
    BeginTurn();
    context_->runtime.pressure->Record(Pressure::Queue::kWorker, since, now_);
    for (Input& input : inputs) {
      std::visit([this](auto& taken) { Take(taken); }, input);
    }
    EndTurn();
    HastenTick();
  });
}

void Worker::ScheduleTick() {
  ticks_slowly_ = awake_.empty();
  const Duration pause = context_->options.tick_interval * (ticks_slowly_ ? kQuietTickFactor : 1);
  tick_timer_ =
      loop_->PostAt(context_->Now() + pause, [self = shared_from_this()] { self->OnTick(); });
}

void Worker::HastenTick() {
  // Reschedule only if the timer was cancelled. Each tick schedules the next, so there would
  // otherwise be two chains of ticks.
  if (ticks_slowly_ && !awake_.empty() && loop_->Cancel(tick_timer_)) {
    ScheduleTick();
  }
}

void Worker::OnTick() {
  gate_.Run([this] {
    BeginTurn();
    // The log may fail where nobody waits for a write.
    if (const absl::Status health = context_->log->Health(); !health.ok()) {
      context_->Poison(health);
    }
    if (!poisoned_) {
      for (auto& [id, group] : awake_) {
        group->Tick(now_);
        if (group->WantsFlush()) {
          MarkDirty(*group);
        }
      }
      for (int i = 0; i < (ticks_slowly_ ? kQuietTickFactor : 1); ++i) {
        MaintainOneQuietGroup();
      }
    }
    EndTurn();
    ScheduleTick();
  });
}

// Gives quiet groups their periodic maintenance in turn, at a cost independent of their number.
void Worker::MaintainOneQuietGroup() {
  if (groups_.size() == awake_.size()) {
    return;
  }
  auto next = groups_.upper_bound(last_maintained_);
  if (next == groups_.end()) {
    next = groups_.begin();
  }
  last_maintained_ = next->first;
  if (!next->second->awake) {
    next->second->Maintain(now_);
    MarkDirty(*next->second);
  }
}

void Worker::EndTurn() {
  if (context_->poisoned.load(std::memory_order_relaxed) && !poisoned_) {
    OnPoisoned();
  }
  ProposeExpiries();
  TurnOutput out;
  out.messages = std::exchange(after_persist_, {});
  for (const std::shared_ptr<Group>& group : dirty_) {
    group->dirty = false;
    Flush(*group, &out);
  }
  dirty_.clear();
  // This comes second, since the acknowledgements handled above free the budget.
  FlushHeldBack(&out);
  // Before the log is written, so that other nodes write theirs at the same time. What claims that
  // this turn's write is durable is not among these: it waits in `persisting`.
  SendAll(out.messages);
  if (!out.persisting.empty() || !out.appends.empty()) {
    Persist(&out);
  }
  if (!out.applies.empty()) {
    applier_->Submit(std::move(out.applies));
  }
  if (out.flush_wanted) {
    FlushData();
  }
  ArmDeadlineTimer();
}

void Worker::Persist(TurnOutput* out) {
  const bool syncs = std::ranges::any_of(out->appends, &LogAppend::sync);
  context_->writer->Submit(
      std::move(out->appends), [self = shared_from_this(), syncs, since = now_,
                                shares = std::move(out->persisting)](absl::Status status) mutable {
        if (syncs) {
          self->context_->runtime.pressure->RecordSync(self->context_->Now() - since);
        }
        self->Enqueue(Persisted{.status = std::move(status), .shares = std::move(shares)});
      });
}

void Worker::ProposeExpiries() {
  for (const std::shared_ptr<Group>& group : dirty_) {
    if (!group->stopped()) {  // a successor may have the same group id
      expiries_.Report(group->spec().group, group->NextExpiryRequest(now_));
    }
  }
  while (const std::optional<GroupId> next = expiries_.Next(now_)) {
    Group& group = *Find(*next);
    group.Expire(now_);
    MarkDirty(group);
    expiries_.Report(*next, group.NextExpiryRequest(now_));
  }
}

void Worker::Flush(Group& group, TurnOutput* out) {
  group.AllowAppends(appends_);
  group.Flush(now_, out);
  group.ReportInflight(&appends_);
  // A group removed in this turn is still flushed from dirty_. Marking it as awake would leave a
  // dangling pointer.
  const bool awake = !group.quiet() && !group.stopped();
  if (awake == std::exchange(group.awake, awake)) {
    return;
  }
  if (awake) {
    awake_.emplace(group.spec().group, &group);
  } else {
    awake_.erase(group.spec().group);
  }
}

void Worker::FlushHeldBack(TurnOutput* out) {
  for (int i = 0; i < kHeldBackFlushesMax; ++i) {
    const std::optional<GroupId> next = appends_.Next();
    if (!next) {
      return;
    }
    if (Group* const group = Find(*next)) {
      Flush(*group, out);
    } else {
      appends_.Report(*next, {});
    }
  }
}

void Worker::FlushData() {
  // Not noted for later: a group that still waits for a flush asks again about a second on.
  if (context_->flush_under_way.exchange(true)) {
    return;
  }
  applier_->FlushData([context = context_] { context->flush_under_way.store(false); });
}

void Worker::SendAll(PeerMessages& messages) {
  for (auto& [node, batch] : messages) {
    messages_sent_.Add(batch.size());
    for (const internal::v1::RaftMessage& message : batch) {
      ShowToWatcher(message);
    }
    for (std::vector<internal::v1::RaftMessage>& envelope : SplitIntoEnvelopes(std::move(batch))) {
      context_->transport->SendRaft(node, std::move(envelope));
    }
  }
}

void Worker::ShowToWatcher(const internal::v1::RaftMessage& message) const {
  if (!context_->options.watch_messages) {
    return;
  }
  // A message may outlive its sender by the rest of a turn.
  const Group* const group = Find(GroupId(message.group_id()));
  if (group != nullptr && group->spec().self.value() == message.from()) {
    context_->options.watch_messages(message, group->node(), group->log());
  }
}

void Worker::MarkDirty(Group& group) {
  if (!std::exchange(group.dirty, true)) {
    dirty_.push_back(group.shared_from_this());
  }
}

Group* Worker::Find(GroupId group) const {
  const auto found = groups_.find(group);
  return found == groups_.end() ? nullptr : found->second.get();
}

// ---- Inputs.

Group* Worker::Admit(OpenRequest& request) {
  if (now_ >= request.deadline()) {
    request.Refuse({.reason = kv::v1::REASON_DEADLINE,
                    .message = "the deadline passed before the request was started"});
    return nullptr;
  }
  if (poisoned_) {
    request.Refuse({.reason = kv::v1::REASON_STORE_POISONED,
                    .message = "the node's store failed; it serves again after a restart"});
    return nullptr;
  }
  if (Group* const group = Find(request.group())) {
    return group;
  }
  if (const auto broken = broken_.find(request.group()); broken != broken_.end()) {
    request.Refuse(Quarantined(broken->second.fault));
    return nullptr;
  }
  if (IsGroupOfOwner(request.group()) && held_.contains(request.group()) &&
      now_ - started_ > kPeersAnswerWithin) {
    request.Refuse({.reason = kv::v1::REASON_TOO_FEW_OWNERS,
                    .message = "after a start, it waits for a majority of the owners to answer"});
    return nullptr;
  }
  const GroupSlot* const slot = context_->directory.Find(request.group());
  if (slot != nullptr && slot->wanted.load(std::memory_order_relaxed)) {
    request.Refuse(
        {.reason = kv::v1::REASON_NO_LEADER, .message = "the replica here is still being started"});
  } else {
    request.Refuse(
        {.reason = kv::v1::REASON_WRONG_NODE,
         .message = fmt::format("no replica of group {} here", request.group().value())});
  }
  return nullptr;
}

void Worker::Take(std::shared_ptr<WriteRequest>& request) {
  request->stages.Mark(RequestStage::kTaken, now_);
  if (request->rewritten_bytes) {
    deadlines_.Remove(*request);  // it is back from the readers
  }
  Group* const group = request->ended() ? nullptr : Admit(*request);
  if (group == nullptr) {
    return;
  }
  const ReplicaId replica = group->spec().self;
  if (!request->rewritten_bytes && group->IsLeader()) {
    request->rewritten_bytes = RewrittenBytesFromMemory(
        *context_->data, replica, request->command(), now_ < expects_large_values_until_);
  }
  if (request->rewritten_bytes > kLargeRewriteBytes) {
    expects_large_values_until_ = now_ + kLargeValuesExpectedFor;
  }
  if (request->rewritten_bytes || !group->IsLeader()) {
    group->Write(std::move(request), now_);
    MarkDirty(*group);
  } else if (context_->readers->HasRoom(
                 context_->QueueOf(ReaderPool::Kind::kPrefetches, request->group()))) {
    deadlines_.Add(request);
    MeasureRewrite(context_.get(), replica, request,
                   [self = shared_from_this(), request] { self->Enqueue(request); });
  } else {
    request->Refuse(TooManyReads(/*retry_delay_ms=*/20));
  }
}

void Worker::Take(std::shared_ptr<ReadRequest>& request) {
  request->stages.Mark(RequestStage::kTaken, now_);
  if (Group* const group = Admit(*request)) {
    group->Read(std::move(request), now_);
    MarkDirty(*group);
  }
}

void Worker::Take(std::shared_ptr<TransferRequest>& request) {
  if (Group* const group = Admit(*request)) {
    group->Transfer(std::move(request), now_);
    MarkDirty(*group);
  }
}

void Worker::Take(std::vector<GroupMessage>& messages) {
  for (const GroupMessage& message : messages) {
    Group* const group = poisoned_ ? nullptr : Find(message.group);
    // Drop messages addressed to another incarnation.
    if (group != nullptr && message.message.to == group->spec().self) {
      for (const uint64_t index : message.sampled) {
        group->NoteSampled(raft::LogIndex(index), now_);
      }
      group->Step(message.message, now_);
      MarkDirty(*group);
    }
  }
}

void Worker::Take(Persisted& persisted) {
  // The groups are not notified, so nothing is acknowledged. Leaders step down when the turn ends.
  if (!persisted.status.ok()) {
    context_->Poison(persisted.status);
    return;
  }
  for (TurnOutput::Persisting& share : persisted.shares) {
    if (share.group->stopped() || poisoned_) {
      continue;
    }
    share.group->OnPersisted(share, now_);
    MarkDirty(*share.group);
    for (auto& [node, message] : share.messages) {
      after_persist_[node].push_back(std::move(message));
    }
  }
}

void Worker::Take(std::vector<AppliedNotice>& notices) {
  for (AppliedNotice& notice : notices) {
    Group* const group = Find(notice.group);
    if (group != nullptr && group->spec().self == notice.replica) {
      group->OnApplied(std::move(notice), now_);
      MarkDirty(*group);
      continue;
    }
    // Its group, which would do this, is gone.
    for (const auto& request : notice.finished) {
      // Only a request that met a lock has no answer yet.
      deadlines_.Refuse(*request, {.reason = kv::v1::REASON_WRONG_NODE,
                                   .message = "the replica here was removed"});
    }
  }
}

// ---- The disk.

void Worker::OnPoisoned() {
  poisoned_ = true;
  for (auto& [id, group] : groups_) {
    group->StepDown("the store failed", now_);
    MarkDirty(*group);
  }
}

// ---- Deadlines: a timer for the earliest one, so that an answer is as exact as the loop's timers.

void Worker::ArmDeadlineTimer() {
  const auto earliest = deadlines_.Earliest();
  if (!earliest || (deadline_timer_ && deadline_timer_->first <= *earliest)) {
    return;
  }
  if (deadline_timer_) {
    loop_->Cancel(deadline_timer_->second);
  }
  const TimerId timer =
      loop_->PostAt(*earliest, [self = shared_from_this()] { self->OnDeadline(); });
  deadline_timer_ = {*earliest, timer};
}

void Worker::OnDeadline() {
  gate_.Run([this] {
    now_ = context_->Now();
    deadline_timer_.reset();
    // Only the answer is given here. A write that was proposed goes on, and a read is passed over
    // when its turn comes.
    for (const auto& request : deadlines_.TakeDue(now_)) {
      request->Refuse({.reason = kv::v1::REASON_DEADLINE, .message = request->WhyLate()});
    }
    ArmDeadlineTimer();
  });
}

}  // namespace quorate
