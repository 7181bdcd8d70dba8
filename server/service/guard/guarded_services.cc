#include "server/service/guard/guarded_services.h"

#include <type_traits>
#include <utility>

namespace quorate {
namespace {

template <class Service>
class GuardedService : public Service {
 public:
  GuardedService(Guard* guard, Service* inner, ComesFrom from)
      : guard_(guard), inner_(inner), from_(from) {}

 protected:
  template <class Request, class Response>
  void Pass(void (Service::*serve)(const CallContext&, const Request&, Reply<Response>),
            const CallContext& call, const Request& request, Reply<Response> reply) {
    if (std::is_same_v<Service, KeyValueService> && guard_->IsIdle()) {
      (inner_->*serve)(call, request, std::move(reply));
      return;
    }
    auto passage = std::make_unique<Guard::Passage>(call.caller, from_, Describe(request));
    if (absl::Status refused = guard_->Enter(passage.get(), &request); !refused.ok()) {
      reply(std::move(refused));
      return;
    }
    (inner_->*serve)(call, request,
                     [guard = guard_, passage = std::move(passage),
                      reply = std::move(reply)](absl::StatusOr<Response> answer) mutable {
                       absl::Status refused = guard->Leave(passage.get(), answer.status(),
                                                           answer.ok() ? &*answer : nullptr);
                       refused.ok() ? reply(std::move(answer)) : reply(std::move(refused));
                     });
  }

  [[nodiscard]] absl::Status JudgeEarly(std::shared_ptr<const internal::v1::Caller> caller,
                                        CallDescription asked,
                                        const google::protobuf::Message* request) {
    Guard::Passage passage(std::move(caller), from_, std::move(asked));
    return guard_->JudgeEarly(&passage, request);
  }

 private:
  Guard* const guard_;
  Service* const inner_;
  const ComesFrom from_;
};

class GuardedKeyValue final : public GuardedService<KeyValueService> {
 public:
  using GuardedService::GuardedService;

  void Get(const CallContext& call, const kv::v1::GetRequest& request,
           Reply<kv::v1::GetResponse> reply) override {
    Pass(&KeyValueService::Get, call, request, std::move(reply));
  }
  void Put(const CallContext& call, const kv::v1::PutRequest& request,
           Reply<kv::v1::PutResponse> reply) override {
    Pass(&KeyValueService::Put, call, request, std::move(reply));
  }
  absl::Status CheckPutCaller(const CallContext& call, const kv::v1::PutRequest& request) override {
    return JudgeEarly(call.caller, Describe(request), &request);
  }
  absl::Status Authenticate(const std::shared_ptr<const internal::v1::Caller>& caller,
                            std::string_view method) override {
    return JudgeEarly(caller, {.call = method}, nullptr);
  }
  void Delete(const CallContext& call, const kv::v1::DeleteRequest& request,
              Reply<kv::v1::DeleteResponse> reply) override {
    Pass(&KeyValueService::Delete, call, request, std::move(reply));
  }
  void Increment(const CallContext& call, const kv::v1::IncrementRequest& request,
                 Reply<kv::v1::IncrementResponse> reply) override {
    Pass(&KeyValueService::Increment, call, request, std::move(reply));
  }
  void Touch(const CallContext& call, const kv::v1::TouchRequest& request,
             Reply<kv::v1::TouchResponse> reply) override {
    Pass(&KeyValueService::Touch, call, request, std::move(reply));
  }
  void Batch(const CallContext& call, const kv::v1::BatchRequest& request,
             Reply<kv::v1::BatchResponse> reply) override {
    Pass(&KeyValueService::Batch, call, request, std::move(reply));
  }
  void ScanPage(const CallContext& call, const kv::v1::ScanRequest& request,
                Reply<kv::v1::ScanResponse> reply) override {
    Pass(&KeyValueService::ScanPage, call, request, std::move(reply));
  }
};

class GuardedAdmin final : public GuardedService<AdminService> {
 public:
  using GuardedService::GuardedService;

  void Init(const CallContext& call, const kv::v1::InitRequest& request,
            Reply<kv::v1::InitResponse> reply) override {
    Pass(&AdminService::Init, call, request, std::move(reply));
  }
  void GetClusterState(const CallContext& call, const kv::v1::GetClusterStateRequest& request,
                       Reply<kv::v1::GetClusterStateResponse> reply) override {
    Pass(&AdminService::GetClusterState, call, request, std::move(reply));
  }
  void GetNodeStatus(const CallContext& call, const kv::v1::GetNodeStatusRequest& request,
                     Reply<kv::v1::GetNodeStatusResponse> reply) override {
    Pass(&AdminService::GetNodeStatus, call, request, std::move(reply));
  }
  void CreateKeyspace(const CallContext& call, const kv::v1::CreateKeyspaceRequest& request,
                      Reply<kv::v1::CreateKeyspaceResponse> reply) override {
    Pass(&AdminService::CreateKeyspace, call, request, std::move(reply));
  }
  void AlterKeyspace(const CallContext& call, const kv::v1::AlterKeyspaceRequest& request,
                     Reply<kv::v1::AlterKeyspaceResponse> reply) override {
    Pass(&AdminService::AlterKeyspace, call, request, std::move(reply));
  }
  void DropKeyspace(const CallContext& call, const kv::v1::DropKeyspaceRequest& request,
                    Reply<kv::v1::DropKeyspaceResponse> reply) override {
    Pass(&AdminService::DropKeyspace, call, request, std::move(reply));
  }
  void ListReplicas(const CallContext& call, const kv::v1::ListReplicasRequest& request,
                    Reply<kv::v1::ListReplicasResponse> reply) override {
    Pass(&AdminService::ListReplicas, call, request, std::move(reply));
  }
  void MovePartition(const CallContext& call, const kv::v1::MovePartitionRequest& request,
                     Reply<kv::v1::MovePartitionResponse> reply) override {
    Pass(&AdminService::MovePartition, call, request, std::move(reply));
  }
  void RecoverPartition(const CallContext& call, const kv::v1::RecoverPartitionRequest& request,
                        Reply<kv::v1::RecoverPartitionResponse> reply) override {
    Pass(&AdminService::RecoverPartition, call, request, std::move(reply));
  }
  void TransferLeader(const CallContext& call, const kv::v1::TransferLeaderRequest& request,
                      Reply<kv::v1::TransferLeaderResponse> reply) override {
    Pass(&AdminService::TransferLeader, call, request, std::move(reply));
  }
  void DrainNode(const CallContext& call, const kv::v1::DrainNodeRequest& request,
                 Reply<kv::v1::DrainNodeResponse> reply) override {
    Pass(&AdminService::DrainNode, call, request, std::move(reply));
  }
  void RunRepair(const CallContext& call, const kv::v1::RunRepairRequest& request,
                 Reply<kv::v1::RunRepairResponse> reply) override {
    Pass(&AdminService::RunRepair, call, request, std::move(reply));
  }
  void GetRepairStatus(const CallContext& call, const kv::v1::GetRepairStatusRequest& request,
                       Reply<kv::v1::GetRepairStatusResponse> reply) override {
    Pass(&AdminService::GetRepairStatus, call, request, std::move(reply));
  }
  void ListConflicts(const CallContext& call, const kv::v1::ListConflictsRequest& request,
                     Reply<kv::v1::ListConflictsResponse> reply) override {
    Pass(&AdminService::ListConflicts, call, request, std::move(reply));
  }
  void ListTasks(const CallContext& call, const kv::v1::ListTasksRequest& request,
                 Reply<kv::v1::ListTasksResponse> reply) override {
    Pass(&AdminService::ListTasks, call, request, std::move(reply));
  }
  void ExplainPartition(const CallContext& call, const kv::v1::ExplainPartitionRequest& request,
                        Reply<kv::v1::ExplainPartitionResponse> reply) override {
    Pass(&AdminService::ExplainPartition, call, request, std::move(reply));
  }
  void RecoverCluster(const CallContext& call, const kv::v1::RecoverClusterRequest& request,
                      Reply<kv::v1::RecoverClusterResponse> reply) override {
    Pass(&AdminService::RecoverCluster, call, request, std::move(reply));
  }
  void GetAccess(const CallContext& call, const kv::v1::GetAccessRequest& request,
                 Reply<kv::v1::GetAccessResponse> reply) override {
    Pass(&AdminService::GetAccess, call, request, std::move(reply));
  }
  void ChangeAccess(const CallContext& call, const kv::v1::ChangeAccessRequest& request,
                    Reply<kv::v1::ChangeAccessResponse> reply) override {
    Pass(&AdminService::ChangeAccess, call, request, std::move(reply));
  }
};

// Each message is judged when it is there, so none leaves that was made after its reader's grant
// went. For quotas and the audit log the watch is one call, which its first message ends.
class GuardedStream final : public WatchStream {
 public:
  GuardedStream(Guard* guard, WatchService* service, const CallContext& call,
                const kv::v1::WatchRequest& request)
      : guard_(guard),
        passage_(
            std::make_shared<Guard::Passage>(call.caller, ComesFrom::kClient, Describe(request))),
        refused_(guard->Enter(passage_.get(), &request)),
        inner_(refused_.ok() ? service->Watch(call, request) : nullptr) {}

  void Next(Reply<kv::v1::WatchResponse> reply) override {
    if (inner_ == nullptr) {
      reply(refused_);
      return;
    }
    inner_->Next([guard = guard_, passage = passage_, is_first = !std::exchange(asked_, true),
                  reply = std::move(reply)](absl::StatusOr<kv::v1::WatchResponse> message) mutable {
      absl::Status refused = is_first ? guard->Leave(passage.get(), message.status(), nullptr)
                                      : guard->JudgeAgain(passage.get());
      refused.ok() ? reply(std::move(message)) : reply(std::move(refused));
    });
  }

 private:
  Guard* const guard_;
  const std::shared_ptr<Guard::Passage> passage_;  // a reply may come when the stream is gone
  const absl::Status refused_;
  const std::unique_ptr<WatchStream> inner_;
  bool asked_ = false;
};

class GuardedWatches final : public WatchService {
 public:
  GuardedWatches(Guard* guard, WatchService* inner) : guard_(guard), inner_(inner) {}

  std::unique_ptr<WatchStream> Watch(const CallContext& call,
                                     const kv::v1::WatchRequest& request) override {
    return std::make_unique<GuardedStream>(guard_, inner_, call, request);
  }

 private:
  Guard* const guard_;
  WatchService* const inner_;
};

}  // namespace

std::unique_ptr<KeyValueService> Guarded(Guard* guard, KeyValueService* inner, ComesFrom from) {
  return std::make_unique<GuardedKeyValue>(guard, inner, from);
}

std::unique_ptr<WatchService> Guarded(Guard* guard, WatchService* inner) {
  return std::make_unique<GuardedWatches>(guard, inner);
}

std::unique_ptr<AdminService> Guarded(Guard* guard, AdminService* inner) {
  return std::make_unique<GuardedAdmin>(guard, inner, ComesFrom::kClient);
}

}  // namespace quorate
