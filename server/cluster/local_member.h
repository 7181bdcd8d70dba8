#ifndef SERVER_CLUSTER_LOCAL_MEMBER_H_
#define SERVER_CLUSTER_LOCAL_MEMBER_H_

#include <cstdint>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "internal/v1/cluster_state.pb.h"
#include "raft/types.h"
#include "server/cluster/peers/peer_messenger.h"
#include "server/cluster/state/state_publisher.h"
#include "server/runtime/runtime.h"
#include "server/storage/node_records.h"

namespace quorate {

// This node's identity and cluster membership. It passes through three states:
//
//   unjoined  It has only a disk id.
//   saving    It is persisting its cluster id, and does not act as a member yet.
//   member    It has a cluster id and a node id, permanently.
//
// Owned by Membership; control loop only. Disk writes run on the log writer's loop.
class LocalMember {
 public:
  // When outgoing messages start to carry the cluster id. A node that bootstraps a cluster must
  // announce it at once, or a peer that probes in the meantime would bootstrap a second one.
  enum class Announce : uint8_t { kAtOnce, kOnceSaved };

  // These must outlive this object.
  struct Parts {
    NodeRecords* records;
    PeerMessenger* messenger;
    StatePublisher* publisher;
  };

  // `announced` supplies addresses, zone and weight; its node_id is ignored. The constructor passes
  // the identity to the messenger and the state publisher.
  LocalMember(const Runtime& runtime, const Parts& parts, kv::v1::Node announced,
              NodeIdentity identity);

  [[nodiscard]] const NodeIdentity& identity() const { return identity_; }
  [[nodiscard]] NodeId id() const { return identity_.node_id; }
  // Returns the advertised peer address.
  [[nodiscard]] const std::string& address() const { return announced_.peer_address(); }
  [[nodiscard]] bool IsUnjoined() const { return identity_.node_id.IsZero() && !saving_; }
  [[nodiscard]] bool IsMember() const { return !identity_.node_id.IsZero(); }
  [[nodiscard]] uint32_t feature_level() const { return announced_.feature_level(); }
  // Returns the record that the cluster state should hold for this node.
  [[nodiscard]] internal::v1::NodeRecord Announcement() const;

  // Makes an unjoined node a member, and calls `then` with OK once that is durable. If the write
  // fails, `then` gets the error and the node stays unjoined.
  void Join(const std::string& cluster_id, NodeId node_id, Announce announce,
            absl::AnyInvocable<void(const absl::Status&)> then);
  // Drops the callback of a pending Join.
  void Stop() { stopped_ = true; }

 private:
  // Passes the identity to the messenger and the state publisher.
  void PublishIdentity(const NodeIdentity& identity);

  Executor* const control_;
  Executor* const disk_;
  const Parts parts_;
  const kv::v1::Node announced_;
  NodeIdentity identity_;
  bool saving_ = false;
  bool stopped_ = false;
};

}  // namespace quorate

#endif  // SERVER_CLUSTER_LOCAL_MEMBER_H_
