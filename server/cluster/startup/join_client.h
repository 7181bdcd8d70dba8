// How this node gets into a cluster, and tells it where it lives.
#ifndef SERVER_CLUSTER_STARTUP_JOIN_CLIENT_H_
#define SERVER_CLUSTER_STARTUP_JOIN_CLIENT_H_

#include <set>
#include <string>

#include "internal/v1/peer.pb.h"
#include "server/cluster/local_member.h"
#include "server/cluster/meta_client.h"
#include "server/cluster/peers/peer_messenger.h"
#include "server/cluster/state/cluster_view.h"
#include "server/runtime/runtime.h"

namespace quorate {

// Nothing that it sends must arrive: it asks again at each turn, until it is let in, and as a
// member until the cluster state says of the node what the node says of itself. The other side of
// it is the JoinHandler.
//
// Owned by Membership; control loop only.
class JoinClient {
 public:
  // All outlive it.
  struct Parts {
    const LocalMember* own;
    PeerMessenger* messenger;
    const MetaClient* meta;
  };

  JoinClient(const Runtime& runtime, const Parts& parts)
      : clock_(runtime.clock), control_(runtime.workers[0]), parts_(parts) {}

  // Turns of an unjoined node and of a member: at most one of them between two heartbeats.
  void Ask(const std::set<std::string>& addresses);
  void Announce(const ClusterView& view, const std::set<std::string>& addresses);
  // `free`: the node belongs to no cluster and is founding none. True: it is let into the sender's.
  [[nodiscard]] bool OnResponse(const internal::v1::Envelope& envelope, bool free);

 private:
  static constexpr size_t kRefusalsLoggedMax = 256;

  [[nodiscard]] internal::v1::Envelope Request() const;
  void OnRefused(const std::string& why);

  Clock* const clock_;
  Executor* const control_;
  const Parts parts_;
  bool announcing_ = false;
  // A redirect was followed since the last turn: two nodes that each take the other for the leader
  // must not send this one back and forth without end.
  bool redirected_ = false;
  std::set<std::string> refusals_logged_;
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_STARTUP_JOIN_CLIENT_H_
