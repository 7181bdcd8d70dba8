#include "server/service/guard/guarded_services.h"

#include <type_traits>
#include <utility>

namespace quorate {
namespace {

template <class Service, class AnyRpc>
class GuardedService : public Service {
 public:
  GuardedService(Guard* guard, Service* inner, CallOrigin from)
      : guard_(guard), inner_(inner), from_(from) {}

  void Dispatch(const CallContext& call, const AnyRpc& rpc) override {
    if (std::is_same_v<Service, KeyValueService> && guard_->IsIdle()) {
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
                   absl::Status refused =
                       guard->Leave(state.get(), answer.status(), answer.ok() ? &*answer : nullptr);
                   refused.ok() ? reply(std::move(answer)) : reply(std::move(refused));
                 });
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
  return std::make_unique<GuardedService<AdminService, AdminRpc>>(guard, inner,
                                                                  CallOrigin::kClient);
}

}  // namespace quorate
