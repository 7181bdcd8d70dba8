#include "server/cluster/startup/join_client.h"

#include <utility>
#include <vector>

#include "server/cluster/startup/join_handler.h"
#include "server/cluster/state/cluster_state.h"
#include "server/runtime/log.h"

namespace quorate {

using internal::v1::Envelope;

Envelope JoinClient::Request() const {
  Envelope envelope;
  // The nonce: an answer to an earlier start of this node is recognised.
  envelope.mutable_join_request()->set_rpc_id(parts_.own->identity().nonce);
  *envelope.mutable_join_request()->mutable_node() = parts_.own->Announcement();
  return envelope;
}

void JoinClient::Ask(const std::set<std::string>& addresses) {
  redirected_ = false;
  for (const std::string& address : addresses) {
    for (const std::string& each :
         parts_.messenger->AddressesOf(address).value_or(std::vector{address})) {
      parts_.messenger->SendTo(each, Request());
    }
  }
}

void JoinClient::Announce(const ClusterView& view, const std::set<std::string>& addresses) {
  redirected_ = false;
  const internal::v1::NodeRecord* known = view.node(parts_.own->id());
  const internal::v1::NodeRecord own = parts_.own->Announcement();
  const bool leads = parts_.meta->IsLedHere();
  // A leader proposes its record even if it is unchanged, until one proposal succeeds. This detects
  // a rolled-back meta group now rather than when a real change is needed.
  if (known != nullptr && SameAnnouncement(*known, own) && (!leads || parts_.meta->IsProven())) {
    return;
  }
  if (!leads) {
    Ask(addresses);
    return;
  }
  if (announcing_) {
    return;
  }
  announcing_ = true;
  internal::v1::ClusterCommand command;
  *command.mutable_upsert_node()->mutable_node() = own;
  parts_.meta->Propose(
      std::move(command), clock_->Now() + kNodeProposalTimeout, [this](const absl::Status& status) {
        if (IsFinalRefusal(status)) {
          LogError("membership/announcement_refused", {{"why", std::string(status.message())}});
        }
        control_->Post([this] { announcing_ = false; });
      });
}

bool JoinClient::OnResponse(const Envelope& envelope, bool free) {
  const internal::v1::JoinResponse& response = envelope.join_response();
  if (response.rpc_id() != parts_.own->identity().nonce) {
    return false;
  }
  if (!response.refused().empty()) {
    OnRefused(response.refused());
    return false;
  }
  if (response.node_id() != 0) {
    return free && envelope.cluster_id().size() == kIdBytes;
  }
  const bool asks = free || parts_.own->IsMember();
  if (asks && !redirected_ && !response.leader_peer_address().empty()) {
    redirected_ = true;
    parts_.messenger->SendTo(response.leader_peer_address(), Request());
  }
  return false;
}

void JoinClient::OnRefused(const std::string& why) {
  if (refusals_logged_.size() < kRefusalsLoggedMax && refusals_logged_.insert(why).second) {
    LogError("membership/join_refused", {{"why", why}});
  }
}

}  // namespace quorate
