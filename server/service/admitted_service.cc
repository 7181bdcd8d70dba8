#include "server/service/admitted_service.h"

#include <memory>
#include <utility>

#include "common/routing_key.h"
#include "proto/condition.h"
#include "server/entry/admission.h"
#include "server/entry/redis_pipeline.h"
#include "server/service/key_operation.h"
#include "server/service/validate.h"

namespace quorate {
namespace {

// The processor time of a request, an operation of a batch and a scan's first page, as the number
// of value bytes that take about as long.
constexpr size_t kRequestCost = size_t{2} << 10;
constexpr size_t kOperationCost = 512;
constexpr size_t kCommandCost = 256;  // of a Redis pipeline
constexpr size_t kFirstPageCost = size_t{16} << 10;
constexpr size_t kReadBytesPerCost = 4;
constexpr uint64_t kShortScanKeysMax = 1024;
constexpr size_t kBulkCostMin = size_t{128} << 10;
constexpr size_t kAccountNameBytesMax = 128;

template <class Request>
AdmissionWindow::Request DescribeWork(const CallContext& call, const Request& request) {
  AdmissionWindow::Request work{.keyspace = request.header().keyspace()};
  work.cost = kRequestCost +
              (call.ticket != nullptr ? call.ticket->request_bytes() : request.ByteSizeLong());
  if constexpr (std::is_same_v<Request, kv::v1::GetRequest>) {
    work.cost += call.ticket != nullptr ? call.ticket->expected_bytes() / kReadBytesPerCost : 0;
  } else if constexpr (std::is_same_v<Request, kv::v1::ScanRequest>) {
    work.continues = !request.page_token().empty();
    const bool is_long = request.limit() == 0 || request.limit() > kShortScanKeysMax;
    work.cost = work.continues && is_long ? kBulkCostMin : kFirstPageCost;
  } else if constexpr (requires { request.operations(); }) {
    work.cost += kOperationCost * static_cast<size_t>(request.operations_size());
  } else if constexpr (requires { request.commands(); }) {
    work.cost += kCommandCost * static_cast<size_t>(request.commands_size());
    if (IsDeepPipeline(request)) {
      work.kind = AdmissionWindow::Kind::kPipeline;
    } else if (request.has_waiter() && !request.cursor().empty()) {
      // The tries of many idle workers must not use up the share of those that have work.
      work.kind = AdmissionWindow::Kind::kBlocked;
    }
  } else if constexpr (OperationAmong<Request, kv::v1::TouchRequest, kv::v1::DeleteRequest>) {
    // Locks are renewed and released like this.
    if (IsConditionSet(request.condition())) {
      work.kind = AdmissionWindow::Kind::kLock;
    }
  }
  if constexpr (std::is_same_v<Request, kv::v1::TransactRequest>) {
    if (!request.operations().empty()) {
      work.keyspace = KeyspaceOf(request, request.operations(0));
    }
  }
  if constexpr (requires { request.key(); }) {
    work.routing_hash = RoutingHash(RoutingKey(request.key(), RoutingRule::kTag));
  }
  work.keyspace = work.keyspace.substr(0, kAccountNameBytesMax);
  work.kind = work.cost >= kBulkCostMin ? AdmissionWindow::Kind::kBulk : work.kind;
  return work;
}

}  // namespace

template <class Request, class Response>
void AdmittedService::Start(absl::StatusOr<AdmissionWindow::Slot> slot, const CallContext& call,
                            const Request& request, Reply<Response> reply) {
  if (!slot.ok()) {
    if (call.ticket != nullptr && absl::IsResourceExhausted(slot.status())) {
      call.ticket->CountShed();
    }
    reply(std::move(slot).status());
    return;
  }
  inner_->Call(call, request, window_->LeaveBefore(*std::move(slot), std::move(reply)));
}

template <class Request, class Response>
void AdmittedService::Admit(const CallContext& call, const Request& request,
                            Reply<Response> reply) {
  AdmissionWindow::Request work = DescribeWork(call, request);
  work.forwarded = forwarded_;
  work.deadline = call.deadline;
  if (auto slot = window_->TryEnter(work)) {
    Start(*std::move(slot), call, request, std::move(reply));
    return;
  }
  // Only names that exist may become labels of metrics.
  if (const auto view = context_->view->Get();
      view == nullptr || view->keyspace(std::string(work.keyspace)) == nullptr) {
    inner_->Call(call, request, std::move(reply));
    return;
  }
  CallContext later = call;
  work.deadline = later.deadline =
      DeadlineOf(call, request.header().timeout_ms(), context_->clock->Now());
  later.hold_request = nullptr;
  auto kept = call.hold_request ? std::shared_ptr<const Request>(call.hold_request(), &request)
                                : std::make_shared<const Request>(request);
  window_->Wait(work, [this, later, kept = std::move(kept), reply = std::move(reply)](
                          absl::StatusOr<AdmissionWindow::Slot> slot) mutable {
    Start(std::move(slot), later, *kept, std::move(reply));
  });
}

void AdmittedService::Dispatch(const CallContext& call, const KeyValueRpc& rpc) {
  VisitRpc(rpc, [&](const auto& request, auto reply) { Admit(call, request, std::move(reply)); });
}

}  // namespace quorate
