// The client library's transport in the simulator: requests travel over the simulated network and
// are handed, decoded, to the services of whichever process is behind the address by then.
#ifndef TESTS_SIM_CLUSTER_SIM_TRANSPORT_H_
#define TESTS_SIM_CLUSTER_SIM_TRANSPORT_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "client/src/transport/transport.h"
#include "server/service/admin_interface.h"
#include "server/service/admission.h"
#include "server/service/services.h"
#include "tests/sim/sim_clock.h"
#include "tests/sim/sim_network.h"
#include "tests/sim/sim_scheduler.h"

namespace quorate::sim {

class ServedWatches;

// What answers behind an address at one moment. Null pointers: nothing does.
struct SimServer {
  KeyValueService* key_value = nullptr;
  AdminService* admin = nullptr;
  const Clock* clock = nullptr;
  // The bounds of its front door.
  std::shared_ptr<Admission> admission{};
  // Where watches are opened (sim_watch_line.h).
  ServedWatches* watches = nullptr;
  // Whom it takes its clients for, but those of watches.
  std::shared_ptr<const internal::v1::Caller> caller{};
};

// One client process. As with gRPC: a refused connection certainly carried nothing, so it is
// answered as not done; a lost request or answer ends at the deadline, without a detail, as
// unknown. No message may be larger than gRPC takes, and a node takes no more requests than its
// bounds allow; each counts until its answer has arrived. Owned by the test; outlives the client
// that uses it.
class SimTransport final : public client::Transport {
 public:
  using Resolve = std::function<SimServer(const std::string& address)>;
  // Where a request for keys arrives instead, without its placement epoch. Empty: as it was sent.
  using Detour = std::function<std::string(const std::string& address)>;

  // `name` is the client's address in the network; `clock` the client's own.
  SimTransport(SimScheduler* scheduler, SimNetwork* network, const SimClock* clock,
               std::string name, Resolve resolve, Detour detour)
      : scheduler_(scheduler),
        network_(network),
        clock_(clock),
        name_(std::move(name)),
        resolve_(std::move(resolve)),
        detour_(std::move(detour)) {}

  void Get(const std::string& address, const kv::v1::GetRequest& request, MonotonicTime deadline,
           client::Done<kv::v1::GetResponse> done) override;
  void Put(const std::string& address, const kv::v1::PutRequest& request, MonotonicTime deadline,
           client::Done<kv::v1::PutResponse> done) override;
  void Delete(const std::string& address, const kv::v1::DeleteRequest& request,
              MonotonicTime deadline, client::Done<kv::v1::DeleteResponse> done) override;
  void Increment(const std::string& address, const kv::v1::IncrementRequest& request,
                 MonotonicTime deadline, client::Done<kv::v1::IncrementResponse> done) override;
  void Touch(const std::string& address, const kv::v1::TouchRequest& request,
             MonotonicTime deadline, client::Done<kv::v1::TouchResponse> done) override;
  void Batch(const std::string& address, const kv::v1::BatchRequest& request,
             MonotonicTime deadline, client::Done<kv::v1::BatchResponse> done) override;
  void ScanPage(const std::string& address, const kv::v1::ScanRequest& request,
                MonotonicTime deadline, client::Done<kv::v1::ScanResponse> done) override;
  [[nodiscard]] std::unique_ptr<client::WatchChannel> Watch(
      const std::string& address, const kv::v1::WatchRequest& request) override;
  void Init(const std::string& address, const kv::v1::InitRequest& request, MonotonicTime deadline,
            client::Done<kv::v1::InitResponse> done) override;
  void GetClusterState(const std::string& address, const kv::v1::GetClusterStateRequest& request,
                       MonotonicTime deadline,
                       client::Done<kv::v1::GetClusterStateResponse> done) override;
  void GetNodeStatus(const std::string& address, const kv::v1::GetNodeStatusRequest& request,
                     MonotonicTime deadline,
                     client::Done<kv::v1::GetNodeStatusResponse> done) override;
  void CreateKeyspace(const std::string& address, const kv::v1::CreateKeyspaceRequest& request,
                      MonotonicTime deadline,
                      client::Done<kv::v1::CreateKeyspaceResponse> done) override;
  void AlterKeyspace(const std::string& address, const kv::v1::AlterKeyspaceRequest& request,
                     MonotonicTime deadline,
                     client::Done<kv::v1::AlterKeyspaceResponse> done) override;
  void DropKeyspace(const std::string& address, const kv::v1::DropKeyspaceRequest& request,
                    MonotonicTime deadline,
                    client::Done<kv::v1::DropKeyspaceResponse> done) override;
  void ListReplicas(const std::string& address, const kv::v1::ListReplicasRequest& request,
                    MonotonicTime deadline,
                    client::Done<kv::v1::ListReplicasResponse> done) override;
  void MovePartition(const std::string& address, const kv::v1::MovePartitionRequest& request,
                     MonotonicTime deadline,
                     client::Done<kv::v1::MovePartitionResponse> done) override;
  void RecoverPartition(const std::string& address, const kv::v1::RecoverPartitionRequest& request,
                        MonotonicTime deadline,
                        client::Done<kv::v1::RecoverPartitionResponse> done) override;
  void TransferLeader(const std::string& address, const kv::v1::TransferLeaderRequest& request,
                      MonotonicTime deadline,
                      client::Done<kv::v1::TransferLeaderResponse> done) override;
  void DrainNode(const std::string& address, const kv::v1::DrainNodeRequest& request,
                 MonotonicTime deadline, client::Done<kv::v1::DrainNodeResponse> done) override;
  void RunRepair(const std::string& address, const kv::v1::RunRepairRequest& request,
                 MonotonicTime deadline, client::Done<kv::v1::RunRepairResponse> done) override;
  void GetRepairStatus(const std::string& address, const kv::v1::GetRepairStatusRequest& request,
                       MonotonicTime deadline,
                       client::Done<kv::v1::GetRepairStatusResponse> done) override;
  void ListConflicts(const std::string& address, const kv::v1::ListConflictsRequest& request,
                     MonotonicTime deadline,
                     client::Done<kv::v1::ListConflictsResponse> done) override;
  void ListTasks(const std::string& address, const kv::v1::ListTasksRequest& request,
                 MonotonicTime deadline, client::Done<kv::v1::ListTasksResponse> done) override;
  void ExplainPartition(const std::string& address, const kv::v1::ExplainPartitionRequest& request,
                        MonotonicTime deadline,
                        client::Done<kv::v1::ExplainPartitionResponse> done) override;
  void RecoverCluster(const std::string& address, const kv::v1::RecoverClusterRequest& request,
                      MonotonicTime deadline,
                      client::Done<kv::v1::RecoverClusterResponse> done) override;
  void GetAccess(const std::string& address, const kv::v1::GetAccessRequest& request,
                 MonotonicTime deadline, client::Done<kv::v1::GetAccessResponse> done) override;
  void ChangeAccess(const std::string& address, const kv::v1::ChangeAccessRequest& request,
                    MonotonicTime deadline,
                    client::Done<kv::v1::ChangeAccessResponse> done) override;

  // Answers of nodes that had no room for the request.
  [[nodiscard]] uint64_t refused_as_full() const { return refused_as_full_; }

 private:
  template <class Response>
  struct PendingCall;
  // What a call holds of a node's bounds.
  struct Ticket;
  // `ticket`: null where it was refused.
  template <class Response>
  void Answer(const std::string& address, const std::shared_ptr<PendingCall<Response>>& call,
              std::shared_ptr<Ticket> ticket, absl::StatusOr<Response> result);
  // Carries one call: `service` picks the service out of a SimServer, `method` is its member.
  template <class Service, class Request, class Response>
  void Call(const std::string& address, const Request& request, MonotonicTime deadline,
            client::Done<Response> done, Service* SimServer::* service,
            void (Service::*method)(const CallContext&, const Request&, Reply<Response>));
  template <class Request, class Response>
  void CallForKeys(const std::string& address, const Request& request, MonotonicTime deadline,
                   client::Done<Response> done,
                   void (KeyValueService::*method)(const CallContext&, const Request&,
                                                   Reply<Response>));

  SimScheduler* const scheduler_;
  SimNetwork* const network_;
  const SimClock* const clock_;
  const std::string name_;
  const Resolve resolve_;
  const Detour detour_;
  uint64_t refused_as_full_ = 0;
};

}  // namespace quorate::sim

#endif  // TESTS_SIM_CLUSTER_SIM_TRANSPORT_H_
