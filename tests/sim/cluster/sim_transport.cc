#include "tests/sim/cluster/sim_transport.h"

#include <fmt/format.h>

#include <type_traits>

#include "proto/error_detail.h"
#include "server/service/front/grpc_server.h"
#include "tests/sim/cluster/sim_watch_line.h"

namespace quorate::sim {
namespace {

// Of a message, either way, as in production.
size_t MessageBytesMax() {
  static const size_t max = GrpcServerOptions().message_bytes_max;
  return max;
}

// What gRPC says of one; no detail, so nobody knows what became of the call.
absl::Status TooLarge(size_t bytes) {
  return absl::ResourceExhaustedError(
      fmt::format("message larger than max ({} vs. {})", bytes, MessageBytesMax()));
}

template <class Service, class Request>
constexpr RequestKind KindOf() {
  if (std::is_same_v<Service, AdminService>) {
    return RequestKind::kAdmin;
  }
  if (std::is_same_v<Request, kv::v1::GetRequest>) {
    return RequestKind::kRead;
  }
  return std::is_same_v<Request, kv::v1::ScanRequest> ? RequestKind::kScan : RequestKind::kWrite;
}

}  // namespace

// The admission may belong to a process that is no more.
struct SimTransport::Ticket {
  Ticket(std::shared_ptr<Admission> of, RequestKind kind)
      : admission(std::move(of)), place(admission.get(), kind) {}

  const std::shared_ptr<Admission> admission;
  AdmissionTicket place;
};

// One call's end: the first of answer, refusal and deadline counts.
template <class Response>
struct SimTransport::PendingCall {
  client::Done<Response> done;

  void Finish(absl::StatusOr<Response> result) {
    if (auto taken = std::exchange(done, nullptr)) {
      taken(std::move(result));
    }
  }
};

template <class Service, class Request, class Response>
void SimTransport::Call(const std::string& address, const Request& request, MonotonicTime deadline,
                        client::Done<Response> done, Service* SimServer::* service,
                        void (Service::*method)(const CallContext&, const Request&,
                                                Reply<Response>)) {
  auto call = std::make_shared<PendingCall<Response>>();
  call->done = std::move(done);
  const Duration left = deadline - clock_->Now();
  scheduler_->At(clock_->ToVirtual(deadline), "call deadline", kNoNode, [call] {
    call->Finish(absl::DeadlineExceededError("no answer before the deadline"));
  });
  if (!network_->IsUp(address)) {
    scheduler_->After(std::chrono::microseconds(200), "connection refused", kNoNode, [call] {
      call->Finish(
          MakeError(kv::v1::REASON_WRONG_NODE, kv::v1::OUTCOME_NOT_DONE, "connection refused"));
    });
    return;
  }
  const size_t bytes = request.ByteSizeLong();
  if (bytes > MessageBytesMax()) {
    scheduler_->After(Duration::zero(), "call too large", kNoNode,
                      [call, bytes] { call->Finish(TooLarge(bytes)); });
    return;
  }
  auto arrive = [this, address, request, bytes, left, call, service, method] {
    const SimServer server = resolve_(address);
    if (server.*service == nullptr) {
      return;
    }
    auto ticket = std::make_shared<Ticket>(server.admission, KindOf<Service, Request>());
    server.admission->Tick(server.clock->Now(), /*memory_bytes=*/0);
    if (absl::Status refused = ticket->place.Enter(bytes); !refused.ok()) {
      return Answer<Response>(address, call, nullptr, std::move(refused));
    }
    CallContext context;
    context.deadline = server.clock->Now() + left;
    context.ticket = &ticket->place;
    context.caller = server.caller;
    (server.*service->*method)(
        context, request,
        [this, address, call, held = std::move(ticket)](absl::StatusOr<Response> result) mutable {
          Answer(address, call, std::move(held), std::move(result));
        });
  };
  network_->Deliver(name_, address, std::move(arrive), bytes);
}

template <class Response>
void SimTransport::Answer(const std::string& address,
                          const std::shared_ptr<PendingCall<Response>>& call,
                          std::shared_ptr<Ticket> ticket, absl::StatusOr<Response> result) {
  const size_t bytes = result.ok() ? result->ByteSizeLong() : 0;
  if (ticket != nullptr) {
    ticket->place.Answered(bytes);
  }
  refused_as_full_ += ReasonOf(result.status()) == kv::v1::REASON_QUEUE_FULL ? 1 : 0;
  if (bytes > MessageBytesMax()) {
    result = TooLarge(bytes);
  }
  network_->Deliver(
      address, name_,
      [call, held = std::move(ticket), answer = std::move(result)]() mutable {
        held.reset();
        call->Finish(std::move(answer));
      },
      bytes);
}

template <class Request, class Response>
void SimTransport::CallForKeys(const std::string& address, const Request& request,
                               MonotonicTime deadline, client::Done<Response> done,
                               void (KeyValueService::*method)(const CallContext&, const Request&,
                                                               Reply<Response>)) {
  const std::string other = detour_(address);
  if (other.empty()) {
    Call(address, request, deadline, std::move(done), &SimServer::key_value, method);
    return;
  }
  Request unrouted = request;
  unrouted.mutable_header()->clear_placement_epoch();
  Call(other, unrouted, deadline, std::move(done), &SimServer::key_value, method);
}

void SimTransport::Get(const std::string& address, const kv::v1::GetRequest& request,
                       MonotonicTime deadline, client::Done<kv::v1::GetResponse> done) {
  CallForKeys(address, request, deadline, std::move(done), &KeyValueService::Get);
}

void SimTransport::Put(const std::string& address, const kv::v1::PutRequest& request,
                       MonotonicTime deadline, client::Done<kv::v1::PutResponse> done) {
  CallForKeys(address, request, deadline, std::move(done), &KeyValueService::Put);
}

void SimTransport::Delete(const std::string& address, const kv::v1::DeleteRequest& request,
                          MonotonicTime deadline, client::Done<kv::v1::DeleteResponse> done) {
  CallForKeys(address, request, deadline, std::move(done), &KeyValueService::Delete);
}

void SimTransport::Increment(const std::string& address, const kv::v1::IncrementRequest& request,
                             MonotonicTime deadline, client::Done<kv::v1::IncrementResponse> done) {
  CallForKeys(address, request, deadline, std::move(done), &KeyValueService::Increment);
}

void SimTransport::Touch(const std::string& address, const kv::v1::TouchRequest& request,
                         MonotonicTime deadline, client::Done<kv::v1::TouchResponse> done) {
  CallForKeys(address, request, deadline, std::move(done), &KeyValueService::Touch);
}

void SimTransport::Batch(const std::string& address, const kv::v1::BatchRequest& request,
                         MonotonicTime deadline, client::Done<kv::v1::BatchResponse> done) {
  CallForKeys(address, request, deadline, std::move(done), &KeyValueService::Batch);
}

void SimTransport::ScanPage(const std::string& address, const kv::v1::ScanRequest& request,
                            MonotonicTime deadline, client::Done<kv::v1::ScanResponse> done) {
  Call(address, request, deadline, std::move(done), &SimServer::key_value,
       &KeyValueService::ScanPage);
}

std::unique_ptr<client::WatchChannel> SimTransport::Watch(const std::string& address,
                                                          const kv::v1::WatchRequest& request) {
  return OpenWatchLine({.scheduler = scheduler_,
                        .network = network_,
                        .client = name_,
                        .address = address,
                        .resolve = resolve_,
                        .message_bytes_max = MessageBytesMax()},
                       request);
}

void SimTransport::Init(const std::string& address, const kv::v1::InitRequest& request,
                        MonotonicTime deadline, client::Done<kv::v1::InitResponse> done) {
  Call(address, request, deadline, std::move(done), &SimServer::admin, &AdminService::Init);
}

void SimTransport::GetClusterState(const std::string& address,
                                   const kv::v1::GetClusterStateRequest& request,
                                   MonotonicTime deadline,
                                   client::Done<kv::v1::GetClusterStateResponse> done) {
  Call(address, request, deadline, std::move(done), &SimServer::admin,
       &AdminService::GetClusterState);
}

void SimTransport::GetNodeStatus(const std::string& address,
                                 const kv::v1::GetNodeStatusRequest& request,
                                 MonotonicTime deadline,
                                 client::Done<kv::v1::GetNodeStatusResponse> done) {
  Call(address, request, deadline, std::move(done), &SimServer::admin,
       &AdminService::GetNodeStatus);
}

void SimTransport::CreateKeyspace(const std::string& address,
                                  const kv::v1::CreateKeyspaceRequest& request,
                                  MonotonicTime deadline,
                                  client::Done<kv::v1::CreateKeyspaceResponse> done) {
  Call(address, request, deadline, std::move(done), &SimServer::admin,
       &AdminService::CreateKeyspace);
}

void SimTransport::AlterKeyspace(const std::string& address,
                                 const kv::v1::AlterKeyspaceRequest& request,
                                 MonotonicTime deadline,
                                 client::Done<kv::v1::AlterKeyspaceResponse> done) {
  Call(address, request, deadline, std::move(done), &SimServer::admin,
       &AdminService::AlterKeyspace);
}

void SimTransport::DropKeyspace(const std::string& address,
                                const kv::v1::DropKeyspaceRequest& request, MonotonicTime deadline,
                                client::Done<kv::v1::DropKeyspaceResponse> done) {
  Call(address, request, deadline, std::move(done), &SimServer::admin, &AdminService::DropKeyspace);
}

void SimTransport::ListReplicas(const std::string& address,
                                const kv::v1::ListReplicasRequest& request, MonotonicTime deadline,
                                client::Done<kv::v1::ListReplicasResponse> done) {
  Call(address, request, deadline, std::move(done), &SimServer::admin, &AdminService::ListReplicas);
}

void SimTransport::MovePartition(const std::string& address,
                                 const kv::v1::MovePartitionRequest& request,
                                 MonotonicTime deadline,
                                 client::Done<kv::v1::MovePartitionResponse> done) {
  Call(address, request, deadline, std::move(done), &SimServer::admin,
       &AdminService::MovePartition);
}

void SimTransport::RecoverPartition(const std::string& address,
                                    const kv::v1::RecoverPartitionRequest& request,
                                    MonotonicTime deadline,
                                    client::Done<kv::v1::RecoverPartitionResponse> done) {
  Call(address, request, deadline, std::move(done), &SimServer::admin,
       &AdminService::RecoverPartition);
}

void SimTransport::TransferLeader(const std::string& address,
                                  const kv::v1::TransferLeaderRequest& request,
                                  MonotonicTime deadline,
                                  client::Done<kv::v1::TransferLeaderResponse> done) {
  Call(address, request, deadline, std::move(done), &SimServer::admin,
       &AdminService::TransferLeader);
}

void SimTransport::DrainNode(const std::string& address, const kv::v1::DrainNodeRequest& request,
                             MonotonicTime deadline, client::Done<kv::v1::DrainNodeResponse> done) {
  Call(address, request, deadline, std::move(done), &SimServer::admin, &AdminService::DrainNode);
}

void SimTransport::RunRepair(const std::string& address, const kv::v1::RunRepairRequest& request,
                             MonotonicTime deadline, client::Done<kv::v1::RunRepairResponse> done) {
  Call(address, request, deadline, std::move(done), &SimServer::admin, &AdminService::RunRepair);
}

void SimTransport::GetRepairStatus(const std::string& address,
                                   const kv::v1::GetRepairStatusRequest& request,
                                   MonotonicTime deadline,
                                   client::Done<kv::v1::GetRepairStatusResponse> done) {
  Call(address, request, deadline, std::move(done), &SimServer::admin,
       &AdminService::GetRepairStatus);
}

void SimTransport::ListConflicts(const std::string& address,
                                 const kv::v1::ListConflictsRequest& request,
                                 MonotonicTime deadline,
                                 client::Done<kv::v1::ListConflictsResponse> done) {
  Call(address, request, deadline, std::move(done), &SimServer::admin,
       &AdminService::ListConflicts);
}

void SimTransport::ListTasks(const std::string& address, const kv::v1::ListTasksRequest& request,
                             MonotonicTime deadline, client::Done<kv::v1::ListTasksResponse> done) {
  Call(address, request, deadline, std::move(done), &SimServer::admin, &AdminService::ListTasks);
}

void SimTransport::ExplainPartition(const std::string& address,
                                    const kv::v1::ExplainPartitionRequest& request,
                                    MonotonicTime deadline,
                                    client::Done<kv::v1::ExplainPartitionResponse> done) {
  Call(address, request, deadline, std::move(done), &SimServer::admin,
       &AdminService::ExplainPartition);
}

void SimTransport::RecoverCluster(const std::string& address,
                                  const kv::v1::RecoverClusterRequest& request,
                                  MonotonicTime deadline,
                                  client::Done<kv::v1::RecoverClusterResponse> done) {
  Call(address, request, deadline, std::move(done), &SimServer::admin,
       &AdminService::RecoverCluster);
}

void SimTransport::GetAccess(const std::string& address, const kv::v1::GetAccessRequest& request,
                             MonotonicTime deadline, client::Done<kv::v1::GetAccessResponse> done) {
  Call(address, request, deadline, std::move(done), &SimServer::admin, &AdminService::GetAccess);
}

void SimTransport::ChangeAccess(const std::string& address,
                                const kv::v1::ChangeAccessRequest& request, MonotonicTime deadline,
                                client::Done<kv::v1::ChangeAccessResponse> done) {
  Call(address, request, deadline, std::move(done), &SimServer::admin, &AdminService::ChangeAccess);
}

}  // namespace quorate::sim
