#include "server/cluster/meta_client.h"

#include <algorithm>
#include <map>
#include <utility>

#include "fmt/format.h"
#include "proto/error_detail.h"
#include "server/cluster/state/lineage.h"
#include "server/cluster/state/state_lookup.h"
#include "server/cluster/state/state_recovery.h"
#include "server/cluster/state/upgrade_rule.h"
#include "server/runtime/log.h"

namespace quorate {
namespace {

using Relation = PeerStates::Relation;

bool IsOnlyVoter(const ClusterView& view) {
  const internal::v1::ClusterState& state = view.state();
  return state.meta_replicas_size() == 1 && state.meta_coming().empty() &&
         NodeId(state.meta_replicas(0).node_id()) == view.self();
}

// Returns whether this peer's state forbids changes here. A sole voter has made every change, so a
// state that it does not know means that its disk was rolled back. With several voters all would
// have had to roll back, so one stray node does not stop them.
bool Contradicts(NodeId node, const PeerStates::Peer& peer, const ClusterView& view) {
  if (peer.line > view.state().line()) {
    return true;
  }
  const internal::v1::NodeRecord* const record = view.node(node);
  return peer.relation != Relation::kOurs && peer.line == view.state().line() &&
         IsOnlyVoter(view) && (record == nullptr || !record->node().removed());
}

}  // namespace

NodeId MetaClient::leader() const {
  if (const NodeId own = host_->LeaderOf(kMetaGroup); !own.IsZero()) {
    return own;
  }
  if (const NodeId heard = heard_.load(std::memory_order_relaxed); !heard.IsZero()) {
    return heard;
  }
  // Nothing heard yet: where there is one voter, it is that one.
  const auto view = view_->Get();
  return view != nullptr && view->state().meta_replicas_size() == 1
             ? NodeId(view->state().meta_replicas(0).node_id())
             : NodeId();
}

bool MetaClient::IsLedHere() const {
  const NodeId own = host_->LeaderOf(kMetaGroup);
  return !own.IsZero() && own == messenger_->node_id();
}

void MetaClient::SendToLeader(internal::v1::Envelope envelope) const {
  if (const NodeId to = leader(); !to.IsZero() && to != messenger_->node_id()) {
    messenger_->Send(to, std::move(envelope));
  }
}

void MetaClient::OnHeartbeat(const internal::v1::Envelope& envelope, absl::Status refusal) {
  peers_.OnHeartbeat(envelope, std::move(refusal));
  if (envelope.heartbeat().meta_leader() != 0 && IsFirstHand(envelope) &&
      !HasDiverged(NodeId(envelope.from_node()))) {
    heard_.store(NodeId(envelope.heartbeat().meta_leader()), std::memory_order_relaxed);
  }
}

// Only voters and the leader know first-hand. Other nodes repeat what they heard, and two of them
// could keep confirming a former leader to each other.
bool MetaClient::IsFirstHand(const internal::v1::Envelope& heartbeat) const {
  const auto view = view_->Get();
  if (view == nullptr || heartbeat.heartbeat().meta_leader() == heartbeat.from_node()) {
    return true;
  }
  const auto is_sender = [&heartbeat](const kv::v1::ReplicaRef& voter) {
    return voter.node_id() == heartbeat.from_node();
  };
  const internal::v1::ClusterState& state = view->state();
  return std::any_of(state.meta_replicas().begin(), state.meta_replicas().end(), is_sender) ||
         std::any_of(state.meta_coming().begin(), state.meta_coming().end(), is_sender);
}

bool MetaClient::HasDiverged(NodeId node) const {
  const auto view = view_->Get();
  const auto peer = view == nullptr ? std::nullopt : peers_.Of(node, *view);
  return peer && peer->relation == Relation::kOther;
}

uint64_t MetaClient::origin() const { return std::max<uint64_t>(messenger_->self().nonce, 1); }

std::string MetaClient::WhyBlocked(const ClusterView& view) const {
  if (IsLineToBegin(view.state())) {
    return "the cluster state is being recovered";
  }
  if (IsOnlyVoter(view) && !peers_.HeardAllOrTimedOut()) {
    return "the meta group's only voter has just started, and listens for the other nodes first";
  }
  for (const auto& [node, peer] : peers_.All(view)) {
    if (Contradicts(node, peer, view)) {
      return fmt::format(
          "node {} holds a cluster state that this meta group has not made (`kvctl status`)",
          node.value());
    }
  }
  return "";
}

absl::Status MetaClient::CheckUpgradeAllows(const ClusterView& view,
                                            const internal::v1::ClusterCommand& command) const {
  return HelpsUpgrade(command) ? absl::OkStatus() : view_->CheckUpgraded(view);
}

void MetaClient::Propose(internal::v1::ClusterCommand command, MonotonicTime deadline,
                         absl::AnyInvocable<void(absl::Status)> done) const {
  if (const auto view = view_->Get(); view != nullptr) {
    if (const std::string why = WhyBlocked(*view); !why.empty()) {
      done(MakeError(kv::v1::REASON_NO_LEADER, kv::v1::OUTCOME_NOT_DONE, why));
      return;
    }
    if (absl::Status allowed = CheckUpgradeAllows(*view, command); !allowed.ok()) {
      done(std::move(allowed));
      return;
    }
    command.set_origin(origin());
    *command.mutable_seen() = MarkOf(view->state());
  }
  host_->ProposeCluster(std::move(command), deadline,
                        [this, done = std::move(done)](absl::Status status) mutable {
                          if (status.ok()) {
                            proof_ = Proof::kSound;
                          } else if (absl::IsDataLoss(status) &&
                                     proof_.exchange(Proof::kWentBack) != Proof::kWentBack) {
                            LogError("meta_link/went_back", {{"why", status.ToString()}});
                          }
                          done(std::move(status));
                        });
}

bool MetaClient::HearsMajority(const ClusterView& view) const {
  const auto is_heard = [this, &view](const kv::v1::ReplicaRef& voter) {
    const NodeId node(voter.node_id());
    return node == view.self() || peers_.Of(node, view).has_value();
  };
  const auto most_of = [&is_heard](const auto& voters) {
    return 2 * std::count_if(voters.begin(), voters.end(), is_heard) > voters.size();
  };
  return most_of(view.state().meta_replicas()) || most_of(view.state().meta_coming());
}

bool MetaClient::CanChange() const {
  const auto view = view_->Get();
  // A quiet leader does not notice by itself that its followers are gone.
  return view != nullptr && IsLedHere() && proof_ != Proof::kWentBack && HearsMajority(*view) &&
         WhyBlocked(*view).empty();
}

std::optional<NodeReadiness::Cause> MetaClient::Divergence() const {
  const auto view = view_->Get();
  if (view == nullptr) {
    return std::nullopt;
  }
  const std::map<NodeId, PeerStates::Peer> peers = peers_.All(*view);
  const bool ours_is_led =
      IsLedHere() || std::any_of(peers.begin(), peers.end(), [](const auto& each) {
        return each.second.relation != Relation::kOther && each.second.led;
      });
  for (const auto& [node, peer] : peers) {
    const bool other = peer.relation == Relation::kOther;
    if (peer.line > view->state().line() && other) {
      return NodeReadiness::Cause{
          .what = std::string(peer.refusal.message()),
          .fix =
              "nothing was deleted here. `kvctl cluster recover --node ID` continues from this "
              "node's state instead; wipe its directory only once its partitions are fully "
              "replicated without it"};
    }
    if (peer.line == view->state().line() &&
        (Contradicts(node, peer, *view) || (other && peer.led && !ours_is_led))) {
      return NodeReadiness::Cause{
          .what = fmt::format("node {} holds a cluster state of another history: this node's data "
                              "directory, or that one's, went back in time",
                              node.value()),
          .fix =
              "`kvctl cluster recover --node ID` continues from the state of the node that you "
              "trust"};
    }
  }
  if (proof_ == Proof::kWentBack && IsLedHere()) {
    return NodeReadiness::Cause{
        .what =
            "the meta group has lost changes of the cluster state that its nodes hold: its "
            "data went back in time",
        .fix = "`kvctl cluster recover` continues from what they hold"};
  }
  return std::nullopt;
}

}  // namespace quorate
