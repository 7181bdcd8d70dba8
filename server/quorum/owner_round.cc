#include "server/quorum/owner_round.h"
#include "server/quorum/owner_client.h"

#include <algorithm>
#include <chrono>
#include <utility>

namespace quorate {

using internal::v1::OwnerAnswer;

namespace {

// Returns a probe, which asks whether the merge has arrived (OwnerRequest.request_id).
internal::v1::OwnerRequest AskingFor(const internal::v1::MergeCommand& merge) {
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

}  // namespace

void OwnerRound::Run(const QuorumContext* context, const QuorumPartition& partition,
                     Question question, Done done) {
  const std::shared_ptr<OwnerRound> round(
      new OwnerRound(context, partition, std::move(question), std::move(done)));
  round->Begin();
}

OwnerRound::OwnerRound(const QuorumContext* context, const QuorumPartition& partition,
                       Question question, Done done)
    : context_(context),
      partition_(partition),
      question_(std::move(question)),
      begun_(context->clock->Now()),
      asks_(partition.owners.size(), Asked{.whole = !question_.likely_there}),
      done_(std::move(done)) {
  // This node and live nodes go first; otherwise the order is kept. Liveness is read once for each
  // owner, so that one which falls silent meanwhile is not listed twice.
  const auto rank = [this](NodeId node) {
    if (node == partition_.self) {
      return question_.self_last ? 3 : 0;
    }
    return context_->owners->SeemsAlive(node) ? 1 : 2;
  };
  std::vector<std::pair<int, size_t>> row;
  for (size_t index = 0; index < partition_.owners.size(); ++index) {
    row.emplace_back(rank(partition_.owners[index].node), index);
  }
  std::sort(row.begin(), row.end());
  const MutexLock lock(&mutex_);
  for (const auto& [ranked, index] : row) {
    voices_.push_back({.owner = partition_.owners[index]});
  }
}

void OwnerRound::Begin() {
  // If too few owners are alive, use stand-ins without waiting.
  const bool too_few =
      partition_.sloppy &&
      QuorumPartition::CountLeast(partition_.owners, [this](const QuorumPartition::Owner& owner) {
        return IsReached(owner);
      }) < question_.needed;
  // If no other owner can check this node's clock, stand-ins do.
  const bool unwatched =
      partition_.sloppy && question_.self_last &&
      std::none_of(partition_.owners.begin(), partition_.owners.end(), [this](const auto& owner) {
        return owner.node != partition_.self && IsReached(owner);
      });
  if (too_few || unwatched) {
    const MutexLock lock(&mutex_);
    AddStandIns();
  }
  AskMore(question_.ask_all || too_few ? SIZE_MAX : question_.needed);
  // Writes go to all owners from the start, so there is nothing to hedge.
  const bool races = question_.request.has_read() && context_->read_times != nullptr;
  LookIn(races ? context_->read_times->AttemptTimeouts(kPatience) : kPatience);
}

void OwnerRound::LookIn(Duration next) {
  {
    const MutexLock lock(&mutex_);
    if (finished_) {
      return;
    }
  }
  // Open requests and retries keep the round alive. The timer must not, or a finished round would
  // hold on to its value.
  const TimerId timer = context_->control->PostAt(
      std::min(question_.deadline, context_->clock->Now() + next), [weak = weak_from_this()] {
        if (const auto self = weak.lock()) {
          self->Look();
        }
      });
  {
    const MutexLock lock(&mutex_);
    // The round may have ended since the check above, without cancelling this timer.
    if (!finished_) {
      look_ = timer;
      return;
    }
  }
  context_->control->Cancel(timer);
}

void OwnerRound::Look() {
  const MonotonicTime now = context_->clock->Now();
  const Duration passed = now - begun_;
  if (now >= question_.deadline) {
    GiveUp();
  } else if (passed < kPatience) {
    // Only hedge the read. Such a short silence does not justify a stand-in.
    AskAll();
    LookIn(kPatience - passed);
  } else {
    LosePatience();
    // Where others may stand in, somebody may have fallen silent meanwhile.
    LookIn(partition_.sloppy ? std::min<Duration>(passed, kLookEveryMax) : passed);
  }
}

void OwnerRound::LosePatience() {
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

void OwnerRound::AddStandIns() {
  const bool unfit_too = context_->clock->Now() - begun_ >= kStartTime;
  std::vector<NodeId> free;
  // Owners that seem dead are last in the list, and get stand-ins first.
  for (size_t index = partition_.owners.size(); index-- > 0;) {
    const bool has_one = std::any_of(
        voices_.begin(), voices_.end(),
        [index](const OwnerReply& voice) { return voice.stands_in_for == std::optional(index); });
    const OwnerReply& voice = voices_[index];
    if (voice.answer || has_one || (IsReached(voice.owner) && !(voice.unfit && unfit_too))) {
      continue;
    }
    if (free.empty()) {
      free = FreeStandIns();
    }
    if (free.empty()) {
      return;
    }
    QuorumPartition::Owner stand_in = voice.owner;
    stand_in.node = free.front();
    free.erase(free.begin());
    // Append, because open requests refer to replies by index.
    voices_.push_back({.owner = stand_in, .stands_in_for = index});
    asks_.emplace_back();
  }
}

std::vector<NodeId> OwnerRound::FreeStandIns() const {
  std::vector<NodeId> free = context_->owners->StandIns(partition_);
  for (const OwnerReply& voice : voices_) {
    std::erase(free, voice.owner.node);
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
    GoOnWhenIdle();
  }
}

std::optional<size_t> OwnerRound::TakeNext() {
  const MutexLock lock(&mutex_);
  size_t next = 0;
  while (next < voices_.size() && (asks_[next].begun || MustWait(next))) {
    ++next;
  }
  if (finished_ || next == voices_.size()) {
    return std::nullopt;
  }
  asks_[next].begun = true;
  asks_[next].open = true;
  ++asking_;
  return next;
}

bool OwnerRound::MustWait(size_t index) const {
  if (!question_.self_last || voices_[index].owner.node != partition_.self ||
      std::any_of(voices_.begin(), voices_.end(),
                  [](const OwnerReply& voice) { return voice.answer.has_value(); })) {
    return false;
  }
  // If one answer is enough and no other node can check this node's clock, it proceeds alone. An
  // owner that refused the stamp has checked it.
  return std::any_of(voices_.begin(), voices_.end(), [this](const OwnerReply& voice) {
    return voice.owner.node != partition_.self &&
           (question_.needed > 1 || voice.out || (IsReached(voice.owner) && !voice.unfit));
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
    Asked& asked = asks_[index];
    request = asked.whole ? question_.request : AskingFor(question_.request.merge());
    // A large write arrives late even if the clocks agree. So the small probe carries the time too,
    // and an owner that has accepted it need not check again.
    const int64_t wall_us = question_.request.wall_us();
    request.set_wall_us(wall_us == 0 || asked.clock_agrees
                            ? 0
                            : wall_us + (now - begun_) / std::chrono::microseconds(1));
    asked.sent += asked.whole ? 1 : 0;
    node = voices_[index].owner.node;
    // Nothing is lost between this node and itself.
    const Duration time = kAnswerTimeout * (1 << std::min(asked.unheard, 16));
    ++asked.questions;
    until = node == partition_.self
                ? question_.deadline
                : std::min(question_.deadline,
                           now + (asked.whole ? time : std::min<Duration>(time, kAskEveryMax)));
    asked.since = now;
    asked.until = until;
    request.set_owner(voices_[index].owner.replica.value());
    request.set_stand_in(voices_[index].stands_in_for.has_value());
  }
  request.set_group_id(partition_.group);
  request.set_placement_epoch(partition_.placement_epoch);
  // Without the lock: this node's own answer may come at once.
  context_->owners->Ask(node, std::move(request), until,
                        [self = shared_from_this(), index](absl::StatusOr<OwnerAnswer> answer) {
                          self->OnAnswer(index, std::move(answer));
                        });
}

std::optional<Duration> OwnerRound::Note(size_t index, absl::StatusOr<OwnerAnswer> answer) {
  OwnerReply& voice = voices_[index];
  Asked& asked = asks_[index];
  const Duration pause =
      std::min<Duration>(kPauseMax, kPatience * (1 << std::min(asked.questions, 5)));
  const bool merge = question_.request.has_merge();
  const bool asked_whole = std::exchange(asked.whole, true);
  if (!answer.ok()) {
    voice.refusal = std::string(answer.status().message());
    asked.whole = !merge;
    // An early error is not a timeout: the request was never sent, because too many are open.
    const bool waited = context_->clock->Now() >= asked.until;
    asked.unheard += waited ? 1 : 0;
    return waited ? Duration::zero() : pause;
  }
  asked.unheard = 0;
  if (answer->code() != 0) {
    // Only a definite refusal of the write itself shows that the owner lacks it. After any other
    // refusal, probe first.
    asked.refused += asked_whole && !answer->unknown() ? 1 : 0;
    asked.whole = !merge || (asked_whole && !answer->unknown());
    voice.unfit = answer->code() == static_cast<int>(absl::StatusCode::kUnavailable) ||
                  answer->code() == static_cast<int>(absl::StatusCode::kDataLoss);
    voice.refusal = std::move(*answer->mutable_message());
    voice.out = answer->out();
    return voice.out ? std::nullopt : std::optional(pause);
  }
  asked.clock_agrees = true;
  if (!asked_whole && !HasIt(*answer, question_.request.merge())) {
    return Duration::zero();  // it was lost
  }
  voice.version = Version::FromBytes(answer->version()).value_or(Version());
  voice.answer = *std::move(answer);
  for (OwnerReply& other : voices_) {
    if (other.stands_in_for && other.answer && voices_[*other.stands_in_for].answer) {
      other.doubled = true;
    }
  }
  if (question_.request.has_read() && context_->read_times != nullptr) {
    context_->read_times->Record(context_->clock->Now() - asked.since);
  }
  return std::nullopt;
}

void OwnerRound::OnAnswer(size_t index, absl::StatusOr<OwnerAnswer> answer) {
  bool served = false;
  bool enough = false;
  bool hopeless = false;
  std::optional<Duration> again;
  {
    const MutexLock lock(&mutex_);
    if (finished_) {
      return;
    }
    again = Note(index, std::move(answer));
    asks_[index].open = again.has_value();
    served = voices_[index].answer.has_value();
    if (question_.needed == 1 && question_.request.has_merge()) {
      for (OwnerReply& voice : voices_) {
        voice.missed = !voice.answer && !IsReached(voice.owner);
      }
    }
    enough = served && question_.enough(voices_);
    hopeless = !enough && IsHopeless();
  }
  if (served && question_.self_last && enough) {
    AskAll();  // this node has waited for another, and must not be left without the value
  }
  // The owner may have refused because the placement changed. If this node knows the new one, the
  // caller retries with it.
  if (enough || hopeless || (!served && context_->owners->Renewed(partition_))) {
    Finish(enough);
    return;
  }
  if (again) {
    AskAgain(index, *again);
  }
  if (!served) {
    LosePatience();
  } else if (question_.self_last) {
    // Another node has taken the stamp: now this one may store it, too.
    AskAll();
  }
  GoOnWhenIdle();
}

void OwnerRound::GoOnWhenIdle() {
  if (IsIdle()) {
    LosePatience();  // there is nothing to wait for before the others are asked
    if (IsIdle()) {
      Finish(false);
    }
  }
}

bool OwnerRound::IsIdle() const {
  const MutexLock lock(&mutex_);
  return !finished_ && asking_ == 0 &&
         std::none_of(asks_.begin(), asks_.end(), [](const Asked& asked) { return asked.open; });
}

bool OwnerRound::IsHopeless() const {
  if (partition_.sloppy) {
    return false;  // somebody may come to stand in
  }
  const size_t left =
      QuorumPartition::CountLeast(voices_, [](const OwnerReply& voice) { return !voice.out; });
  return left < question_.needed ||
         std::all_of(
             voices_.begin(), voices_.end(),
             [](const OwnerReply& voice) { return voice.out || voice.answer; });
}

void OwnerRound::AskAgain(size_t index, Duration pause) {
  const MonotonicTime when = context_->clock->Now() + pause;
  // Post even if no time is left for a retry: nothing else may keep the round alive by then, and it
  // must be answered.
  context_->control->PostAt(std::min(when, question_.deadline),
                            [self = shared_from_this(), index, last = when >= question_.deadline] {
                              last ? self->GiveUp() : self->Ask(index);
                            });
}

void OwnerRound::Finish(bool enough) {
  OwnerVoices voices;
  std::optional<Done> done;
  TimerId look = 0;
  {
    const MutexLock lock(&mutex_);
    if (std::exchange(finished_, true)) {
      return;
    }
    voices = std::move(voices_);
    for (size_t i = 0; i < voices.size(); ++i) {
      voices[i].maybe_stored = question_.request.has_merge() && asks_[i].refused < asks_[i].sent;
    }
    voices_.clear();
    done = std::move(done_);
    look = look_;
  }
  context_->control->Cancel(look);  // most rounds end long before it
  (*done)(std::move(voices), enough);
}

}  // namespace quorate
