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

// Joins this node to a cluster and keeps its record there up to date. Requests may be lost, so it
// resends on every tick until the node is admitted and the cluster state matches its announcement.
// JoinHandler is the server side.
//
// Owned by Membership; control loop only.
class JoinClient {
 public:
  // These must outlive this object.
  struct Parts {
    const LocalMember* own;
    PeerMessenger* messenger;
    const MetaClient* meta;
  };

  JoinClient(const Runtime& runtime, const Parts& parts)
      : clock_(runtime.clock), control_(runtime.workers[0]), parts_(parts) {}

  // An unjoined node calls Ask and a member calls Announce, at most once per heartbeat interval.
  void Ask(const std::set<std::string>& addresses);
  void Announce(const ClusterView& view, const std::set<std::string>& addresses);
  // Returns true if the node was admitted. `free` means that it is unjoined and not bootstrapping.
  [[nodiscard]] bool OnResponse(const internal::v1::Envelope& envelope, bool free);

 private:
  static constexpr size_t kRefusalsLoggedMax = 256;

  [[nodiscard]] internal::v1::Envelope Request() const;
  void OnRefused(const std::string& why);

  Clock* const clock_;
  Executor* const control_;
  const Parts parts_;
  bool announcing_ = false;
  // Only one redirect is followed per tick. Otherwise two nodes that each believe the other to be
  // the leader would bounce the request forever.
  bool redirected_ = false;
  std::set<std::string> refusals_logged_;
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_STARTUP_JOIN_CLIENT_H_
