// SENTINEL. Each node is a sentinel, and each keyspace with routing = redis a master without
// replicas.
#include "server/front/resp/sentinel_commands.h"

#include <fmt/format.h>

#include <array>
#include <chrono>
#include <initializer_list>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "common/address.h"
#include "common/status_macros.h"
#include "server/front/resp/session_call.h"
#include "server/front/resp/topology.h"

namespace quorate::resp {
namespace {

constexpr Duration kMasterWatchInterval = std::chrono::milliseconds(500);

struct SentinelMaster {
  std::string_view name;
  const kv::v1::Node* node;
  bool is_down;
  std::vector<const kv::v1::Node*> other_sentinels;
};

// NOT_FOUND does not tell whether the keyspace exists.
absl::StatusOr<SentinelMaster> FindMaster(const Port& port, const ClusterView* view,
                                          const ClientState& client, std::string_view name) {
  const kv::v1::Keyspace& keyspace = ReadableKeyspace(port, view, client, name);
  if (keyspace.policy().routing() != kv::v1::ROUTING_REDIS) {
    return absl::NotFoundError("ERR No such master with that name");
  }
  const Topology topology(port, *view, keyspace, name == client.keyspace);
  if (topology.nodes().empty()) {
    return redis::CommandError(fmt::format(
        "ERR no live node announces a port for {0}: give {0} as the user name, both to the "
        "sentinels and to the master",
        name));
  }
  SentinelMaster master{name, topology.MasterOf(0), topology.IsDown(0), topology.nodes()};
  std::erase_if(master.other_sentinels, [view](const kv::v1::Node* node) {
    return NodeId(node->node_id()) == view->self();
  });
  return master;
}

absl::StatusOr<SentinelMaster> NamedMaster(const SessionCall& call) {
  return FindMaster(call.port, call.view, call.client, call.arguments[2]);
}

std::vector<SentinelMaster> AllMasters(const Port& port, const ClusterView* view,
                                       const ClientState& client) {
  // No port leads the client into any other keyspace.
  std::set<std::string_view> names = {client.keyspace};
  for (int i = 0; view != nullptr && i < view->state().nodes_size(); ++i) {
    names.insert(view->state().nodes(i).node().resp_keyspace());
  }
  std::vector<SentinelMaster> masters;
  for (const std::string_view name : names) {
    if (auto master = FindMaster(port, view, client, name); master.ok()) {
      masters.push_back(*std::move(master));
    }
  }
  return masters;
}

void DescribeInstance(const SessionCall& call, std::string_view name, const kv::v1::Node& node,
                      std::initializer_list<std::pair<std::string_view, std::string_view>> more) {
  const HostAndPort address = HostAndPortOf(node.resp_address());
  call.reply().Map(4 + more.size());
  call.Field("name").Bulk(name);
  call.Field("ip").Bulk(address.host);
  call.Field("port").Bulk(address.port);
  call.Field("runid").Bulk(RedisIdOf(*call.view, node.node_id()));
  for (const auto& [field, value] : more) {
    call.Field(field).Bulk(value);
  }
}

void DescribeMaster(const SessionCall& call, const SentinelMaster& master) {
  const size_t others = master.other_sentinels.size();
  DescribeInstance(call, master.name, *master.node,
                   {{"flags", master.is_down ? "s_down,master" : "master"},
                    {"role-reported", "master"},
                    {"num-slaves", "0"},
                    {"num-other-sentinels", std::to_string(others)},
                    {"quorum", std::to_string((others + 1) / 2 + 1)}});
}

absl::Status SentinelMasters(const SessionCall& call) {
  const std::vector<SentinelMaster> masters = AllMasters(call.port, call.view, call.client);
  call.reply().Array(masters.size());
  for (const SentinelMaster& master : masters) {
    DescribeMaster(call, master);
  }
  return absl::OkStatus();
}

absl::Status SentinelOneMaster(const SessionCall& call) {
  ASSIGN_OR_RETURN(const SentinelMaster master, NamedMaster(call));
  DescribeMaster(call, master);
  return absl::OkStatus();
}

// A node that is cut off must not name itself. After a null, clients ask the next sentinel.
absl::Status SentinelMasterAddress(const SessionCall& call) {
  const auto master = NamedMaster(call);
  if (master.ok() ? master->is_down : absl::IsNotFound(master.status())) {
    call.reply().NullArray();
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(master.status());
  const HostAndPort address = HostAndPortOf(master->node->resp_address());
  call.reply().Array(2);
  call.reply().Bulk(address.host);
  call.reply().Bulk(address.port);
  return absl::OkStatus();
}

absl::Status SentinelSentinels(const SessionCall& call) {
  ASSIGN_OR_RETURN(const SentinelMaster master, NamedMaster(call));
  call.reply().Array(master.other_sentinels.size());
  for (const kv::v1::Node* node : master.other_sentinels) {
    DescribeInstance(call, RedisIdOf(*call.view, node->node_id()), *node, {{"flags", "sentinel"}});
  }
  return absl::OkStatus();
}

absl::Status SentinelCheckQuorum(const SessionCall& call) {
  ASSIGN_OR_RETURN(const SentinelMaster master, NamedMaster(call));
  return master.is_down
             ? redis::CommandError("NOQUORUM this node reaches no majority of the replicas")
             : absl::OkStatus();
}

absl::Status CheckIsMaster(const SessionCall& call) { return NamedMaster(call).status(); }

}  // namespace

void WatchMasters(const Port* port, const ClientState* client, Executor* loop, PeriodicTask* task,
                  std::function<void(const std::string&)> tell) {
  using Addresses = std::map<std::string, std::string>;  // by the master's name
  auto compare = [port, client, tell = std::move(tell), told = Addresses()]() mutable {
    const auto view = port->options().view();
    Addresses before = std::exchange(told, {});
    for (const SentinelMaster& master : AllMasters(*port, view.get(), *client)) {
      const std::string name(master.name);
      const HostAndPort address = HostAndPortOf(master.node->resp_address());
      const std::string now = fmt::format("{} {}", address.host, address.port);
      const std::string& old = before.try_emplace(name, now).first->second;
      told[name] = master.is_down ? old : now;
      if (told[name] != old) {
        tell(fmt::format("{} {} {}", name, old, now));
      }
    }
  };
  if (port->options().node.leader_of) {
    task->Start(loop, &port->clock(), kMasterWatchInterval, std::move(compare));
  }
}

std::span<const SessionCommand> SentinelCommands() {
  static constexpr auto kRows = std::to_array<SessionCommand>({
      {"sentinel", "ckquorum", 3, SentinelCheckQuorum, kOkReply},
      {"sentinel", "get-master-addr-by-name", 3, SentinelMasterAddress},
      {"sentinel", "master", 3, SentinelOneMaster},
      {"sentinel", "masters", 2, SentinelMasters},
      {"sentinel", "replicas", 3, CheckIsMaster, kEmptyReply},
      {"sentinel", "sentinels", 3, SentinelSentinels},
      {"sentinel", "slaves", 3, CheckIsMaster, kEmptyReply},
  });
  return kRows;
}

}  // namespace quorate::resp
