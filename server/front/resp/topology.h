#ifndef SERVER_FRONT_RESP_TOPOLOGY_H_
#define SERVER_FRONT_RESP_TOPOLOGY_H_

#include <cstdint>
#include <string>
#include <vector>

#include "server/front/resp/port.h"

namespace quorate::resp {

// The nodes to which one keyspace's clients may be sent. Nodes that know the same leaders and live
// nodes give the same answers. It lives within one command, and its arguments outlive it.
class Topology {
 public:
  // `is_own` says that the client is connected to this keyspace, and does not just ask about it.
  Topology(const Port& port, const ClusterView& view, const kv::v1::Keyspace& keyspace,
           bool is_own = true);

  // Returns the live nodes whose port leads the client into this keyspace, sorted by id.
  [[nodiscard]] const std::vector<const kv::v1::Node*>& nodes() const { return nodes_; }
  // Returns the leader if it is among them, and else one that forwards. Null: there are no nodes.
  [[nodiscard]] const kv::v1::Node* MasterOf(uint32_t partition) const;
  // Returns whether this node hears neither a leader nor a majority of the replicas.
  [[nodiscard]] bool IsDown(uint32_t partition) const;

 private:
  const Port& port_;
  const kv::v1::Keyspace& keyspace_;
  std::vector<const kv::v1::Node*> nodes_;
};

// Returns the node that clients should ask for a partition, or null if none has a port like this.
[[nodiscard]] const kv::v1::Node* MasterOf(const Port& port, const ClusterView& view,
                                           const kv::v1::Keyspace& keyspace, uint32_t partition);
// Returns the master if it is another node and known to lead, or else null. Only that may be named
// in MOVED: two nodes that guess could send a client back and forth.
[[nodiscard]] const kv::v1::Node* RedirectOf(const Port& port, const ClusterView& view,
                                             const kv::v1::Keyspace& keyspace, uint32_t partition);
// Returns the node's address as MOVED has it.
[[nodiscard]] std::string EndpointOf(const kv::v1::Node& node);
// Returns the 40 hexadecimal digits by which Redis clients know a node.
[[nodiscard]] std::string RedisIdOf(const ClusterView& view, uint64_t node_id);

}  // namespace quorate::resp

#endif  // SERVER_FRONT_RESP_TOPOLOGY_H_
