#include "server/service/key_value_service.h"

#include <algorithm>
#include <utility>

#include "common/routing_key.h"
#include "common/status_macros.h"
#include "fmt/format.h"
#include "internal/v1/caller.pb.h"
#include "proto/error_detail.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/cluster/state/replica_specs.h"
#include "server/entry/admission.h"
#include "server/replication/applying/request_digest.h"
#include "server/service/batch_result.h"
#include "server/service/key_operation.h"
#include "server/service/known_fields.h"
#include "server/service/receipt.h"
#include "server/service/scan_token.h"
#include "server/service/transaction_plan.h"
#include "server/service/validate.h"
#include "server/storage/version.h"

namespace quorate {
namespace {

constexpr size_t kPageBytesDefault = size_t{1} << 20;
// Entries of a page without a limit: bounds the cost of very small ones.
constexpr uint64_t kPageEntriesMax = 65536;

kv::v1::ServedBy ServedByOf(const WriteAnswer& answer) {
  return answer.repeated ? kv::v1::SERVED_BY_REQUEST_MEMORY : kv::v1::SERVED_BY_COMMIT;
}

kv::v1::ServedBy ServedByLeadersOf(const ScanPlan& plan) {
  return plan.partitions.size() > 1 ? kv::v1::SERVED_BY_PARTITION_MERGE
                                    : kv::v1::SERVED_BY_LEADER_READ_INDEX;
}

absl::Status FirstError(std::initializer_list<absl::Status> statuses) {
  for (const absl::Status& status : statuses) {
    if (!status.ok()) {
      return status;
    }
  }
  return absl::OkStatus();
}

// Rejects a causal context on a write to a raft keyspace.
absl::Status CheckNoContext(const std::string& context) {
  return context.empty() ? absl::OkStatus()
                         : InvalidField("context",
                                        "is for keyspaces with replication = quorum; with raft, "
                                        "use the condition if_version instead");
}

// Refuses a write that would go wrong because sender and node know different policies.
absl::Status CheckPolicyEpoch(const kv::v1::RequestHeader& header,
                              const kv::v1::Keyspace& keyspace) {
  if (header.policy_epoch() != 0 && header.policy_epoch() < keyspace.first_policy_epoch() &&
      header.has_request_id() && IsQuorum(keyspace)) {
    return MakeError(kv::v1::REASON_STALE_EPOCH, kv::v1::OUTCOME_NOT_DONE,
                     fmt::format("{} was altered or created again, and has replication = quorum, "
                                 "where a request id does not make a retry safe",
                                 keyspace.name()));
  }
  // The node may have missed that a change of the ttl was taken back.
  if (header.policy_epoch() <= keyspace.policy_epoch() ||
      keyspace.change().from().ttl_ms() == keyspace.change().to().ttl_ms()) {
    return absl::OkStatus();
  }
  return MakeError(kv::v1::REASON_STALE_EPOCH, kv::v1::OUTCOME_NOT_DONE,
                   fmt::format("this node has policy epoch {} of {}, but the request has epoch {}, "
                               "so the default ttl may differ; try again",
                               keyspace.policy_epoch(), keyspace.name(), header.policy_epoch()));
}

// Rejects a session from an earlier era of the keyspace or partition, which can never be served.
absl::Status CheckEras(const kv::v1::SessionToken& token, const kv::v1::Keyspace& keyspace) {
  for (const kv::v1::SessionTokenEntry& entry : token.entries()) {
    const auto version = Version::FromBytes(entry.version());
    if (entry.keyspace_id() != keyspace.keyspace_id() || !version ||
        keyspace.partitions().empty()) {
      continue;
    }
    const uint32_t partition =
        PartitionOfHash(entry.hash_begin(), static_cast<uint32_t>(keyspace.partitions_size()));
    if (version->era() < EraOf(keyspace, keyspace.partitions(static_cast<int>(partition)))) {
      return MakeError(
          kv::v1::REASON_TOKEN_OF_OLDER_ERA, kv::v1::OUTCOME_NOT_DONE,
          "the session token is of an earlier history of this keyspace: its "
          "replication was switched, or it was interrupted, and data that the session "
          "saw may be lost. Begin a new session, and read again what it had relied on");
    }
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<NodeKeyValueService::Admitted> NodeKeyValueService::Admit(
    const absl::Status& valid, const CallContext& call, const kv::v1::RequestHeader& header) const {
  if (!valid.ok()) {
    return valid;
  }
  Admitted admitted;
  const MonotonicTime now = context_->clock->Now();
  admitted.deadline = DeadlineOf(call, header.timeout_ms(), now);
  if (admitted.deadline <= now) {
    return MakeError(kv::v1::REASON_DEADLINE, kv::v1::OUTCOME_NOT_DONE,
                     "the deadline had passed when the request arrived");
  }
  ASSIGN_OR_RETURN(admitted.view, context_->view->Served());
  const auto keyspace = KeyspaceOfRequest(*admitted.view, header);
  if (!keyspace.ok()) {
    return context_->UnlessStale(keyspace.status(), *admitted.view);
  }
  admitted.keyspace = *keyspace;
  if (call.caller != nullptr && HasRegionalQuorums((*keyspace)->policy())) {
    admitted.region = call.caller->region();
  }
  RETURN_IF_ERROR(CheckEras(header.session_token(), **keyspace));
  // A session has no token before its first answer, which gives it one.
  if (header.has_session_token() ||
      ReadModeOf(header, (*keyspace)->policy()) == kv::v1::READ_MODE_SESSION) {
    admitted.session = std::make_shared<const kv::v1::SessionToken>(header.session_token());
  }
  return admitted;
}

absl::StatusOr<NodeKeyValueService::Admitted> NodeKeyValueService::AdmitKey(
    const absl::Status& valid, const CallContext& call, Use use,
    const kv::v1::RequestHeader& header, std::string_view key) const {
  auto admitted = Admit(valid, call, header);
  if (!admitted.ok()) {
    return admitted;
  }
  ASSIGN_OR_RETURN(admitted->placement,
                   RouteKey(*admitted->view, *admitted->keyspace, header, key));
  if (call.trace != nullptr) {
    call.trace->routed = true;
    call.trace->group = admitted->group();
    call.trace->partition = admitted->placement->partition();
    admitted->trace = call.trace;
  }
  // Reads may be served at once.
  if (use == Use::kWrite) {
    RETURN_IF_ERROR(CheckPolicyEpoch(header, *admitted->keyspace));
    RETURN_IF_ERROR(ReservePartitionShare(call.ticket, admitted->group()));
  }
  return admitted;
}

void NodeKeyValueService::FillHeader(std::string version, kv::v1::ConsistencyReceipt receipt,
                                     kv::v1::ResponseHeader* header) const {
  header->set_version(std::move(version));
  *header->mutable_receipt() = std::move(receipt);
  header->set_cluster_time_us(context_->ClusterTimeMicros());
}

absl::StatusOr<kv::v1::GetResponse> NodeKeyValueService::GetResponseOf(const ClusterView& view,
                                                                       std::optional<Duration> age,
                                                                       ReadAnswer answer) const {
  auto receipt = ReceiptOf(view.self(), answer.served_by);
  SetPosition(answer, &receipt);
  if (age) {
    SetAge(age, &receipt);
    receipt.set_linearizable(*age == Duration::zero() && !answer.has_intent);
  }
  if (!answer.found) {
    return WithReceipt(KeyNotFound(), std::move(receipt));
  }
  kv::v1::GetResponse response;
  FillHeader(std::move(answer.version), std::move(receipt), response.mutable_header());
  response.set_value(std::move(answer.value));
  response.set_ttl_ms(answer.ttl_ms);
  return response;
}

void NodeKeyValueService::Handle(const CallContext& call, const kv::v1::GetRequest& request,
                                 Reply<kv::v1::GetResponse> reply) {
  const auto admitted =
      AdmitKey(FirstError({CheckAllKnown(request), CheckReadHeader(request.header()),
                           CheckOperation(request)}),
               call, Use::kRead, request.header(), request.key());
  if (!admitted.ok()) {
    reply(admitted.status());
    return;
  }
  const bool quorum = IsQuorum(*admitted->keyspace);
  const kv::v1::ReadMode mode = ReadModeOf(request.header(), admitted->keyspace->policy());
  // A lease read is cheapest and satisfies every mode, but lacks the version that sessions need.
  if (!quorum && admitted->session == nullptr) {
    if (auto leased = context_->TryLeaseGet(admitted->group(), request.key())) {
      reply(GetResponseOf(*admitted->view, Duration::zero(), *std::move(leased)));
      return;
    }
  }
  // What may have to wait for the partition is counted for it; reads of any replica never wait.
  if (quorum || mode != kv::v1::READ_MODE_ANY) {
    if (absl::Status reserved = ReservePartitionShare(call.ticket, admitted->group());
        !reserved.ok()) {
      reply(std::move(reserved));
      return;
    }
  }
  if (quorum) {
    GetByQuorum(*admitted, request, std::move(reply));
  } else {
    GetFromReplica(*admitted, mode, request, std::move(reply));
  }
}

template <class Response>
void NodeKeyValueService::Write(const Admitted& admitted, internal::v1::Command command,
                                Reply<Response> reply) const {
  // The callback has all of `admitted`: keyspace and placement point into its view.
  context_->Write(
      *admitted.keyspace, admitted.group(), std::move(command), admitted.options(),
      [this, admitted, reply = std::move(reply)](absl::StatusOr<WriteAnswer> answer) mutable {
        if (!answer.ok()) {
          reply(WithLeaderAddress(answer.status(), *admitted.view));
          return;
        }
        auto receipt = ReceiptOf(admitted.view->self(), ServedByOf(*answer));
        SetPosition(*answer, &receipt);
        if (const absl::Status refused = RefusalOf(answer->result); !refused.ok()) {
          reply(InSession(admitted, answer->partition_version,
                          WithReceipt(refused, std::move(receipt))));
          return;
        }
        Response response;
        FillHeader(answer->result.version(), std::move(receipt), response.mutable_header());
        if (admitted.session != nullptr) {
          *response.mutable_header()->mutable_session_token() =
              NextToken(admitted, answer->partition_version);
        }
        if constexpr (requires { response.set_existed(true); }) {
          response.set_existed(answer->result.existed());
        }
        if constexpr (requires { response.set_value(int64_t{1}); }) {
          response.set_value(answer->result.number());
        }
        reply(std::move(response));
      });
}

template <class Request, class Response>
void NodeKeyValueService::Handle(const CallContext& call, const Request& request,
                                 Reply<Response> reply) {
  const auto admitted =
      AdmitKey(FirstError({CheckAllKnown(request), CheckWriteHeader(request.header()),
                           CheckOperation(request)}),
               call, Use::kWrite, request.header(), request.key());
  if (!admitted.ok()) {
    reply(admitted.status());
    return;
  }
  const kv::v1::Keyspace& keyspace = *admitted->keyspace;
  absl::Status status = CheckOperationIn(request, keyspace.policy());
  if constexpr (OperationAmong<Request, kv::v1::PutRequest, kv::v1::DeleteRequest>) {
    if (status.ok() && IsQuorum(keyspace)) {
      WriteByQuorum(*admitted, request, std::move(reply));
      return;
    }
    status.Update(CheckNoContext(request.context()));
  } else if (IsQuorum(keyspace)) {
    status = NeedsRaft(keyspace,
                       OperationAmong<Request, kv::v1::TouchRequest> ? "touches" : "increments");
  }
  if (!status.ok()) {
    reply(std::move(status));
    return;
  }
  internal::v1::Command command;
  if (request.header().has_request_id()) {
    *command.mutable_request_id() = request.header().request_id();
  }
  BuildCommand(&request, keyspace.policy(), FieldFor<Request>(&command));
  SetRequestDigests(admitted->view->feature_level(), &command);
  Write(*admitted, std::move(command), std::move(reply));
}

kv::v1::BatchResponse NodeKeyValueService::BatchResponseOf(const ClusterView& view, bool atomic,
                                                           BatchResults results) const {
  kv::v1::BatchResponse response;
  FillHeader("",
             ReceiptOf(view.self(),
                       atomic ? results.front().served_by() : kv::v1::SERVED_BY_PARTITION_MERGE),
             response.mutable_header());
  response.mutable_results()->Reserve(static_cast<int>(results.size()));
  for (kv::v1::BatchResult& result : results) {
    // In raft keyspaces the receipt has only its position so far.
    if (result.receipt().served_by() != result.served_by()) {
      auto receipt = ReceiptOf(view.self(), result.served_by());
      receipt.MergeFrom(result.receipt());
      *result.mutable_receipt() = std::move(receipt);
    }
    *response.add_results() = std::move(result);
  }
  if (atomic) {
    *response.mutable_header()->mutable_receipt() = response.results(0).receipt();
  }
  return response;
}

void NodeKeyValueService::Handle(const CallContext& call, const kv::v1::BatchRequest& request,
                                 Reply<kv::v1::BatchResponse> reply) {
  const auto& operations = request.operations();
  const auto admitted =
      Admit(FirstError({CheckAllKnown(request), CheckBatch(request)}), call, request.header());
  if (!admitted.ok()) {
    reply(admitted.status());
    return;
  }
  absl::Status allowed = FirstError(
      {CheckBatchIn(request, RoutingRuleOf(*admitted->keyspace), admitted->keyspace->policy()),
       CheckPolicyEpoch(request.header(), *admitted->keyspace)});
  if (!allowed.ok()) {
    reply(std::move(allowed));
    return;
  }
  // A batch may wait for any of its partitions, so all batches share one admission account, which
  // leaves half of the capacity to other requests.
  if (absl::Status reserved = ReservePartitionShare(call.ticket, Admission::kManyPartitions);
      !reserved.ok()) {
    reply(std::move(reserved));
    return;
  }
  if (IsQuorum(*admitted->keyspace)) {
    BatchByQuorum(*admitted, request, std::move(reply));
    return;
  }
  for (const kv::v1::BatchOperation& operation : operations) {
    absl::Status status = CheckNoContext(operation.has_put() ? operation.put().context()
                                                             : operation.delete_().context());
    if (!status.ok()) {
      reply(std::move(status));
      return;
    }
  }
  BatchPlan plan{
      .view = admitted->view,
      .keyspace = admitted->keyspace,
      .options = {.deadline = admitted->deadline, .trace = request.atomic() ? call.trace : nullptr},
      .request = request};
  auto answer = [this, view = admitted->view, atomic = request.atomic(),
                 reply = std::move(reply)](absl::StatusOr<BatchResults> results) mutable {
    if (results.ok()) {
      reply(BatchResponseOf(*view, atomic, *std::move(results)));
    } else {
      reply(results.status());
    }
  };
  if (request.atomic()) {
    RunAtomicBatch(context_, std::move(plan), std::move(answer));
  } else {
    BatchRun::Start(context_, std::move(plan), std::move(answer));
  }
}

void NodeKeyValueService::Handle(const CallContext& call, const kv::v1::TransactRequest& request,
                                 Reply<kv::v1::BatchResponse> reply) {
  const auto view = context_->view->Served();
  const absl::Status known = FirstError({CheckAllKnown(request), view.status()});
  auto plan = known.ok() ? PlanTransaction(**view, request) : known;
  if (!plan.ok()) {
    reply(known.ok() ? context_->UnlessStale(plan.status(), **view) : known);
    return;
  }
  kv::v1::RequestHeader header = request.header();
  header.set_keyspace(KeyspaceOf(request, request.operations(0)));
  const auto admitted =
      AdmitKey(absl::OkStatus(), call, Use::kWrite, header, KeyOf(request.operations(0)));
  if (!admitted.ok()) {
    reply(admitted.status());
    return;
  }
  auto done = [this, view = admitted->view, gets = plan->gets,
               reply = std::move(reply)](absl::StatusOr<WriteAnswer> answer) mutable {
    if (!answer.ok()) {
      reply(WithLeaderAddress(answer.status(), *view));
      return;
    }
    auto receipt = ReceiptOf(view->self(), ServedByOf(*answer));
    SetPosition(*answer, &receipt);
    auto results = TransactionResults(gets, *std::move(answer));
    if (!results.ok()) {
      reply(WithReceipt(results.status(), std::move(receipt)));
      return;
    }
    kv::v1::BatchResponse response;
    FillHeader("", std::move(receipt), response.mutable_header());
    for (kv::v1::BatchResult& result : *results) {
      *response.add_results() = std::move(result);
    }
    reply(std::move(response));
  };
  context_->transactions->Run(*std::move(plan), admitted->deadline, std::move(done));
}

absl::StatusOr<ScanPlan> NodeKeyValueService::PlanScan(const Admitted& admitted,
                                                       const kv::v1::ScanRequest& request,
                                                       uint64_t bounds_hash) const {
  RETURN_IF_ERROR(CheckQuorumMode(admitted, request.header(), /*scans=*/true));
  const kv::v1::Keyspace& keyspace = *admitted.keyspace;
  ScanPlan plan;
  plan.view = admitted.view;
  plan.deadline = admitted.deadline;
  plan.begin = request.prefix().empty() ? request.begin() : request.prefix();
  plan.end = request.prefix().empty() ? request.end() : PrefixEnd(request.prefix());
  plan.limit = request.limit() == 0 ? kPageEntriesMax : std::min(request.limit(), kPageEntriesMax);
  plan.page_bytes = request.page_bytes() == 0 ? kPageBytesDefault : request.page_bytes();
  plan.keys_only = request.keys_only();
  plan.order.reverse = request.reverse();
  if (!request.page_token().empty()) {
    ASSIGN_OR_RETURN(auto last_key, DecodeScanToken(bounds_hash, request.page_token()));
    plan.order.ResumeAfterKey(last_key, &plan);
  }
  if (!plan.end.empty() && plan.begin >= plan.end) {
    return plan;  // of no partition: an empty page
  }
  const auto of_prefix = RoutingKeyOfPrefix(request.prefix(), RoutingRuleOf(keyspace));
  if (!request.routing_key().empty() || of_prefix) {
    const std::string_view routing_key =
        request.routing_key().empty() ? *of_prefix : std::string_view(request.routing_key());
    const uint32_t partition =
        PartitionOfHash(RoutingHash(routing_key), keyspace.policy().partitions());
    plan.partitions.push_back(&keyspace.partitions(static_cast<int>(partition)));
    return plan;
  }
  for (const kv::v1::PartitionPlacement& placement : keyspace.partitions()) {
    plan.partitions.push_back(&placement);
  }
  return plan;
}

void NodeKeyValueService::Handle(const CallContext& call, const kv::v1::ScanRequest& request,
                                 Reply<kv::v1::ScanResponse> reply) {
  const auto admitted =
      Admit(FirstError({CheckAllKnown(request), CheckScan(request)}), call, request.header());
  if (!admitted.ok()) {
    reply(admitted.status());
    return;
  }
  const uint64_t bounds_hash = ScanBoundsHash(admitted->keyspace->keyspace_id(), request);
  auto plan = PlanScan(*admitted, request, bounds_hash);
  if (!plan.ok()) {
    reply(plan.status());
    return;
  }
  plan->given_up = call.given_up;
  kv::v1::ServedBy served_by = ServedByLeadersOf(*plan);
  const kv::v1::ReadMode mode = ReadModeOf(request.header(), admitted->keyspace->policy());
  // Scans take no part in sessions: where those are the keyspace's default they are linearizable.
  if (mode == kv::v1::READ_MODE_BOUNDED || mode == kv::v1::READ_MODE_ANY) {
    served_by = kv::v1::SERVED_BY_REPLICA;
    plan->from_replicas = true;
    if (mode == kv::v1::READ_MODE_BOUNDED) {
      plan->bound = BoundOf(request.header(), admitted->keyspace->policy());
    }
  }
  if (IsQuorum(*admitted->keyspace)) {
    served_by = kv::v1::SERVED_BY_QUORUM_READ;
    for (const kv::v1::PartitionPlacement* placement : plan->partitions) {
      auto partition =
          QuorumPartitionOf(*admitted, *placement, request.header().quorum(), Use::kScan);
      if (!partition.ok()) {
        reply(partition.status());
        return;
      }
      plan->quorum.push_back(*std::move(partition));
    }
  }
  ScanOperation::Run(context_, *std::move(plan),
                     [this, view = admitted->view, bounds_hash, served_by,
                      reply = std::move(reply)](absl::StatusOr<PageAnswer> page) mutable {
                       if (!page.ok()) {
                         reply(page.status());
                         return;
                       }
                       kv::v1::ScanResponse response;
                       auto receipt = ReceiptOf(view->self(), served_by, *page);
                       SetPosition(*page, &receipt);
                       FillHeader("", std::move(receipt), response.mutable_header());
                       if (page->more) {
                         response.set_next_page_token(EncodeScanToken(bounds_hash, page->through));
                       }
                       for (kv::v1::ScanEntry& entry : page->entries) {
                         *response.add_entries() = std::move(entry);
                       }
                       reply(std::move(response));
                     });
}

void NodeKeyValueService::Dispatch(const CallContext& call, const KeyValueRpc& rpc) {
  VisitRpc(rpc, [&](const auto& request, auto reply) { Handle(call, request, std::move(reply)); });
}

}  // namespace quorate
