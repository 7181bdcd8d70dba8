#include "server/cluster/startup/rollback_probe.h"

#include <utility>

namespace quorate {
namespace {

// The directory was empty before the first boot, so there is nothing to roll back.
constexpr uint64_t kFirstBoot = 1;

}  // namespace

void RollbackProbe::Ask(const ClusterView& view) const {
  for (const internal::v1::NodeRecord& record : view.state().nodes()) {
    AskNode(NodeId(record.node().node_id()));
  }
}

void RollbackProbe::AskNode(NodeId node_id) const {
  if (parts_.own->identity().boot != kFirstBoot && node_id != parts_.own->id() &&
      !answered_.contains(node_id)) {
    internal::v1::Envelope envelope;
    envelope.mutable_start_request();
    parts_.messenger->Send(node_id, std::move(envelope));
  }
}

void RollbackProbe::OnRequest(const internal::v1::Envelope& envelope,
                              const ClusterView* view) const {
  if (view == nullptr) {
    return;  // asked again
  }
  const NodeId sender(envelope.from_node());
  internal::v1::Envelope answer;
  answer.mutable_start_response()->set_boot(envelope.boot());
  answer.mutable_start_response()->set_batch(
      parts_.addresses->EarlierBatch(sender, envelope.boot(), envelope.nonce()));
  answer.mutable_start_response()->set_next_incarnation(view->state().next_incarnation());
  parts_.messenger->Reply(envelope, std::move(answer));
  // It may not have been there when this node asked.
  AskNode(sender);
}

void RollbackProbe::OnAnswer(const internal::v1::Envelope& envelope) {
  const NodeId sender(envelope.from_node());
  const internal::v1::StartResponse& answer = envelope.start_response();
  if (answer.boot() == parts_.own->identity().boot && answered_.insert(sender).second) {
    parts_.host->OnRemembered({.node = sender,
                               .batch = answer.batch(),
                               .first_unused = ReplicaId(answer.next_incarnation())});
  }
}

}  // namespace quorate
