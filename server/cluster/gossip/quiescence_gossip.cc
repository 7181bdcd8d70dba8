#include "server/cluster/gossip/quiescence_gossip.h"

#include <utility>
#include <vector>

namespace quorate {
namespace {

using Groups = google::protobuf::RepeatedPtrField<internal::v1::QuietGroup>;

void Fill(const std::vector<QuietGroup>& groups, Groups* to) {
  for (const QuietGroup& group : groups) {
    internal::v1::QuietGroup* const added = to->Add();
    added->set_group_id(group.group.value());
    added->set_term(group.term);
  }
}

std::vector<QuietGroup> Read(const Groups& from) {
  std::vector<QuietGroup> groups;
  for (const internal::v1::QuietGroup& group : from) {
    groups.push_back({GroupId(group.group_id()), group.term()});
  }
  return groups;
}

}  // namespace

// Polls several times per heartbeat interval, to detect silence promptly. A late poll is skipped:
// this process was paused, and heartbeats may be waiting to be read.
void QuiescenceGossip::Start() {
  const Duration interval = heartbeat_interval_ / 5;
  poller_.Start(control_, clock_, interval, [this, interval, due = clock_->Now()]() mutable {
    const MonotonicTime now = clock_->Now();
    if (now - due < heartbeat_interval_) {
      watch_.Tick(now);
    }
    due = now + interval;
  });
}

void QuiescenceGossip::OnHeartbeat(const internal::v1::Envelope& envelope) {
  // One that was sent by address says nothing of quiet groups.
  if (!envelope.heartbeat().has_quiet()) {
    return;
  }
  const NodeId sender(envelope.from_node());
  const auto& led = envelope.heartbeat().quiet();
  const QuietDigest digest{.groups = led.groups(), .sum = led.sum()};
  if (!watch_.OnHeartbeat(sender, envelope.boot(), digest, clock_->Now())) {
    return;
  }
  internal::v1::Envelope question;
  Fill(host_->ListFollowedQuietly(sender), question.mutable_quiet_request()->mutable_groups());
  messenger_->Send(sender, std::move(question));
}

void QuiescenceGossip::OnRequest(const internal::v1::Envelope& envelope) const {
  const NodeId sender(envelope.from_node());
  const std::vector<QuietGroup> denied =
      host_->NotLedFor(sender, Read(envelope.quiet_request().groups()));
  if (denied.empty()) {
    return;
  }
  internal::v1::Envelope answer;
  Fill(denied, answer.mutable_quiet_response()->mutable_groups());
  messenger_->Send(sender, std::move(answer));
}

// If such a group does have a leader, the woken follower will hear from it.
void QuiescenceGossip::OnAnswer(const internal::v1::Envelope& envelope) const {
  host_->SuspectLeadersOf(Read(envelope.quiet_response().groups()));
}

}  // namespace quorate
