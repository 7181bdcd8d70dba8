// CLUSTER and ASKING. Each live node with a suitable port is a master, and none has replicas.
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <map>
#include <utility>
#include <vector>

#include "common/address.h"
#include "common/redis_slot.h"
#include "common/routing_key.h"
#include "internal/v1/caller.pb.h"
#include "proto/keyspace_settings.h"
#include "server/front/resp/session_call.h"
#include "server/front/resp/topology.h"

namespace quorate::resp {
namespace {

struct ClusterShard {
  const kv::v1::Node* node = nullptr;
  std::vector<std::pair<uint32_t, uint32_t>> ranges{};  // of slots, both ends included
};

// Returns the shards by node id.
std::map<uint64_t, ClusterShard> ShardsOf(const SessionCall& call) {
  const Topology topology(call.port, *call.view, call.keyspace);
  std::map<uint64_t, ClusterShard> shards;
  for (const kv::v1::Node* node : topology.nodes()) {
    shards[node->node_id()].node = node;
  }
  const uint32_t partitions = shards.empty() ? 0 : call.keyspace.policy().partitions();
  for (uint32_t partition = 0; partition < partitions; ++partition) {
    auto& ranges = shards[topology.MasterOf(partition)->node_id()].ranges;
    if (const uint32_t first = FirstSlotOf(partition, partitions);
        ranges.empty() || ranges.back().second + 1 != first) {
      ranges.emplace_back(first, first);
    }
    ranges.back().second = FirstSlotOf(partition + 1, partitions) - 1;
  }
  // Clients look for the node that they have asked.
  if (const auto* own = call.view->node(call.view->self());
      own != nullptr && !own->node().resp_address().empty()) {
    shards[own->node().node_id()].node = &own->node();
  }
  return shards;
}

void ClusterSlots(const SessionCall& call) {
  std::map<std::pair<uint32_t, uint32_t>, const kv::v1::Node*> masters;
  for (const auto& [id, shard] : ShardsOf(call)) {
    for (const auto& range : shard.ranges) {
      masters[range] = shard.node;
    }
  }
  redis::ReplyWriter reply = call.reply();
  reply.Array(masters.size());
  for (const auto& [range, node] : masters) {
    const HostAndPort address = HostAndPortOf(node->resp_address());
    reply.Array(3);
    reply.Integer(range.first);
    reply.Integer(range.second);
    reply.Array(4);
    reply.Bulk(address.host);
    reply.Integer(redis::ParseInteger(address.port).value_or(0));
    reply.Bulk(RedisIdOf(*call.view, node->node_id()));
    reply.Map(0);
  }
}

void ClusterShards(const SessionCall& call) {
  const auto shards = ShardsOf(call);
  call.reply().Array(shards.size());
  for (const auto& [id, shard] : shards) {
    const HostAndPort address = HostAndPortOf(shard.node->resp_address());
    const int64_t port = redis::ParseInteger(address.port).value_or(0);
    const bool has_tls = !call.client.caller->plaintext();
    call.reply().Map(2);
    call.Field("slots").Array(2 * shard.ranges.size());
    for (const auto& [first, last] : shard.ranges) {
      call.reply().Integer(first);
      call.reply().Integer(last);
    }
    call.Field("nodes").Array(1);
    call.reply().Map(has_tls ? 8 : 7);
    call.Field("id").Bulk(RedisIdOf(*call.view, id));
    call.Field("port").Integer(port);
    if (has_tls) {
      call.Field("tls-port").Integer(port);
    }
    call.Field("ip").Bulk(address.host);
    call.Field("endpoint").Bulk(address.host);
    call.Field("role").Bulk("master");
    call.Field("replication-offset").Integer(0);
    call.Field("health").Bulk("online");
  }
}

void ClusterNodes(const SessionCall& call) {
  std::string text;
  for (const auto& [id, shard] : ShardsOf(call)) {
    text +=
        fmt::format("{} {}@0 {}master - 0 0 {} connected", RedisIdOf(*call.view, id),
                    EndpointOf(*shard.node), NodeId(id) == call.view->self() ? "myself," : "", id);
    for (const auto& [first, last] : shard.ranges) {
      text += fmt::format(" {}-{}", first, last);
    }
    text += '\n';
  }
  call.reply().Verbatim(text);
}

// Clients avoid a node whose state is "fail", so that needs all partitions to be down.
void ClusterInfo(const SessionCall& call) {
  const Topology topology(call.port, *call.view, call.keyspace);
  const uint32_t partitions = topology.nodes().empty() ? 0 : call.keyspace.policy().partitions();
  uint32_t up = 0;
  uint32_t down = 0;
  for (uint32_t partition = 0; partition < partitions; ++partition) {
    (topology.IsDown(partition) ? down : up) += kRedisSlots / partitions;
  }
  const auto shards = ShardsOf(call);
  call.reply().Verbatim(fmt::format(
      "cluster_state:{}\r\ncluster_slots_assigned:{}\r\ncluster_slots_ok:{}\r\n"
      "cluster_slots_pfail:0\r\ncluster_slots_fail:{}\r\ncluster_known_nodes:{}\r\n"
      "cluster_size:{}\r\ncluster_current_epoch:{}\r\ncluster_my_epoch:{}\r\n",
      up == 0 ? "fail" : "ok", up + down, up, down, shards.size(),
      std::ranges::count_if(shards, [](const auto& each) { return !each.second.ranges.empty(); }),
      call.view->epoch(), call.view->self().value()));
}

void ClusterMyId(const SessionCall& call) {
  call.reply().Bulk(RedisIdOf(*call.view, call.view->self().value()));
}

void ClusterKeySlot(const SessionCall& call) {
  call.reply().Integer(RedisSlotOf(call.arguments[2]));
}

absl::Status CheckIsCluster(const SessionCall& call) {
  if (IsRedisCluster(call.keyspace.policy())) {
    return absl::OkStatus();
  }
  // Some clients know a standalone server by the first text.
  return redis::CommandError(
      call.keyspace.has_policy()
          ? "ERR This instance has cluster support disabled"
          : fmt::format(
                "ERR you may read no keyspace named {0}: ask for a grant, or create it with "
                "`kvctl keyspace create {0} --routing redis-cluster`",
                call.client.keyspace));
}

template <void (*kWrite)(const SessionCall&)>
absl::Status InCluster(const SessionCall& call) {
  absl::Status status = CheckIsCluster(call);
  if (status.ok()) {
    kWrite(call);
  }
  return status;
}

}  // namespace

std::span<const SessionCommand> ClusterCommands() {
  static constexpr auto kRows = std::to_array<SessionCommand>({
      {"asking", "", 1, CheckIsCluster, kOkReply},
      {"cluster", "info", 2, InCluster<ClusterInfo>},
      {"cluster", "keyslot", 3, InCluster<ClusterKeySlot>},
      {"cluster", "links", 2, CheckIsCluster, kEmptyReply},
      {"cluster", "myid", 2, InCluster<ClusterMyId>},
      {"cluster", "nodes", 2, InCluster<ClusterNodes>},
      {"cluster", "replicas", 3, CheckIsCluster, kEmptyReply},
      {"cluster", "shards", 2, InCluster<ClusterShards>},
      {"cluster", "slaves", 3, CheckIsCluster, kEmptyReply},
      {"cluster", "slots", 2, InCluster<ClusterSlots>},
  });
  return kRows;
}

}  // namespace quorate::resp
