#include "testing/faulty_key_value_service.h"

#include <utility>

#include "proto/error_detail.h"

namespace quorate::testing {

template <class Request, class Response>
void FaultyKeyValueService::Forward(const CallContext& context, const Request& request,
                                    Reply<Response> reply) {
  const Faults faults = faults_->Get();
  const bool write = kMethodOf<Request>.PermissionFor(request) >= Permission::kWrite;
  if (write && faults.refuse_writes) {
    // Without a retry delay, which tells clients that waiting will not help.
    reply(MakeError(kv::v1::REASON_LOG_FULL, kv::v1::OUTCOME_NOT_DONE,
                    "this LocalNode refuses writes, as its test asked for"));
    return;
  }
  if (write && faults.lose_write_answers) {
    node_->Call(context, request,
                [holder = holder_, until = context.deadline,
                 reply = std::move(reply)](const absl::StatusOr<Response>&) mutable {
                  // Drop the reply unanswered, once the caller has stopped waiting.
                  holder->PostAt(until, [reply = std::move(reply)] {});
                });
    return;
  }
  if (faults.answer_delay > Duration::zero()) {
    node_->Call(context, request,
                [holder = holder_, until = clock_->Now() + faults.answer_delay,
                 reply = std::move(reply)](absl::StatusOr<Response> answer) mutable {
                  holder->PostAt(until,
                                 [reply = std::move(reply), answer = std::move(answer)]() mutable {
                                   reply(std::move(answer));
                                 });
                });
    return;
  }
  node_->Call(context, request, std::move(reply));
}

void FaultyKeyValueService::Dispatch(const CallContext& call, const KeyValueRpc& rpc) {
  VisitRpc(rpc, [&](const auto& request, auto reply) { Forward(call, request, std::move(reply)); });
}

}  // namespace quorate::testing
