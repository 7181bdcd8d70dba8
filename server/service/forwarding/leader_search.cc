#include "server/service/forwarding/leader_search.h"

#include <algorithm>
#include <utility>

#include "common/backoff.h"
#include "proto/error_detail.h"

namespace quorate {
namespace {

// Returns true if a retry may soon succeed, even at the same node.
bool IsTransient(kv::v1::Reason reason) {
  switch (reason) {
    case kv::v1::REASON_NOT_LEADER:
    case kv::v1::REASON_NO_LEADER:
    case kv::v1::REASON_LEADER_LOST:
    case kv::v1::REASON_WRONG_NODE:
    case kv::v1::REASON_SHUTTING_DOWN:
    case kv::v1::REASON_KEYSPACE_NOT_FOUND:  // by a node that has not heard of it yet
      return true;
    default:
      return false;
  }
}

}  // namespace

bool IsForAnotherNode(const absl::Status& refusal) {
  const auto detail = DetailOf(refusal);
  if (!detail || detail->outcome() != kv::v1::OUTCOME_NOT_DONE) {
    return false;
  }
  const kv::v1::Reason reason = detail->reason();
  return IsTransient(reason) || reason == kv::v1::REASON_TOO_STALE ||
         reason == kv::v1::REASON_STORE_POISONED || reason == kv::v1::REASON_CORRUPT;
}

NodeId LeaderNamedIn(const absl::Status& refusal) {
  const auto detail = DetailOf(refusal);
  // A hint from a node without a replica is only a guess.
  return detail && detail->reason() != kv::v1::REASON_WRONG_NODE
             ? NodeId(detail->leader().node_id())
             : NodeId();
}

LeaderSearch::LeaderSearch(MonotonicTime now, MonotonicTime deadline, NodeId first)
    : until_(now + std::min(kTimeMax, (deadline - now) / 2)), leader_hint_(first) {}

void LeaderSearch::Refused(NodeId by, absl::Status refusal) {
  asked_.push_back(by);
  leader_hint_ = LeaderNamedIn(refusal);
  saw_transient_ = saw_transient_ || IsTransient(ReasonOf(refusal));
  refusal_ = std::move(refusal);
}

LeaderSearch::Step LeaderSearch::Next(const std::vector<NodeId>& replicas,
                                      absl::FunctionRef<bool(NodeId)> reaches, MonotonicTime now) {
  const auto is_left = [&](NodeId node) {
    if (node.IsZero() || std::ranges::contains(asked_, node)) {
      return false;
    }
    const bool reached = reaches(node);
    saw_transient_ = saw_transient_ || !reached;
    return reached;
  };
  if (is_left(leader_hint_)) {
    return {.ask = leader_hint_};
  }
  if (const auto next = std::find_if(replicas.begin(), replicas.end(), is_left);
      next != replicas.end()) {
    return {.ask = *next};
  }
  const Duration pause = Backoff{.first = kPauseFirst, .max = kPauseMax}.Delay(pauses_);
  if (!std::exchange(saw_transient_, false) || now + pause > until_) {
    return {};
  }
  asked_.clear();
  ++pauses_;
  return {.pause = pause};
}

}  // namespace quorate
