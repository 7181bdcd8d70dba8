#ifndef SERVER_CLUSTER_STARTUP_JOIN_HANDLER_H_
#define SERVER_CLUSTER_STARTUP_JOIN_HANDLER_H_

#include <map>
#include <string>

#include "absl/status/status.h"
#include "internal/v1/peer.pb.h"
#include "raft/types.h"
#include "server/cluster/local_member.h"
#include "server/cluster/meta_client.h"
#include "server/cluster/peers/address_book.h"
#include "server/cluster/peers/peer_messenger.h"
#include "server/cluster/state/cluster_view.h"
#include "server/runtime/runtime.h"

namespace quorate {

// How long a change of a node's record may take before it is proposed again.
inline constexpr Duration kNodeProposalTimeout = std::chrono::seconds(2);
// Returns whether retrying the same node record can never succeed.
[[nodiscard]] bool IsFinalRefusal(const absl::Status& status);

// Handles requests to join the cluster or to update a node's record. The meta leader proposes the
// change, and other members redirect to it. A node gets its id only after this node has adopted a
// state that contains it, so the cluster already knows the newcomer.
//
// Owned by Membership; control loop only.
class JoinHandler {
 public:
  // These must outlive this object.
  struct Parts {
    const LocalMember* own;
    PeerMessenger* messenger;
    const AddressBook* addresses;
    const MetaClient* meta;
  };

  JoinHandler(const Runtime& runtime, const Parts& parts)
      : clock_(runtime.clock), control_(runtime.workers[0]), parts_(parts) {}

  // `view` may be null.
  void OnRequest(const internal::v1::Envelope& envelope, const ClusterView* view);
  // Replies to the waiting nodes that are now in the state.
  void OnView(const ClusterView& view);
  // Drops waiting requests without a reply.
  void Stop() { waiting_.clear(); }

 private:
  static constexpr size_t kWaitingMax = 256;

  void RejectForeignNode(const internal::v1::Envelope& envelope);
  void Refuse(const internal::v1::Envelope& envelope, std::string why);
  void Propose(const internal::v1::Envelope& envelope);
  void OnRefused(const std::string& disk_id, const absl::Status& status);
  void ReplyAccepted(const internal::v1::Envelope& envelope, NodeId node_id);

  Clock* const clock_;
  Executor* const control_;
  const Parts parts_;
  // Requests whose change is proposed or applied but not adopted here yet, by disk id.
  std::map<std::string, internal::v1::Envelope> waiting_;
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_STARTUP_JOIN_HANDLER_H_
