// Which node this is, and which cluster it belongs to.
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

// A node is
//
//   unjoined  has a disk id only.
//   saving    is writing down which cluster it belongs to from now on: until that is durable
//             it does nothing as its member.
//   member    for ever: has a cluster id and a node id.
//
// Owned by Membership; control loop only. The disk is written on the log writer's loop.
class LocalMember {
 public:
  // When others hear of the cluster: whoever founds one must say so at once, or another that asks
  // meanwhile founds a second one.
  enum class Told : uint8_t { kAtOnce, kOnceSaved };

  // All outlive it.
  struct Parts {
    NodeRecords* records;
    PeerMessenger* messenger;
    StatePublisher* keeper;
  };

  // `announced`: addresses, zone, weight; node_id is not looked at. From now on the messenger sends
  // as this node, and the keeper makes this node's views.
  LocalMember(const Runtime& runtime, const Parts& parts, kv::v1::Node announced,
              NodeIdentity identity);

  [[nodiscard]] const NodeIdentity& identity() const { return identity_; }
  [[nodiscard]] NodeId id() const { return identity_.node_id; }
  // Where others reach it.
  [[nodiscard]] const std::string& address() const { return announced_.peer_address(); }
  [[nodiscard]] bool IsUnjoined() const { return identity_.node_id.IsZero() && !saving_; }
  [[nodiscard]] bool IsMember() const { return !identity_.node_id.IsZero(); }
  // What the cluster state is to say of this node.
  [[nodiscard]] internal::v1::NodeRecord Announcement() const;

  // An unjoined node belongs to a cluster from now on. `then`, with OK, once it is a member; an
  // error: it could not be written down, and the node is unjoined as before.
  void Join(const std::string& cluster_id, NodeId node_id, Told told,
            absl::AnyInvocable<void(const absl::Status&)> then);
  // Whoever waits for Join hears nothing any more.
  void Stop() { stopped_ = true; }

 private:
  // To those parts that go by who this node is.
  void Introduce(const NodeIdentity& identity);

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
