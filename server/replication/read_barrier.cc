#include "server/replication/read_barrier.h"

#include <algorithm>
#include <ranges>

#include "common/burst.h"

namespace quorate {
namespace {

using internal::v1::BarrierMessage;

constexpr Duration kLateAnswer = Duration::max();

BarrierMessage::Answer AnswerTo(const BarrierMessage::Question& question,
                                const HostContext& context) {
  BarrierMessage::Answer answer;
  const GroupSlot* const slot = context.directory.Find(GroupId(question.group_id()));
  const auto standing = slot == nullptr ? nullptr : slot->standing.load();
  if (standing == nullptr || standing->replica.value() != question.to() ||
      standing->term.value() != question.term()) {
    return answer;
  }
  answer.set_confirmed(true);
  const bool makes_majority =
      standing->leads && standing->needed == 1 &&
      std::ranges::contains(std::views::keys(standing->asked), ReplicaId(question.from()));
  // While a batch is being stored, reads here may already have shown more than `applied`.
  if (makes_majority && !slot->is_storing) {
    const uint64_t index = slot->applied.Load().index;
    answer.set_time_us(context.GroupTimeOf(*slot));
    answer.set_index(slot->standing.load() == standing ? index : 0);
  }
  return answer;
}

}  // namespace

void ReadBarrier::Await(GroupId group, const CallOptions& options, Passed done) {
  GroupSlot* const slot = context_->directory.Find(group);
  const auto standing = slot == nullptr ? nullptr : slot->standing.load();
  // The worker wakes a quiet leader, which then gets its lease back.
  if (standing == nullptr || !standing->needed ||
      (standing->leads ? standing->uses_lease : !options.at_follower)) {
    done(std::nullopt);
    return;
  }
  if (standing->needed == 0) {
    done(ReadPass{.standing = standing});
    return;
  }
  const MonotonicTime now = context_->Now();
  bool begins = false;
  {
    const MutexLock lock(&mutex_);
    const auto found = gathering_.find(slot);
    begins = found == gathering_.end() || found->second->pass.standing != standing;
    const auto round = begins ? Begin(slot, standing, now) : found->second;
    // A read may wait for the message that is open, and then for its own.
    if (round != nullptr && options.deadline > now + 3 * round->patience) {
      round->reads.push_back(std::exchange(done, nullptr));
    }
  }
  if (begins) {
    Burst::AtEnd([self = shared_from_this()] { self->Send(); });
  }
  if (done != nullptr) {
    done(std::nullopt);
  }
}

Duration ReadBarrier::PatienceWith(NodeId node) const {
  return kPatience + 2 * context_->round_trips->To(node);
}

std::shared_ptr<ReadBarrier::Round> ReadBarrier::Begin(
    GroupSlot* slot, const std::shared_ptr<const Standing>& standing, MonotonicTime now) {
  if (is_closed_) {
    return nullptr;
  }
  // Peers that are about equally fast keep their order, so that all groups ask the same one.
  absl::InlinedVector<std::pair<int64_t, size_t>, 4> ranks;
  for (size_t i = 0; i < standing->asked.size(); ++i) {
    const NodeId node = standing->asked[i].second;
    Peer& peer = peers_[node];
    peer.wants_probe = peer.open.empty() && peer.sent_at <= now - kProbeInterval;
    if (peer.took != kLateAnswer) {
      ranks.emplace_back(std::max(peer.took, context_->round_trips->To(node)) / RoundTrips::kStep,
                         i);
    }
  }
  const size_t needed = standing->needed.value_or(0);
  if (ranks.size() < needed) {
    return nullptr;
  }
  std::ranges::sort(ranks);
  auto round = std::make_shared<Round>(
      Round{.slot = slot, .pass = {.standing = standing}, .missing = needed});
  for (const size_t chosen : std::views::values(ranks) | std::views::take(needed)) {
    const auto& [replica, node] = standing->asked[chosen];
    round->patience = std::max(round->patience, PatienceWith(node));
    peers_[node].unsent.push_back({.round = round, .to = replica});
  }
  gathering_[slot] = round;
  return round;
}

void ReadBarrier::Send() {
  std::vector<std::pair<NodeId, BarrierMessage>> messages;
  std::optional<MonotonicTime> timer_at;
  {
    const MutexLock lock(&mutex_);
    if (is_closed_) {
      return;
    }
    const MonotonicTime now = context_->Now();
    for (auto& [node, peer] : peers_) {
      if ((!peer.unsent.empty() || peer.wants_probe) &&
          (peer.open.empty() || (peer.open.size() < kOpenMaxDistant &&
                                 context_->round_trips->To(node) > Duration::zero()))) {
        messages.emplace_back(node, OpenMessage(node, peer, now));
      }
      if (!peer.open.empty() && peer.open.begin()->second.late_at < timer_at_) {
        timer_at = timer_at_ = peer.open.begin()->second.late_at;
      }
    }
  }
  for (auto& [node, message] : messages) {
    context_->transport->SendBarrier(node, std::move(message));
  }
  if (timer_at) {
    context_->runtime.workers[0]->PostAt(*timer_at, [self = shared_from_this()] {
      self->timers_.Run([&] { self->EndLate(self->context_->Now()); });
    });
  }
}

BarrierMessage ReadBarrier::OpenMessage(NodeId node, Peer& peer, MonotonicTime now) {
  BarrierMessage message;
  message.set_rpc_id(++last_id_);
  for (const Question& each : peer.unsent) {
    // A read that arrives from now on could be newer than the answer.
    StopGathering(*each.round);
    BarrierMessage::Question* const question = message.add_questions();
    question->set_group_id(each.round->slot->group.value());
    question->set_from(each.round->pass.standing->replica.value());
    question->set_to(each.to.value());
    question->set_term(each.round->pass.standing->term.value());
  }
  peer.open[last_id_] = {.sent_at = now,
                         .late_at = now + PatienceWith(node),
                         .questions = std::exchange(peer.unsent, {})};
  peer.sent_at = now;
  peer.wants_probe = false;
  return message;
}

void ReadBarrier::StopGathering(const Round& round) {
  if (const auto found = gathering_.find(round.slot);
      found != gathering_.end() && found->second.get() == &round) {
    gathering_.erase(found);
  }
}

void ReadBarrier::OnMessage(NodeId from_node, const BarrierMessage& message) {
  if (message.is_response()) {
    OnResponse(from_node, message);
    return;
  }
  BarrierMessage response;
  response.set_rpc_id(message.rpc_id());
  response.set_is_response(true);
  for (const BarrierMessage::Question& question : message.questions()) {
    *response.add_answers() = AnswerTo(question, *context_);
  }
  context_->transport->SendBarrier(from_node, std::move(response));
}

void ReadBarrier::OnResponse(NodeId from_node, const BarrierMessage& response) {
  Rounds ended;
  {
    const MutexLock lock(&mutex_);
    Peer& peer = peers_[from_node];
    const auto open = peer.open.find(response.rpc_id());
    if (open == peer.open.end() || std::ssize(open->second.questions) != response.answers_size()) {
      return;
    }
    peer.took = context_->Now() - open->second.sent_at;
    for (int i = 0; const Question& question : open->second.questions) {
      Count(question, response.answers(i++), &ended);
    }
    peer.open.erase(open);
  }
  Send();
  Finish(ended);
}

void ReadBarrier::EndLate(MonotonicTime now) {
  Rounds ended;
  {
    const MutexLock lock(&mutex_);
    timer_at_ = timer_at_ <= now ? MonotonicTime::max() : timer_at_;
    for (auto& [node, peer] : peers_) {
      if (!is_closed_ && (peer.open.empty() || peer.open.begin()->second.late_at > now)) {
        continue;
      }
      peer.took = kLateAnswer;
      for (const auto& [id, open] : std::exchange(peer.open, {})) {
        peer.unsent.insert(peer.unsent.end(), open.questions.begin(), open.questions.end());
      }
      for (const Question& question : std::exchange(peer.unsent, {})) {
        Count(question, BarrierMessage::Answer(), &ended);
      }
    }
  }
  Send();
  Finish(ended);
}

void ReadBarrier::Count(const Question& question, const BarrierMessage::Answer& answer,
                        Rounds* ended) {
  Round& round = *question.round;
  if (round.missing == 0) {
    return;
  }
  // This replica counts itself, so it must not have changed while the others answered.
  round.is_confirmed = answer.confirmed() && round.slot->standing.load() == round.pass.standing &&
                       (round.pass.standing->leads || answer.index() != 0);
  round.missing = round.is_confirmed ? round.missing - 1 : 0;
  if (round.is_confirmed && !round.pass.standing->leads) {
    round.pass.index = raft::LogIndex(answer.index());
    // A follower that started after the last command does not know how long ago that was.
    round.slot->CatchUpTime(context_->Now() - std::chrono::microseconds(answer.time_us()));
  }
  if (round.missing == 0) {
    StopGathering(round);
    ended->push_back(question.round);
  }
}

void ReadBarrier::Finish(const Rounds& ended) {
  const Burst burst;
  for (const std::shared_ptr<Round>& round : ended) {
    for (Passed& read : std::exchange(round->reads, {})) {
      read(round->is_confirmed ? std::optional(round->pass) : std::nullopt);
    }
  }
}

void ReadBarrier::Close() {
  timers_.Close([this] {
    {
      const MutexLock lock(&mutex_);
      is_closed_ = true;
    }
    EndLate(MonotonicTime::max());
  });
}

}  // namespace quorate
