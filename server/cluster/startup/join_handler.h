// Lets nodes into the cluster, and into the cluster state what they say of themselves.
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
// Whether the state machine will never take that node as it is.
[[nodiscard]] bool IsFinalRefusal(const absl::Status& status);

// Every member answers: where the meta group is led by taking the node in, elsewhere by naming who
// leads it. A node is told its id only once this one has adopted the state that has it, so it finds
// a cluster that knows it.
//
// Owned by Membership; control loop only.
class JoinHandler {
 public:
  // All outlive it.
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
  // Answers those whom the state has by now.
  void OnView(const ClusterView& view);
  // Nobody who waits is answered any more.
  void Stop() { waiting_.clear(); }

 private:
  static constexpr size_t kWaitingMax = 256;

  void RefuseStranger(const internal::v1::Envelope& envelope);
  void Propose(const internal::v1::Envelope& envelope);
  void OnRefused(const std::string& disk_id, const absl::Status& status);
  void LetIn(const internal::v1::Envelope& envelope, NodeId node_id);

  Clock* const clock_;
  Executor* const control_;
  const Parts parts_;
  // Requests whose change is proposed or applied but not adopted here yet, by disk id.
  std::map<std::string, internal::v1::Envelope> waiting_;
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_STARTUP_JOIN_HANDLER_H_
