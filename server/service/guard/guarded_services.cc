#include "server/service/guard/guarded_services.h"

#include <algorithm>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "server/service/transaction_plan.h"

namespace quorate {
namespace {

// The operations of a transaction in one keyspace.
struct KeyspaceShare {
  kv::v1::BatchRequest batch;
  std::vector<int> positions;
  Permission permission = Permission::kRead;
  std::unique_ptr<Guard::CallState> state;  // null unless it has entered
};

// A request with too many or no operations is refused later, but needs a grant all the same.
std::vector<KeyspaceShare> SharesOf(const kv::v1::TransactRequest& request) {
  std::vector<KeyspaceShare> shares;
  for (int i = 0; i < std::min(request.operations_size(), kTransactionOperationsMax); ++i) {
    const kv::v1::BatchOperation& operation = request.operations(i);
    const std::string& name = KeyspaceOf(request, operation);
    auto share = std::ranges::find_if(
        shares, [&name](const auto& each) { return each.batch.header().keyspace() == name; });
    if (share == shares.end()) {
      share = shares.emplace(shares.end());
      share->batch.mutable_header()->set_keyspace(name);
    }
    *share->batch.add_operations() = operation;
    share->positions.push_back(i);
    share->permission = std::max(share->permission, PermissionForStep(operation));
  }
  if (shares.empty()) {
    *shares.emplace_back().batch.mutable_header() = request.header();
  }
  return shares;
}

absl::Status LeaveAll(Guard* guard, const std::vector<KeyspaceShare>& shares,
                      const absl::StatusOr<kv::v1::BatchResponse>& answer) {
  absl::Status refused;
  for (const KeyspaceShare& share : shares) {
    kv::v1::BatchResponse own;
    for (size_t i = 0; answer.ok() && i < share.positions.size(); ++i) {
      *own.add_results() = answer->results(share.positions[i]);
    }
    if (share.state != nullptr) {
      refused.Update(
          guard->Leave(share.state.get(), answer.status(), answer.ok() ? &own : nullptr));
    }
  }
  return refused;
}

template <class Service, class AnyRpc>
class GuardedService : public Service {
 public:
  GuardedService(Guard* guard, Service* inner, CallOrigin from)
      : guard_(guard), inner_(inner), from_(from) {}

  void Dispatch(const CallContext& call, const AnyRpc& rpc) override {
    if (std::is_same_v<Service, KeyValueService> && guard_->IsIdle() &&
        (call.caller == nullptr || !IsAlwaysChecked(*call.caller))) {
      inner_->Dispatch(call, rpc);
      return;
    }
    VisitRpc(rpc, [&](const auto& request, auto reply) {
      this->Intercept(call, request, std::move(reply));
    });
  }

 protected:
  template <class Request, class Response>
  void Intercept(const CallContext& call, const Request& request, Reply<Response> reply) {
    auto state = std::make_unique<Guard::CallState>(call.caller, from_, Describe(request));
    if (absl::Status refused = guard_->Enter(state.get(), &request); !refused.ok()) {
      reply(std::move(refused));
      return;
    }
    inner_->Call(call, request,
                 [guard = guard_, state = std::move(state),
                  reply = std::move(reply)](absl::StatusOr<Response> answer) mutable {
                   if constexpr (kMethodOf<Request>.is_admin() && kMethodOf<Request>.writes() &&
                                 !std::is_same_v<Request, kv::v1::LoadRecordsRequest>) {
                     if (answer.ok() && state->is_admin_change()) {
                       guard->LeaveDone(state.get(), [answer = std::move(answer),
                                                      reply = std::move(reply)]() mutable {
                         reply(std::move(answer));
                       });
                       return;
                     }
                   }
                   absl::Status refused =
                       guard->Leave(state.get(), answer.status(), answer.ok() ? &*answer : nullptr);
                   refused.ok() ? reply(std::move(answer)) : reply(std::move(refused));
                 });
  }

  // Judges, charges and audits a transaction as one batch for each of its keyspaces.
  void Intercept(const CallContext& call, const kv::v1::TransactRequest& request,
                 Reply<kv::v1::BatchResponse> reply) {
    std::vector<KeyspaceShare> shares = SharesOf(request);
    const bool writes = PermissionForTransact(request) != Permission::kRead;
    absl::Status refused;
    for (auto share = shares.begin(); share != shares.end() && refused.ok(); ++share) {
      CallDescription described("Transact", share->permission, share->batch.header().keyspace());
      described.operations = static_cast<uint32_t>(std::max<size_t>(share->positions.size(), 1));
      described.beside_write = writes;
      auto state = std::make_unique<Guard::CallState>(call.caller, from_, std::move(described));
      refused = guard_->Enter(state.get(), &share->batch);
      share->state = refused.ok() ? std::move(state) : nullptr;
      share->batch = {};
    }
    auto done = [guard = guard_, shares = std::move(shares),
                 reply = std::move(reply)](absl::StatusOr<kv::v1::BatchResponse> answer) mutable {
      absl::Status withheld = LeaveAll(guard, shares, answer);
      withheld.ok() ? reply(std::move(answer)) : reply(std::move(withheld));
    };
    if constexpr (std::is_same_v<Service, KeyValueService>) {
      refused.ok() ? inner_->Call(call, request, std::move(done)) : done(std::move(refused));
    }
  }

  [[nodiscard]] absl::Status Precheck(std::shared_ptr<const internal::v1::Caller> caller,
                                      CallDescription asked,
                                      const google::protobuf::Message* request) {
    Guard::CallState state(std::move(caller), from_, std::move(asked));
    return guard_->Precheck(&state, request);
  }

 private:
  Guard* const guard_;
  Service* const inner_;
  const CallOrigin from_;
};

class GuardedKeyValue final : public GuardedService<KeyValueService, KeyValueRpc> {
 public:
  using GuardedService::GuardedService;

  absl::Status CheckPutCaller(const CallContext& call, const kv::v1::PutRequest& request) override {
    return Precheck(call.caller, Describe(request), &request);
  }
  absl::Status Authenticate(const std::shared_ptr<const internal::v1::Caller>& caller,
                            std::string_view method) override {
    return Precheck(caller, {method, Permission::kAnyUser}, nullptr);
  }
};

class GuardedAdmin final : public GuardedService<AdminService, AdminRpc> {
 public:
  GuardedAdmin(Guard* guard, AdminService* inner)
      : GuardedService(guard, inner, CallOrigin::kClient), checker_(guard) {}

  absl::Status CheckCluster(std::string_view named) const override {
    return checker_->CheckCluster(named);
  }

 private:
  const Guard* const checker_;
};

// Authorizes each message when it is ready, so that none made after a revocation is sent. Quotas
// and the audit log count the watch as one call, which ends with its first message.
class GuardedStream final : public WatchStream {
 public:
  GuardedStream(Guard* guard, WatchService* service, const CallContext& call,
                const kv::v1::WatchRequest& request)
      : guard_(guard),
        state_(std::make_shared<Guard::CallState>(call.caller, CallOrigin::kClient,
                                                  Describe(request))),
        refused_(guard->Enter(state_.get(), &request)),
        inner_(refused_.ok() ? service->Watch(call, request) : nullptr) {}

  void Next(Reply<kv::v1::WatchResponse> reply) override {
    if (inner_ == nullptr) {
      reply(refused_);
      return;
    }
    inner_->Next([guard = guard_, state = state_, is_first = !std::exchange(asked_, true),
                  reply = std::move(reply)](absl::StatusOr<kv::v1::WatchResponse> message) mutable {
      absl::Status refused = is_first ? guard->Leave(state.get(), message.status(), nullptr)
                                      : guard->Recheck(state.get());
      refused.ok() ? reply(std::move(message)) : reply(std::move(refused));
    });
  }

 private:
  Guard* const guard_;
  const std::shared_ptr<Guard::CallState> state_;  // a reply may come when the stream is gone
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

std::unique_ptr<KeyValueService> Guarded(Guard* guard, KeyValueService* inner, CallOrigin from) {
  return std::make_unique<GuardedKeyValue>(guard, inner, from);
}

std::unique_ptr<WatchService> Guarded(Guard* guard, WatchService* inner) {
  return std::make_unique<GuardedWatches>(guard, inner);
}

std::unique_ptr<AdminService> Guarded(Guard* guard, AdminService* inner) {
  return std::make_unique<GuardedAdmin>(guard, inner);
}

}  // namespace quorate
