#include "quorate/client.h"

#include <array>
#include <utility>

#include "client/src/client_core.h"
#include "client/src/transport/grpc_transport.h"
#include "client/src/wait.h"
#include "common/address.h"
#include "common/clock.h"
#include "common/event_loop.h"
#include "common/random.h"
#include "common/status_macros.h"
#include "common/tls/tls_material.h"
#include "common/tls/token.h"
#include "fmt/format.h"

namespace quorate::client {
namespace {

std::array<uint8_t, 16> RandomClientId() {
  std::array<uint8_t, 16> id{};
  for (size_t i = 0; i < id.size(); i += 8) {
    uint64_t word = KernelSeed();
    for (size_t j = 0; j < 8; ++j) {
      id[i + j] = static_cast<uint8_t>(word);
      word >>= 8;
    }
  }
  return id;
}

bool EndsInPort(std::string_view text) {
  const size_t colon = text.find_last_not_of("0123456789");
  return colon != 0 && colon != std::string_view::npos && colon + 1 < text.size() &&
         text[colon] == ':';
}

// One usable endpoint is enough. Others may be like "host:0", for a node without a port yet.
absl::StatusOr<std::vector<std::string>> AddressesOf(const std::vector<std::string>& endpoints,
                                                     bool has_tls) {
  std::vector<std::string> addresses;
  absl::Status none = absl::InvalidArgumentError("no endpoint is given");
  for (const std::string& list : endpoints) {
    for (std::string& text : SplitList(list)) {
      auto typed = ParseAddress(text);
      // Leave gRPC's own target syntax for gRPC to validate.
      if (!typed.ok() &&
          (text.starts_with("dns:") || text.starts_with("ipv4:") || text.starts_with("ipv6:"))) {
        addresses.push_back(std::move(text));
        continue;
      }
      if (!typed.ok()) {
        none = absl::InvalidArgumentError("endpoint " + std::string(typed.status().message()));
        if (!EndsInPort(text)) {
          return none;
        }
        continue;
      }
      if (typed->wants_tls && !has_tls) {
        return absl::InvalidArgumentError(
            fmt::format("endpoint '{}' asks for TLS: give a CA file too (kvctl: --cacert)", text));
      }
      addresses.push_back(std::move(typed->address));
    }
  }
  if (addresses.empty()) {
    return none;
  }
  return addresses;
}

absl::Status CheckTokenFile(const Credentials& credentials) {
  if (credentials.token_file.empty()) {
    return absl::OkStatus();
  }
  return credentials.ca_file.empty()
             ? absl::InvalidArgumentError("a token is never sent without TLS: give a CA file too")
             : ReadTokenFile(credentials.token_file).status();
}

// Calls a function of the core, and waits for its result.
template <class R, class Function, class... Arguments>
R Blocking(Client& client, Function function, const Arguments&... arguments) {
  ClientCore& core = ClientCore::Of(client);
  return Wait<R>(core,
                 [&](Handler<R> handler) { (core.*function)(arguments..., std::move(handler)); });
}

}  // namespace

// Members are in construction order. ~Client shuts them down in its own order.
struct Client::Parts {
  Parts(const TlsPaths& tls, const std::string& token_file, const std::string& region)
      : transport(GrpcTransport::Create(&clock, &poller, tls, token_file, region)) {}

  KernelClock clock;
  EventLoop timers{"client-timers", &clock};
  EventLoop poller{"client-poller", &clock};
  std::unique_ptr<GrpcTransport> transport;
  std::unique_ptr<ClientCore> core;
};

Client::Client(std::shared_ptr<Parts> parts) : parts_(std::move(parts)) {}

ClientCore& ClientCore::Of(Client& client) { return *client.parts_->core; }

Client::~Client() {
  // Nothing new is sent; then every answer is in; then no timer can fire into what is gone.
  parts_->core->Close();
  parts_->transport->Shutdown();
  parts_->timers.Stop();
  parts_->poller.Stop();
}

absl::StatusOr<std::unique_ptr<Client>> Client::Connect(const ClientOptions& options,
                                                        const Credentials& credentials) {
  ASSIGN_OR_RETURN(auto addresses, AddressesOf(options.endpoints, !credentials.ca_file.empty()));
  if (options.default_timeout <= Duration::zero()) {
    return absl::InvalidArgumentError("default_timeout must be more than zero");
  }
  const TlsPaths tls{
      .ca = credentials.ca_file, .cert = credentials.cert_file, .key = credentials.key_file};
  if (!tls.empty()) {
    RETURN_IF_ERROR(ReadClientMaterial(tls, WallSecondsOf(KernelClock())).status());
  }
  RETURN_IF_ERROR(CheckTokenFile(credentials));
  auto parts = std::make_shared<Parts>(tls, credentials.token_file, options.region);
  ClientCoreOptions core;
  core.endpoints = std::move(addresses);
  core.transport = parts->transport.get();
  core.clock = &parts->clock;
  core.executor = &parts->timers;
  core.transport_loop = &parts->poller;
  core.seed = KernelSeed();
  core.client_id = RandomClientId();
  core.inflight_max = options.inflight_max;
  core.inflight_bytes_max = options.inflight_bytes_max;
  core.on_breach = options.on_breach;
  core.on_retry = options.on_retry;
  core.region = options.region;
  core.short_lived = options.short_lived;
  core.default_timeout = options.default_timeout;
  parts->core = std::make_unique<ClientCore>(core);
  return std::unique_ptr<Client>(new Client(std::move(parts)));
}

uint64_t Client::breaches() const { return parts_->core->breaches(); }

absl::StatusOr<Keyspace> Client::OpenKeyspace(const std::string& name, const ReadOptions& options) {
  auto found = Wait<Result>(*parts_->core, [&](Handler<Result> handler) {
    parts_->core->FindKeyspace(name, options, std::move(handler));
  });
  if (!found.ok()) {
    return found.status;
  }
  return keyspace(name);
}

Keyspace Client::keyspace(std::string_view name) {
  // This aliasing pointer keeps all parts alive.
  return {std::shared_ptr<ClientCore>(parts_, parts_->core.get()), std::string(name)};
}

ClusterPingResult Client::Ping(const AdminOptions& options) {
  const MonotonicTime began = parts_->core->Now();
  // No keyspace has this name, so the answer is small.
  const auto answer =
      Blocking<ClusterStateResult>(*this, &ClientCore::GetKeyspaceState, std::string("?"), options);
  return {static_cast<const Result&>(answer), parts_->core->Now() - began};
}

InitResult Client::Init(const std::string& address, bool force, const AdminOptions& options) {
  return Blocking<InitResult>(*this, &ClientCore::Init, address, force, options);
}

ClusterStateResult Client::GetClusterState(const AdminOptions& options) {
  return Blocking<ClusterStateResult>(*this, &ClientCore::GetClusterState, options);
}

CreateKeyspaceResult Client::CreateKeyspace(const std::string& name, const Policy& policy,
                                            const AdminOptions& options) {
  return Blocking<CreateKeyspaceResult>(*this, &ClientCore::CreateKeyspace, name, policy, options);
}

AlterKeyspaceResult Client::AlterKeyspace(const std::string& name, const Policy& policy,
                                          uint64_t policy_epoch, const AdminOptions& options) {
  return Blocking<AlterKeyspaceResult>(*this, &ClientCore::AlterKeyspace, name, policy,
                                       policy_epoch, options);
}

AlterKeyspaceResult Client::AlterKnobs(std::string_view name, const PolicyKnobs& knobs,
                                       const AdminOptions& options) {
  return Blocking<AlterKeyspaceResult>(*this, &ClientCore::AlterKnobs, std::string(name), knobs,
                                       options);
}

DropKeyspaceResult Client::DropKeyspace(const std::string& name, const AdminOptions& options) {
  return Blocking<DropKeyspaceResult>(*this, &ClientCore::DropKeyspace, name, options);
}

MovePartitionResult Client::MovePartition(const PartitionMove& move, const AdminOptions& options) {
  return Blocking<MovePartitionResult>(*this, &ClientCore::MovePartition, move, /*cancel=*/false,
                                       options);
}

MovePartitionResult Client::CancelMove(const std::string& keyspace, uint32_t partition,
                                       const AdminOptions& options) {
  const PartitionMove move{.keyspace = keyspace, .partition = partition};
  return Blocking<MovePartitionResult>(*this, &ClientCore::MovePartition, move, /*cancel=*/true,
                                       options);
}

DrainNodeResult Client::RemoveNode(uint64_t node_id, const AdminOptions& options) {
  return Blocking<DrainNodeResult>(*this, &ClientCore::RemoveNode, node_id, options);
}

DrainNodeResult Client::DrainLeaders(uint64_t node_id, bool undo, const AdminOptions& options) {
  return Blocking<DrainNodeResult>(*this, &ClientCore::DrainLeaders, node_id, undo, options);
}

DrainNodeResult Client::DrainNode(uint64_t node_id, bool undo, const AdminOptions& options) {
  return Blocking<DrainNodeResult>(*this, &ClientCore::DrainNode, node_id, undo, options);
}

RecoverPartitionResult Client::RecoverPartition(const PartitionRecovery& recovery,
                                                const AdminOptions& options) {
  return Blocking<RecoverPartitionResult>(*this, &ClientCore::RecoverPartition, recovery, options);
}

TransferLeaderResult Client::TransferLeader(const std::string& address, const PartitionMove& to,
                                            const AdminOptions& options) {
  return Blocking<TransferLeaderResult>(*this, &ClientCore::TransferLeader, address, to, options);
}

ListTasksResult Client::ListTasks(const AdminOptions& options) {
  return Blocking<ListTasksResult>(*this, &ClientCore::ListTasks, options);
}

ExplainPartitionResult Client::ExplainPartition(const std::string& keyspace, uint32_t partition,
                                                const AdminOptions& options) {
  return Blocking<ExplainPartitionResult>(*this, &ClientCore::ExplainPartition, keyspace, partition,
                                          options);
}

AccessResult Client::GetAccess(const AdminOptions& options) {
  return Blocking<AccessResult>(*this, &ClientCore::GetAccess, options);
}

ChangeAccessResult Client::ChangeAccess(const AccessChange& change, const AdminOptions& options) {
  return Blocking<ChangeAccessResult>(*this, &ClientCore::ChangeAccess, change, options);
}

RecoverClusterResult Client::RecoverCluster(const std::string& address,
                                            const ClusterRecovery& recovery,
                                            const AdminOptions& options) {
  return Blocking<RecoverClusterResult>(*this, &ClientCore::RecoverCluster, address, recovery,
                                        options);
}

void Client::NodeStatusAsync(const std::string& address, const AdminOptions& options,
                             Handler<NodeStatusResult> handler) {
  parts_->core->GetNodeStatus(address, options, std::move(handler));
}

void Client::NodeSettingsAsync(const std::string& address, const AdminOptions& options,
                               Handler<NodeStatusResult> handler) {
  parts_->core->GetNodeStatus(address, options, std::move(handler), /*with_settings=*/true);
}

void Client::ReplicaSizesAsync(const std::string& address, const std::string& keyspace,
                               const AdminOptions& options, Handler<ListReplicasResult> handler) {
  parts_->core->ListReplicas(address, keyspace, /*checksum=*/false, options, std::move(handler),
                             /*with_sizes=*/true);
}

void Client::ListReplicasAsync(const std::string& address, const std::string& keyspace,
                               bool checksum, const AdminOptions& options,
                               Handler<ListReplicasResult> handler) {
  parts_->core->ListReplicas(address, keyspace, checksum, options, std::move(handler));
}

void Client::RunRepairAsync(const std::string& address, const std::string& keyspace,
                            const AdminOptions& options, Handler<RunRepairResult> handler) {
  parts_->core->RunRepair(address, keyspace, options, std::move(handler));
}

void Client::RepairStatusAsync(const std::string& address, const std::string& keyspace,
                               const AdminOptions& options, Handler<RepairStatusResult> handler) {
  parts_->core->GetRepairStatus(address, keyspace, options, std::move(handler));
}

void Client::ListConflictsAsync(const std::string& address, const std::string& keyspace,
                                const AdminOptions& options, Handler<ListConflictsResult> handler) {
  parts_->core->ListConflicts(address, keyspace, options, std::move(handler));
}

}  // namespace quorate::client
