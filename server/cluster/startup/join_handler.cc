#include "server/cluster/startup/join_handler.h"

#include <utility>

#include "fmt/format.h"
#include "proto/feature_level.h"
#include "server/cluster/state/cluster_state.h"
#include "server/cluster/state/state_lookup.h"
#include "server/cluster/state/upgrade_rule.h"
#include "server/runtime/log.h"

namespace quorate {
namespace {

internal::v1::Envelope AnswerTo(const internal::v1::Envelope& request) {
  internal::v1::Envelope answer;
  answer.mutable_join_response()->set_rpc_id(request.join_request().rpc_id());
  return answer;
}

}  // namespace

bool IsFinalRefusal(const absl::Status& status) {
  return status.code() == absl::StatusCode::kInvalidArgument ||
         status.code() == absl::StatusCode::kAborted;
}

void JoinHandler::OnRequest(const internal::v1::Envelope& envelope, const ClusterView* view) {
  if (!envelope.cluster_id().empty() &&
      envelope.cluster_id() != parts_.own->identity().cluster_id) {
    RejectForeignNode(envelope);
    return;
  }
  const internal::v1::NodeRecord& record = envelope.join_request().node();
  if (record.disk_id() != envelope.disk_id() || view == nullptr) {
    return;
  }
  if (record.node().feature_level() < LevelRequiredBy(parts_.own->feature_level())) {
    Refuse(envelope, OlderPeerRefusal());
    return;
  }
  if (parts_.meta->IsLedHere()) {
    const internal::v1::NodeRecord* known = FindNodeByDisk(view->state(), record.disk_id());
    if (known != nullptr && SameAnnouncement(*known, record)) {
      ReplyAccepted(envelope, NodeId(known->node().node_id()));
    } else if (known != nullptr || envelope.from_node() == 0) {
      Propose(envelope);
    } else {
      // The change that admitted this node is lost or not yet adopted here. Its id is permanent, so
      // it would never accept a second one.
      LogDebug("membership/member_unknown", {{"node_id", envelope.from_node()}});
    }
    return;
  }
  internal::v1::Envelope answer = AnswerTo(envelope);
  if (const NodeId leader = parts_.meta->leader(); !leader.IsZero() && leader != parts_.own->id()) {
    answer.mutable_join_response()->set_leader_peer_address(parts_.addresses->Resolve(leader));
  }
  parts_.messenger->Reply(envelope, std::move(answer));
}

void JoinHandler::RejectForeignNode(const internal::v1::Envelope& envelope) {
  LogWarning("membership/stranger_refused",
             {{"address", envelope.from_address()}, {"cluster_id", HexId(envelope.cluster_id())}});
  Refuse(envelope,
         fmt::format(
             "the node at {} belongs to cluster {}, the one that asks to join it to cluster {}",
             parts_.own->address(), HexId(parts_.own->identity().cluster_id),
             HexId(envelope.cluster_id())));
}

void JoinHandler::Refuse(const internal::v1::Envelope& envelope, std::string why) {
  internal::v1::Envelope answer = AnswerTo(envelope);
  answer.mutable_join_response()->set_refused(std::move(why));
  parts_.messenger->Reply(envelope, std::move(answer));
}

void JoinHandler::Propose(const internal::v1::Envelope& envelope) {
  const std::string& disk_id = envelope.join_request().node().disk_id();
  if (waiting_.size() >= kWaitingMax || !waiting_.emplace(disk_id, envelope).second) {
    return;
  }
  internal::v1::ClusterCommand command;
  *command.mutable_upsert_node()->mutable_node() = envelope.join_request().node();
  // The state knows a node by its disk, and gives the id itself.
  command.mutable_upsert_node()->mutable_node()->mutable_node()->clear_node_id();
  parts_.meta->Propose(std::move(command), clock_->Now() + kNodeProposalTimeout,
                       [this, disk_id](const absl::Status& status) {
                         if (!status.ok()) {  // else answered when the state is adopted
                           control_->Post([this, disk_id, status] { OnRefused(disk_id, status); });
                         }
                       });
}

void JoinHandler::OnRefused(const std::string& disk_id, const absl::Status& status) {
  const auto waiting = waiting_.extract(disk_id);
  if (waiting.empty() || !IsFinalRefusal(status)) {
    return;  // it asks again
  }
  Refuse(waiting.mapped(), std::string(status.message()));
}

void JoinHandler::OnView(const ClusterView& view) {
  for (auto waiting = waiting_.begin(); waiting != waiting_.end();) {
    const internal::v1::NodeRecord* known = FindNodeByDisk(view.state(), waiting->first);
    if (known == nullptr || known->boot() < waiting->second.join_request().node().boot()) {
      ++waiting;
      continue;
    }
    ReplyAccepted(waiting->second, NodeId(known->node().node_id()));
    waiting = waiting_.erase(waiting);
  }
}

void JoinHandler::ReplyAccepted(const internal::v1::Envelope& envelope, NodeId node_id) {
  internal::v1::Envelope answer = AnswerTo(envelope);
  answer.mutable_join_response()->set_node_id(node_id.value());
  parts_.messenger->Reply(envelope, std::move(answer));
}

}  // namespace quorate
