#include "server/quorum/owner_round.h"
#include "server/quorum/owner_client.h"

#include <algorithm>
#include <chrono>
#include <tuple>
#include <utility>

#include "server/exchange/request_sampler.h"

namespace quorate {

using internal::v1::OwnerAnswer;

namespace {

// Returns a probe, which asks whether the merge has arrived (OwnerRequest.request_id).
internal::v1::OwnerRequest ProbeFor(const internal::v1::MergeCommand& merge) {
  internal::v1::OwnerRequest request;
  request.mutable_read()->set_key(merge.key());
  request.mutable_read()->set_version_only(true);
  request.mutable_request_id()->set_client_id(merge.version());
  return request;
}

// A later record of siblings need not hold an earlier one.
bool HasIt(const OwnerAnswer& answer, const internal::v1::MergeCommand& merge) {
  return merge.siblings() ? answer.version() == merge.version()
                          : answer.version() >= merge.version();
}

// A read of a value waits for a starting owner, which has records that a stand-in lacks.
bool IsUnfit(const OwnerAnswer& refusal, const internal::v1::OwnerRequest& request) {
  const auto code = static_cast<absl::StatusCode>(refusal.code());
  return (code == absl::StatusCode::kUnavailable || code == absl::StatusCode::kDataLoss) &&
         !(refusal.starting() && request.has_read() && !request.read().version_only());
}

}  // namespace

void OwnerRound::Run(const QuorumContext* context, const QuorumPartition& partition,
                     Options options, Done done) {
  const std::shared_ptr<OwnerRound> round(
      new OwnerRound(context, partition, std::move(options), std::move(done)));
  round->Begin();
}

OwnerRound::OwnerRound(const QuorumContext* context, const QuorumPartition& partition,
                       Options options, Done done)
    : context_(context),
      partition_(partition),
      options_(std::move(options)),
      begun_(context->clock->Now()),
      progress_(partition.owners.size(), Progress{.whole = !options_.likely_there}),
      done_(std::move(done)) {
  // This node goes first, then live nodes by distance. Dead ones keep their order, which decides
  // their stand-ins. Liveness is read once for each owner, since it may change meanwhile.
  const auto rank = [this](NodeId node) {
    if (node == partition_.self) {
      return options_.self_last ? 3 : 0;
    }
    return context_->owners->SeemsAlive(node) ? 1 : 2;
  };
  std::vector<std::tuple<int, Duration, size_t>> row;
  for (size_t index = 0; index < partition_.owners.size(); ++index) {
    const NodeId node = partition_.owners[index].node;
    const int ranked = rank(node);
    row.emplace_back(
        ranked, ranked == 1 ? context_->owners->round_trips().To(node) : Duration::zero(), index);
  }
  std::sort(row.begin(), row.end());
  const MutexLock lock(&mutex_);
  for (const auto& [ranked, round_trip, index] : row) {
    if (replies_.size() < options_.needed) {
      round_trip_ = std::max(round_trip_, round_trip);
    }
    replies_.push_back({.owner = partition_.owners[index]});
  }
}

void OwnerRound::Begin() {
  // If too few owners are alive, use stand-ins without waiting.
  const bool too_few =
      partition_.sloppy &&
      QuorumPartition::CountLeast(partition_.owners, [this](const QuorumPartition::Owner& owner) {
        return IsReached(owner);
      }) < options_.needed;
  // If no other owner can check this node's clock, stand-ins do.
  const bool unwatched =
      partition_.sloppy && options_.self_last &&
      std::none_of(partition_.owners.begin(), partition_.owners.end(), [this](const auto& owner) {
        return owner.node != partition_.self && IsReached(owner);
      });
  if (too_few || unwatched) {
    const MutexLock lock(&mutex_);
    AddStandIns();
  }
  AskMore(options_.ask_all || too_few ? SIZE_MAX : options_.needed);
  // Writes go to all owners from the start, so there is nothing to hedge.
  const bool races = options_.request.has_read() && context_->read_times != nullptr;
  ScheduleCheck(round_trip_ +
                (races ? context_->read_times->HedgeDelay(kHedgeDelay) : kHedgeDelay));
}

void OwnerRound::ScheduleCheck(Duration next) {
  {
    const MutexLock lock(&mutex_);
    if (finished_) {
      return;
    }
  }
  // Open requests and retries keep the round alive. The timer must not, or a finished round would
  // hold on to its value.
  const TimerId timer = context_->control->PostAt(
      std::min(options_.deadline, context_->clock->Now() + next), [weak = weak_from_this()] {
        if (const auto self = weak.lock()) {
          self->CheckProgress();
        }
      });
  {
    const MutexLock lock(&mutex_);
    // The round may have ended since the check above, without cancelling this timer.
    if (!finished_) {
      check_timer_ = timer;
      return;
    }
  }
  context_->control->Cancel(timer);
}

void OwnerRound::CheckProgress() {
  const MonotonicTime now = context_->clock->Now();
  const Duration passed = now - begun_ - round_trip_;
  if (now >= options_.deadline) {
    GiveUp();
  } else if (passed < kHedgeDelay) {
    // Only hedge the read. Such a short silence does not justify a stand-in.
    AskAll();
    ScheduleCheck(kHedgeDelay - passed);
  } else if (!FinishWithStandIns()) {
    Escalate();
    // Where others may stand in, somebody may have fallen silent meanwhile.
    ScheduleCheck(partition_.sloppy ? std::min<Duration>(passed, kCheckIntervalMax) : passed);
  }
}

void OwnerRound::Escalate() {
  if (partition_.sloppy) {
    const MutexLock lock(&mutex_);
    if (!finished_) {
      AddStandIns();
    }
  }
  AskAll();
}

bool OwnerRound::IsReached(const QuorumPartition::Owner& owner) const {
  return context_->owners->SeemsAlive(owner.node);
}

bool OwnerRound::MayStillAnswer(size_t index) const {
  const OwnerReply& reply = replies_[index];
  return !reply.answer && IsReached(reply.owner) &&
         !(reply.unfit && context_->clock->Now() - begun_ >= kStartTime);
}

bool OwnerRound::IsEnough() const {
  if (!options_.enough(replies_)) {
    return false;
  }
  const size_t owners = partition_.owners.size();  // they come first
  bool awaits_owner = false;
  for (size_t index = 0; index < owners && replies_.size() > owners; ++index) {
    awaits_owner = awaits_owner || MayStillAnswer(index);
  }
  return !options_.request.has_read() || !awaits_owner ||
         options_.enough({replies_.begin(), replies_.begin() + static_cast<ptrdiff_t>(owners)});
}

bool OwnerRound::FinishWithStandIns() {
  {
    const MutexLock lock(&mutex_);
    if (finished_ || !options_.request.has_read() || replies_.size() == partition_.owners.size() ||
        !IsEnough()) {
      return false;
    }
  }
  Finish(true);
  return true;
}

void OwnerRound::AddStandIns() {
  std::vector<NodeId> free;
  // Owners that seem dead are last in the list, and get stand-ins first.
  for (size_t index = partition_.owners.size(); index-- > 0;) {
    const bool has_one = std::any_of(
        replies_.begin(), replies_.end(),
        [index](const OwnerReply& reply) { return reply.stands_in_for == std::optional(index); });
    const OwnerReply& reply = replies_[index];
    if (reply.answer || has_one || MayStillAnswer(index)) {
      continue;
    }
    if (free.empty()) {
      free = FreeStandIns();
    }
    if (free.empty()) {
      return;
    }
    QuorumPartition::Owner stand_in = reply.owner;
    stand_in.node = free.front();
    free.erase(free.begin());
    // Append, because open requests refer to replies by index.
    replies_.push_back({.owner = stand_in, .stands_in_for = index});
    progress_.emplace_back();
  }
}

std::vector<NodeId> OwnerRound::FreeStandIns() const {
  std::vector<NodeId> free = context_->owners->StandIns(partition_);
  for (const OwnerReply& reply : replies_) {
    std::erase(free, reply.owner.node);
  }
  return free;
}

void OwnerRound::AskMore(size_t count) {
  size_t asked = 0;
  while (const std::optional<size_t> next = asked < count ? TakeNext() : std::nullopt) {
    ++asked;
    Ask(*next);
  }
  if (asked > 0) {
    {
      const MutexLock lock(&mutex_);
      // Not before: an answer that comes at once would leave the round idle, and all the others
      // would be asked instead of as many as are needed.
      asking_ -= asked;
    }
    EscalateIfIdle();
  }
}

std::optional<size_t> OwnerRound::TakeNext() {
  const MutexLock lock(&mutex_);
  size_t next = 0;
  while (next < replies_.size() && (progress_[next].begun || MustWait(next))) {
    ++next;
  }
  if (finished_ || next == replies_.size()) {
    return std::nullopt;
  }
  progress_[next].begun = true;
  progress_[next].open = true;
  ++asking_;
  return next;
}

bool OwnerRound::MustWait(size_t index) const {
  if (!options_.self_last || replies_[index].owner.node != partition_.self ||
      std::any_of(replies_.begin(), replies_.end(),
                  [](const OwnerReply& reply) { return reply.answer.has_value(); })) {
    return false;
  }
  // If one answer is enough and no other node can check this node's clock, it proceeds alone. An
  // owner that refused the stamp has checked it.
  return std::any_of(replies_.begin(), replies_.end(), [this](const OwnerReply& reply) {
    return reply.owner.node != partition_.self &&
           (options_.needed > 1 || (!context_->owners->IsFull(reply.owner.node) &&
                                    (reply.out || (IsReached(reply.owner) && !reply.unfit))));
  });
}

void OwnerRound::Ask(size_t index) {
  const MonotonicTime now = context_->clock->Now();
  internal::v1::OwnerRequest request;
  NodeId node;
  MonotonicTime until;
  {
    const MutexLock lock(&mutex_);
    if (finished_) {
      return;
    }
    Progress& asked = progress_[index];
    request = asked.whole ? options_.request : ProbeFor(options_.request.merge());
    // A large write arrives late even if the clocks agree. So the small probe carries the time too,
    // and an owner that has accepted it need not check again.
    const int64_t wall_us = options_.request.wall_us();
    request.set_wall_us(wall_us == 0 || asked.clock_agrees
                            ? 0
                            : wall_us + (now - begun_) / std::chrono::microseconds(1));
    asked.sent += asked.whole ? 1 : 0;
    node = replies_[index].owner.node;
    // Nothing is lost between this node and itself.
    const Duration time =
        kAnswerTimeout.Delay(asked.timeouts) + context_->owners->round_trips().To(node);
    ++asked.attempts;
    until =
        node == partition_.self
            ? options_.deadline
            : std::min(options_.deadline,
                       now + (asked.whole ? time : std::min<Duration>(time, kProbeIntervalMax)));
    asked.since = now;
    asked.until = until;
    request.set_owner(replies_[index].owner.replica.value());
    request.set_stand_in(replies_[index].stands_in_for.has_value());
  }
  request.set_group_id(partition_.group);
  request.set_placement_epoch(partition_.placement_epoch);
  request.set_sample(request.has_merge() ? partition_.sample : 0);
  Callback<OwnerAnswer> done = [self = shared_from_this(),
                                index](absl::StatusOr<OwnerAnswer> answer) {
    self->OnAnswer(index, std::move(answer));
  };
  if (request.sample() != 0) {
    context_->sampler->OnSend(node, request, &done);
  }
  // Without the lock: this node's own answer may come at once.
  context_->owners->Ask(node, std::move(request), until, std::move(done));
}

std::optional<Duration> OwnerRound::RecordAnswer(size_t index, absl::StatusOr<OwnerAnswer> answer) {
  OwnerReply& reply = replies_[index];
  Progress& asked = progress_[index];
  const Duration pause = kRetryPause.Delay(asked.attempts);
  const bool merge = options_.request.has_merge();
  const bool asked_whole = std::exchange(asked.whole, true);
  if (!answer.ok()) {
    reply.refusal = std::string(answer.status().message());
    asked.whole = !merge;
    // An early error is not a timeout: the request was never sent, because too many are open.
    const bool waited = context_->clock->Now() >= asked.until;
    asked.timeouts += waited ? 1 : 0;
    return waited ? Duration::zero() : pause;
  }
  asked.timeouts = 0;
  if (answer->code() != 0) {
    // Only a definite refusal of the write itself shows that the owner lacks it. After any other
    // refusal, probe first.
    asked.refused += asked_whole && !answer->unknown() ? 1 : 0;
    asked.whole = !merge || (asked_whole && !answer->unknown());
    reply.unfit = IsUnfit(*answer, options_.request);
    reply.refusal = std::move(*answer->mutable_message());
    reply.out = answer->out();
    return reply.out ? std::nullopt : std::optional(pause);
  }
  asked.clock_agrees = true;
  if (!asked_whole && !HasIt(*answer, options_.request.merge())) {
    return Duration::zero();  // it was lost
  }
  reply.version = Version::FromBytes(answer->version()).value_or(Version());
  reply.answer = *std::move(answer);
  for (OwnerReply& other : replies_) {
    if (other.stands_in_for && other.answer && replies_[*other.stands_in_for].answer) {
      other.duplicate = true;
    }
  }
  if (options_.request.has_read() && context_->read_times != nullptr) {
    context_->read_times->Record(
        std::max(Duration(1), context_->clock->Now() - asked.since -
                                  context_->owners->round_trips().To(reply.owner.node)));
  }
  return std::nullopt;
}

void OwnerRound::OnAnswer(size_t index, absl::StatusOr<OwnerAnswer> answer) {
  bool served = false;
  bool enough = false;
  bool hopeless = false;
  bool is_outdated = false;
  std::optional<Duration> again;
  {
    const MutexLock lock(&mutex_);
    if (finished_) {
      return;
    }
    again = RecordAnswer(index, std::move(answer));
    served = replies_[index].answer.has_value();
    // The owner may have refused because the placement changed. If this node knows the new one, the
    // caller retries with it. A write cannot go on where the partition is gone. It waits for the
    // open requests instead, since it is "not done" only if all of them are refused.
    if (const auto renewed = served ? std::nullopt : context_->owners->Renewed(partition_)) {
      is_outdated = !renewed->gone || !options_.request.has_merge() ||
                    std::ranges::all_of(progress_, [](const Progress& asked) {
                      return asked.refused == asked.sent;
                    });
      again.reset();
    }
    progress_[index].open = again.has_value();
    enough = served && IsEnough();
    // A write that has met newer versions must not wait for owners that cannot take it.
    if (!enough && options_.request.has_merge() &&
        std::cmp_greater_equal(std::ranges::count_if(replies_, HasAnswered), options_.needed)) {
      for (OwnerReply& reply : replies_) {
        reply.missed = !reply.answer && (reply.out || reply.unfit || !IsReached(reply.owner));
      }
      enough = IsEnough();
    }
    hopeless = !enough && IsHopeless();
  }
  if (served && options_.self_last && enough) {
    AskAll();  // this node has waited for another, and must not be left without the value
  }
  if (enough || hopeless || is_outdated) {
    Finish(enough);
    return;
  }
  if (again) {
    AskAgain(index, *again);
  }
  if (!served) {
    Escalate();
  } else if (options_.self_last) {
    // Another node has taken the stamp: now this one may store it, too.
    AskAll();
  }
  EscalateIfIdle();
}

void OwnerRound::EscalateIfIdle() {
  if (IsIdle()) {
    Escalate();  // there is nothing to wait for before the others are asked
    if (IsIdle()) {
      Finish(false);
    }
  }
}

bool OwnerRound::IsIdle() const {
  const MutexLock lock(&mutex_);
  return !finished_ && asking_ == 0 &&
         std::none_of(progress_.begin(), progress_.end(),
                      [](const Progress& asked) { return asked.open; });
}

bool OwnerRound::IsHopeless() const {
  if (partition_.sloppy) {
    return false;  // somebody may come to stand in
  }
  const size_t left =
      QuorumPartition::CountLeast(replies_, [](const OwnerReply& reply) { return !reply.out; });
  return left < options_.needed ||
         std::all_of(
             replies_.begin(), replies_.end(),
             [](const OwnerReply& reply) { return reply.out || reply.answer; });
}

void OwnerRound::AskAgain(size_t index, Duration pause) {
  const MonotonicTime when = context_->clock->Now() + pause;
  // Post even if no time is left for a retry: nothing else may keep the round alive by then, and it
  // must be answered.
  context_->control->PostAt(std::min(when, options_.deadline),
                            [self = shared_from_this(), index, last = when >= options_.deadline] {
                              last ? self->GiveUp() : self->Ask(index);
                            });
}

void OwnerRound::Finish(bool enough) {
  OwnerReplies replies;
  std::optional<Done> done;
  TimerId check_timer = 0;
  {
    const MutexLock lock(&mutex_);
    if (std::exchange(finished_, true)) {
      return;
    }
    replies = std::move(replies_);
    for (size_t i = 0; i < replies.size(); ++i) {
      replies[i].maybe_stored =
          options_.request.has_merge() && progress_[i].refused < progress_[i].sent;
    }
    replies_.clear();
    done = std::move(done_);
    check_timer = check_timer_;
  }
  context_->control->Cancel(check_timer);  // most rounds end long before it
  (*done)(std::move(replies), enough);
}

}  // namespace quorate
