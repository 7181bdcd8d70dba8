#include "tools/kvctl/demo/lab.h"

#include <algorithm>
#include <chrono>
#include <csignal>
#include <utility>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "quorate/explain.h"
#include "tools/kvctl/admin/meta_call.h"
#include "tools/kvctl/console/console_calls.h"
#include "tools/kvctl/console/redis_browser.h"

namespace quorate::kvctl {
namespace {

constexpr size_t kLabZones = 3;
constexpr std::chrono::seconds kLabCreateTime(60);

std::string LabZoneOf(size_t number, bool has_regions) {
  if (has_regions) {
    return fmt::format("{}/{:c}", PeerLinks::kRegions.at(number % kLabZones),
                       'a' + static_cast<int>(number / kLabZones));
  }
  return fmt::format("zone-{:c}", 'a' + static_cast<int>(number % kLabZones));
}

// Returns a keyspace of each class: PC/EC, PC/EL, PA/EC and PA/EL. Regions do without the third.
std::vector<std::pair<std::string, client::Policy>> LabKeyspaces(bool has_regions) {
  if (has_regions) {
    return {{"users", {.partitions = 4, .regions = {{"eu", 2}, {"us", 2}, {"ap", 1}}}},
            {"orders",
             {.partitions = 4,
              .read = client::ReadMode::kAny,
              .regions = {{"eu", 3}},
              .read_replicas = {{"us", 1}, {"ap", 1}}}},
            {"carts",
             {.replication = client::Replication::kQuorum,
              .partitions = 4,
              .read_quorum = client::QuorumSize::kLocal,
              .write_quorum = client::QuorumSize::kLocal,
              .regions = {{"eu", 3}, {"us", 3}, {"ap", 3}}}}};
  }
  const client::Policy raft{.replicas = 3, .partitions = 8};
  const client::Policy sloppy = client::Altered(
      raft,
      {.replication = client::Replication::kQuorum, .on_partition = client::OnPartition::kSloppy});
  return {{"orders", raft},
          {"catalog", client::Altered(raft, {.read = client::ReadMode::kAny})},
          {"carts", sloppy},
          {"clicks", client::Altered(sloppy, {.read_quorum = client::QuorumSize::kOne,
                                              .write_quorum = client::QuorumSize::kOne})}};
}

// Gives the key browser one key of each type.
void StoreRedisSamples(Context& context) {
  const absl::Status stored = RunInRedisKeyspace(
      context, "redis",
      {{"DEL", "jobs", "orders"},  // in case this runs twice
       {"SET", "session:anna", R"({"user":"anna","theme":"dark"})", "EX", "86400"},
       {"HSET", "stock", "apple", "40", "pear", "25", "plum", "90"},
       {"RPUSH", "jobs", R"({"mail":"anna"})", R"({"mail":"ben"})"},
       {"SADD", "customers", "anna", "ben"},
       {"ZADD", "bestsellers", "2", "apple", "1", "pear", "7", "plum"},
       {"XADD", "orders", "*", "customer", "anna", "item", "2 apples"},
       {"XADD", "orders", "*", "customer", "ben", "item", "7 plums"},
       {"XGROUP", "CREATE", "orders", "packers", "0"}});
  if (!stored.ok()) {
    context.Warn("the keyspace redis lacks its sample keys: " + std::string(stored.message()));
  }
}

}  // namespace

absl::Status Lab::AddNode() {
  if (!links_.ok()) {
    return absl::InternalError("this machine has too few free ports on 127.0.0.1");
  }
  const size_t number = cluster_->nodes().size();
  std::vector<std::string> flags = {"--zone", LabZoneOf(number, has_regions_)};
  std::vector<std::string> seeds;  // a node sends heartbeats to these too, so they must be relayed
  for (size_t other = 0; other < kDemoNodesMax; ++other) {
    const std::string address = links_.AddressOf(number, other);
    flags.insert(flags.end(), {"--peer-address", fmt::format("{}={}", other + 1, address)});
    if (other < number) {
      seeds.push_back(address);
    }
  }
  absl::Status status = cluster_->AddNode(seeds, flags);
  if (status.ok()) {
    links_.node(number).peer_port = cluster_->nodes().back().peer_port;
  }
  const MutexLock lock(&mutex_);
  nodes_.resize(cluster_->nodes().size());
  return status;
}

absl::Status Lab::CreateKeyspaces(client::Client* client) const {
  // The experiments rely on a replica in each zone, and repair would empty a zone that is cut off.
  kv::v1::ChangeSettingsRequest no_repair;
  no_repair.mutable_settings()->set_replace_after_ms(0);
  RETURN_IF_ERROR(CallMetaLeader(client, no_repair, {.timeout = kLabCreateTime}).status);
  for (const auto& [name, policy] : LabKeyspaces(has_regions_)) {
    RETURN_IF_ERROR(client->CreateKeyspace(name, policy, {.timeout = kLabCreateTime}).status);
  }
  return absl::OkStatus();
}

absl::Status Lab::Open(GlobalOptions options, uint16_t port) {
  options.endpoints = cluster_->endpoints();
  options.credentials = cluster_->credentials();
  std::vector<std::unique_ptr<client::Client>> load(has_regions_ ? kLabZones : 1);
  for (size_t i = 0; i < load.size(); ++i) {
    ASSIGN_OR_RETURN(
        load[i], client::Client::Connect({.endpoints = options.endpoints,
                                          .region = has_regions_ ? PeerLinks::kRegions.at(i) : ""},
                                         options.credentials));
  }
  context_ = std::make_unique<Context>(std::move(options));
  if (context_->Report(context_->Connect(Use::kOwnWaits).status()) != kExitDone) {
    return absl::InternalError("cannot connect to the nodes");
  }
  std::vector<std::string> names;
  for (const auto& [name, policy] : LabKeyspaces(has_regions_)) {
    names.push_back(name);
  }
  StoreRedisSamples(*context_);
  clients_ = std::make_unique<LabClients>(std::move(load), std::move(names));
  ConsoleCalls calls = ConsoleCallsOf(context_.get());
  calls["lab"] = [this](const Json& request) { return Answer(request); };
  calls["cluster"] = [this, answer = calls["cluster"]](const Json& request) {
    Json json = answer(request);
    BeginExperimentIfHealed(json.value("nodes", Json::array()));
    json["has_lab"] = true;
    json["lab"] = Answer(Json::object());
    return json;
  };
  ASSIGN_OR_RETURN(server_, ConsoleServer::Start(port, std::move(calls)));
  return absl::OkStatus();
}

void Lab::Tick() {
  clients_->Send(cluster_->endpoints());
  absl::Status status;
  bool adds = false;
  {
    const MutexLock lock(&mutex_);
    for (size_t i = 0; i < cluster_->nodes().size(); ++i) {
      NodeState& node = nodes_[i];
      ChildProcess& process = cluster_->process(i);
      const bool has_ended = process.ExitCode().has_value();
      if (!node.killed && (has_ended || !node.wanted)) {
        status.Update(cluster_->EndOf(i));  // fails if it has ended by itself
        process.Signal(SIGKILL);
        node = {.wanted = false, .killed = true};
      } else if (has_ended && node.wanted) {
        status.Update(cluster_->Restart(i));
        node.killed = false;
      }
    }
    adds = nodes_.size() > cluster_->nodes().size();
  }
  status.Update(adds ? AddNode() : absl::OkStatus());
  if (!status.ok()) {
    const MutexLock lock(&mutex_);
    trouble_ = std::string(status.message());
  }
}

void Lab::Heal() {
  for (size_t i = 0; i < nodes_.size(); ++i) {
    if (!nodes_[i].wanted || links_.node(i).cut_off || links_.node(i).slow) {
      changed_ = std::chrono::steady_clock::now();
    }
    nodes_[i].wanted = true;
    links_.node(i).cut_off = false;
    links_.node(i).slow = false;
  }
}

void Lab::BeginExperimentIfHealed(const Json& nodes) {
  const auto ready = std::count_if(nodes.begin(), nodes.end(), [](const Json& node) {
    return node.value("ready", false) && node.at("unheard").empty();
  });
  const MutexLock lock(&mutex_);
  if (experiment_.begun || std::cmp_less(ready, nodes_.size()) ||
      std::chrono::steady_clock::now() - changed_ < LabClients::kReportTime ||
      !clients_->AreAllServed()) {
    return;
  }
  experiment_.begun = true;
  for (const size_t id : experiment_.nodes) {
    if (const absl::Status status = ActOnNode(experiment_.fault, id); !status.ok()) {
      trouble_ = std::string(status.message());
    }
  }
}

absl::Status Lab::Act(const Json& request) {
  const std::string action = request.at("action");
  const auto state =
      action == "add" ? context_->client()->GetClusterState() : client::ClusterStateResult();
  const MutexLock lock(&mutex_);
  trouble_.clear();
  if (action == "add") {
    if (nodes_.size() == kDemoNodesMax || state.state.nodes.size() != nodes_.size()) {
      return absl::FailedPreconditionError(
          nodes_.size() == kDemoNodesMax
              ? fmt::format("the lab has at most {} nodes", kDemoNodesMax)
              : "the last node has not joined yet; that needs a majority of the nodes");
    }
    nodes_.emplace_back();
  } else if (action == "heal") {
    Heal();
  } else if (action == "experiment") {
    experiment_ = {.name = request.at("name"),
                   .fault = request.at("fault"),
                   .nodes = request.at("nodes").get<std::vector<size_t>>()};
    Heal();
    return absl::OkStatus();
  } else if (absl::Status status = ActOnNode(action, request.value("node", size_t{0}));
             !status.ok()) {
    return status;
  }
  experiment_ = {};  // its predictions no longer apply
  return absl::OkStatus();
}

absl::Status Lab::ActOnNode(const std::string& action, size_t id) {
  const size_t node = id - 1;
  if (node >= nodes_.size()) {
    return absl::InvalidArgumentError("the lab has no such node");
  }
  changed_ = std::chrono::steady_clock::now();
  if (action == "cut" || action == "reconnect") {
    links_.node(node).cut_off = action == "cut";
  } else if (action == "slow" || action == "fast") {
    links_.node(node).slow = action == "slow";
  } else if (action == "kill" || action == "start") {
    nodes_[node].wanted = action == "start";
  } else {
    return absl::InvalidArgumentError("the lab has no such action");
  }
  return absl::OkStatus();
}

Json Lab::Answer(const Json& request) {
  if (request.contains("action")) {
    if (const absl::Status status = Act(request); !status.ok()) {
      return ErrorJson("refused", std::string(status.message()));
    }
  }
  const MutexLock lock(&mutex_);
  Json nodes = Json::array();
  for (size_t i = 0; i < nodes_.size(); ++i) {
    Json& node = nodes.emplace_back(Json{{"id", i + 1},
                                         {"zone", LabZoneOf(i, has_regions_)},
                                         {"killed", !nodes_[i].wanted},
                                         {"cut_off", links_.node(i).cut_off.load()},
                                         {"slow", links_.node(i).slow.load()}});
    for (const std::string& keyspace : clients_->keyspaces()) {
      node["clients"].push_back(clients_->Report(keyspace, i));
    }
  }
  Json classes = Json::array();
  for (const auto& [name, policy] : LabKeyspaces(has_regions_)) {
    classes.push_back(client::Explain(policy).pacelc);
  }
  return {{"keyspaces", clients_->keyspaces()},
          {"classes", std::move(classes)},
          {"nodes", std::move(nodes)},
          {"delay_ms", PeerLinks::kSlowDelay.count()},
          {"experiment", experiment_.name},
          {"begun", experiment_.begun},
          {"settled", std::chrono::steady_clock::now() - changed_ > LabClients::kReportTime},
          {"trouble", trouble_}};
}

}  // namespace quorate::kvctl
