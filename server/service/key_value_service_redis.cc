// NodeKeyValueService: the commands of Redis clients.
#include <memory>
#include <utility>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "proto/error_detail.h"
#include "proto/keyspace_settings.h"
#include "server/entry/admission.h"
#include "server/exchange/replica_reader.h"
#include "server/redis/execution/executors.h"
#include "server/replication/applying/deduplication_table.h"
#include "server/service/key_value_service.h"
#include "server/service/redis_routing.h"
#include "server/service/validate.h"

namespace quorate {

using internal::v1::ExecuteRequest;

absl::StatusOr<NodeKeyValueService::Admitted> NodeKeyValueService::AdmitCommands(
    const CallContext& call, const ExecuteRequest& request) const {
  const kv::v1::RequestHeader& header = request.header();
  if (request.commands().empty() || request.commands(0).slot() >= kRedisSlots ||
      (header.has_request_id() && !DeduplicationTable::IsValid(header.request_id()))) {
    return InvalidField("commands", "are missing, or their slot or request id is malformed");
  }
  Admitted admitted;
  admitted.deadline = call.deadline;
  ASSIGN_OR_RETURN(admitted.view, context_->view->Served());
  const auto keyspace = RequireKeyspace(*admitted.view, header.keyspace());
  if (!keyspace.ok()) {
    return context_->UnlessStale(keyspace.status(), *admitted.view);
  }
  admitted.keyspace = *keyspace;
  if (!IsRedis(admitted.keyspace->policy())) {
    return MakeError(
        kv::v1::REASON_STALE_EPOCH, kv::v1::OUTCOME_NOT_DONE,
        fmt::format("{} was created again without routing = redis", header.keyspace()));
  }
  ASSIGN_OR_RETURN(admitted.placement,
                   RouteKey(*admitted.view, **keyspace, header, KeyToRoute(request)));
  RETURN_IF_ERROR(ReservePartitionShare(call.ticket, admitted.group()));
  return admitted;
}

void NodeKeyValueService::Handle(const CallContext& call, const ExecuteRequest& request,
                                 Reply<internal::v1::ExecuteResponse> reply) {
  const auto admitted = AdmitCommands(call, request);
  if (!admitted.ok()) {
    reply(admitted.status());
    return;
  }
  const kv::v1::KeyspacePolicy& policy = admitted->keyspace->policy();
  redis::Execution execution{
      .request = call.hold_request
                     ? std::shared_ptr<const ExecuteRequest>(call.hold_request(), &request)
                     : std::make_shared<const ExecuteRequest>(request),
      .group = admitted->group(),
      .deadline = admitted->deadline,
      .value_bytes_max = ValueBytesMaxOf(policy),
      .allows_scripts = policy.scripts() == kv::v1::SCRIPT_USE_ON,
      .is_cache = IsCache(policy),
      .at_follower = context_->MayReadAtFollower(request.header()),
      .done = std::move(reply)};
  if (IsRedisCluster(policy)) {
    const uint32_t partition = admitted->placement->partition();
    execution.slots = {FirstSlotOf(partition, policy.partitions()),
                       FirstSlotOf(partition + 1, policy.partitions())};
  }
  const bool is_bounded = policy.read() == kv::v1::READ_MODE_BOUNDED;
  // Redis clients have no session tokens, so read = session is linearizable for them.
  if ((!is_bounded && policy.read() != kv::v1::READ_MODE_ANY) ||
      request.header().read_mode() == kv::v1::READ_MODE_LINEARIZABLE ||
      !redis::Executors::OnlyReads(request)) {
    context_->redis->Execute(std::move(execution));
    return;
  }
  auto read = [this,
               execution = std::move(execution)](absl::StatusOr<ReplicaRead> position) mutable {
    position.ok()
        ? context_->redis->ReadAfter(position->answer, /*linearizable=*/false, std::move(execution))
        : execution.done(position.status());
  };
  ReplicaReader& reader = *context_->replica_reader;
  const CallOptions options{.deadline = admitted->deadline, .in_place = true};
  if (is_bounded) {
    reader.GetBounded(admitted->group(), "", BoundOf(request.header(), policy), options,
                      std::move(read));
  } else {
    reader.GetAny(admitted->group(), "", options, std::move(read));
  }
}

}  // namespace quorate
