// NodeKeyValueService: quorum keyspaces.
#include <algorithm>
#include <iterator>
#include <string>
#include <type_traits>
#include <utility>

#include "common/status_macros.h"
#include "fmt/format.h"
#include "proto/condition.h"
#include "proto/error_detail.h"
#include "proto/regions.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/quorum/quorum_view.h"
#include "server/service/batch_plan.h"
#include "server/service/batch_result.h"
#include "server/service/key_value_service.h"
#include "server/service/quorum_batch.h"
#include "server/service/quorum_values.h"
#include "server/service/receipt.h"

namespace quorate {
namespace {

// docs/decisions/0013-sessions-are-for-raft.md
absl::Status CheckNoSession(const kv::v1::RequestHeader& header, const std::string& keyspace) {
  const bool by_token = header.has_session_token();
  if (!by_token && header.read_mode() != kv::v1::READ_MODE_SESSION) {
    return absl::OkStatus();
  }
  return InvalidField(
      by_token ? "header.session_token" : "header.read_mode",
      fmt::format(
          "sessions need a keyspace with replication = raft; {} has quorum. There reads see "
          "all acknowledged writes where read_quorum + write_quorum > replicas and "
          "on_partition = strict (header.quorum asks more owners for one read), and with "
          "atomic they never go back",
          keyspace));
}

absl::Status CheckLinearizableRead(const kv::v1::RequestHeader& header,
                                   const QuorumPartition& partition) {
  if (header.read_mode() != kv::v1::READ_MODE_LINEARIZABLE || partition.linearizable) {
    return absl::OkStatus();
  }
  return InvalidField("header.read_mode",
                      fmt::format("{} is not atomic, so its reads are not linearizable; leave the "
                                  "mode out, or use a keyspace with atomic or raft",
                                  header.keyspace()));
}

// The home serves the regions without owners. A mistyped region must not pass for one of those: its
// writes would be missing from the `local` reads of the region that was meant.
absl::Status CheckRegionExists(const ClusterView& view, const kv::v1::Keyspace& keyspace,
                               const std::string& region) {
  if (std::ranges::any_of(view.state().nodes(), [&region](const auto& record) {
        return RegionOfZone(record.node().zone()) == region;
      })) {
    return absl::OkStatus();
  }
  return InvalidField(
      "region", fmt::format("no node is in {}, and {} has local quorums in {}; name one of these "
                            "regions, or none to use the first",
                            IsRegionWord(region) ? region : "a region of that name",
                            keyspace.name(), RegionsText(keyspace.policy().regions())));
}

}  // namespace

absl::Status NodeKeyValueService::NeedsRaft(const kv::v1::Keyspace& keyspace,
                                            std::string_view what) {
  return MakeError(
      kv::v1::REASON_NEEDS_RAFT, kv::v1::OUTCOME_NOT_DONE,
      fmt::format("{} need a keyspace with replication = raft; {} uses quorum replication, "
                  "whose replicas do not agree on an order of writes",
                  what, keyspace.name()));
}

absl::StatusOr<QuorumPartition> NodeKeyValueService::QuorumPartitionOf(
    const Admitted& admitted, const kv::v1::PartitionPlacement& placement, kv::v1::QuorumSize asked,
    Use use) {
  const kv::v1::KeyspacePolicy& policy = admitted.keyspace->policy();
  if (IsRegional(asked) && !HasRegionalQuorums(policy)) {
    return InvalidField(
        "header.quorum",
        fmt::format("local and each need a keyspace with such quorums, and {} counts "
                    "its owners regardless of regions",
                    admitted.keyspace->name()));
  }
  const uint32_t replicas = policy.replicas();
  if (const uint32_t owners = FewestOwnersIn(asked, policy); owners > replicas) {
    return InvalidField("header.quorum", fmt::format("{} has {} replicas, not {}",
                                                     admitted.keyspace->name(), replicas, owners));
  }
  // A delete without a context removes the siblings that a read would show.
  const bool reads = use == Use::kRead || use == Use::kScan ||
                     (use == Use::kBlindDelete && KeepsSiblings(policy) &&
                      policy.read_quorum() == kv::v1::QUORUM_SIZE_EACH);
  QuorumPartition partition = QuorumPartitionIn(
      *admitted.view, *admitted.keyspace, placement,
      {.size = asked, .region = admitted.region, .writes = !reads, .scans = use == Use::kScan});
  if (!partition.region.empty() && !admitted.region.empty() &&
      partition.region != admitted.region) {
    RETURN_IF_ERROR(CheckRegionExists(*admitted.view, *admitted.keyspace, admitted.region));
  }
  return partition;
}

absl::Status NodeKeyValueService::CheckQuorumMode(const Admitted& admitted,
                                                  const kv::v1::RequestHeader& header, bool scans) {
  const kv::v1::ReadMode mode = header.read_mode();
  if (!IsQuorum(*admitted.keyspace)) {
    return absl::OkStatus();
  }
  if (scans && mode == kv::v1::READ_MODE_LINEARIZABLE) {
    return InvalidField("header.read_mode",
                        fmt::format("{} has replication = quorum, so its scans are not "
                                    "linearizable; leave the mode out, or use a keyspace with raft",
                                    admitted.keyspace->name()));
  }
  if ((mode == kv::v1::READ_MODE_UNSPECIFIED || mode == kv::v1::READ_MODE_LINEARIZABLE) &&
      header.staleness_bound_ms() == 0) {
    return absl::OkStatus();
  }
  return InvalidField("header.read_mode",
                      fmt::format("bounded and any need a keyspace with replication = "
                                  "raft; reads of {} use its read_quorum or header.quorum",
                                  admitted.keyspace->name()));
}

void NodeKeyValueService::GetByQuorum(const Admitted& admitted, const kv::v1::GetRequest& request,
                                      Reply<kv::v1::GetResponse> reply) const {
  if (absl::Status status = CheckNoSession(request.header(), admitted.keyspace->name());
      !status.ok()) {
    reply(std::move(status));
    return;
  }
  if (absl::Status status = CheckQuorumMode(admitted, request.header(), /*scans=*/false);
      !status.ok()) {
    reply(std::move(status));
    return;
  }
  const auto partition =
      QuorumPartitionOf(admitted, *admitted.placement, request.header().quorum(), Use::kRead);
  if (!partition.ok()) {
    reply(partition.status());
    return;
  }
  if (absl::Status status = CheckLinearizableRead(request.header(), *partition); !status.ok()) {
    reply(std::move(status));
    return;
  }
  context_->coordinator->Read(
      *partition, request.key(), admitted.deadline,
      [this, view = admitted.view, keyspace_id = admitted.keyspace->keyspace_id(),
       key = request.key(), reply = std::move(reply)](absl::StatusOr<QuorumRead> read) mutable {
        if (!read.ok()) {
          reply(read.status());
          return;
        }
        if (!read->found) {
          reply(WithReceipt(KeyNotFound(), ReceiptOf(view->self(), *read)));
          return;
        }
        kv::v1::GetResponse response;
        FillHeader(read->version.ToBytes(), ReceiptOf(view->self(), *read),
                   response.mutable_header());
        response.set_context(ContextOf(*read, keyspace_id, key));
        response.set_value(std::move(read->value));
        response.set_ttl_ms(read->ttl_ms);
        response.mutable_siblings()->Assign(std::make_move_iterator(read->siblings.begin()),
                                            std::make_move_iterator(read->siblings.end()));
        reply(std::move(response));
      });
}

template <class Request, class Response>
void NodeKeyValueService::WriteByQuorum(const Admitted& admitted, const Request& request,
                                        Reply<Response> reply) const {
  if (absl::Status status = CheckNoSession(request.header(), admitted.keyspace->name());
      !status.ok()) {
    reply(std::move(status));
    return;
  }
  if (IsConditionSet(request.condition())) {
    reply(NeedsRaft(*admitted.keyspace, "conditions"));
    return;
  }
  const bool is_blind = std::is_same_v<Request, kv::v1::DeleteRequest> && request.context().empty();
  const auto partition = QuorumPartitionOf(admitted, *admitted.placement, request.header().quorum(),
                                           is_blind ? Use::kBlindDelete : Use::kWrite);
  if (!partition.ok()) {
    reply(partition.status());
    return;
  }
  auto value = QuorumValueOf(admitted.keyspace->keyspace_id(), request);
  if (!value.ok()) {
    reply(value.status());
    return;
  }
  context_->coordinator->Write(
      *partition, *std::move(value), admitted.deadline,
      [this, view = admitted.view,
       reply = std::move(reply)](absl::StatusOr<QuorumWrite> written) mutable {
        if (!written.ok()) {
          reply(written.status());
          return;
        }
        Response response;
        FillHeader(written->version.ToBytes(), ReceiptOf(view->self(), *written),
                   response.mutable_header());
        if constexpr (requires { response.set_existed(true); }) {
          response.set_existed(written->existed);
        }
        reply(std::move(response));
      });
}

void NodeKeyValueService::BatchByQuorum(const Admitted& admitted,
                                        const kv::v1::BatchRequest& request,
                                        Reply<kv::v1::BatchResponse> reply) const {
  if (request.atomic()) {
    reply(NeedsRaft(*admitted.keyspace, "atomic batches"));
    return;
  }
  QuorumBatch::Plan plan{.keyspace_id = admitted.keyspace->keyspace_id(),
                         .request = request,
                         .partitions = {},
                         .deadline = admitted.deadline};
  // All of them before the first one begins: a request that is wrong has no effect.
  for (const kv::v1::BatchOperation& operation : request.operations()) {
    const auto placement =
        RouteKey(*admitted.view, *admitted.keyspace, request.header(), KeyOf(operation));
    const bool is_blind = operation.has_delete_() && operation.delete_().context().empty();
    const Use use = operation.has_get() ? Use::kRead : is_blind ? Use::kBlindDelete : Use::kWrite;
    const auto partition =
        placement.ok() ? QuorumPartitionOf(admitted, **placement, request.header().quorum(), use)
                       : absl::StatusOr<QuorumPartition>(placement.status());
    absl::Status status = partition.ok() && operation.has_get()
                              ? CheckLinearizableRead(request.header(), *partition)
                              : partition.status();
    if (!status.ok()) {
      reply(std::move(status));
      return;
    }
    plan.partitions.push_back(*partition);
  }
  QuorumBatch::Start(
      context_->coordinator, value_sizes_.get(), std::move(plan),
      [this, view = admitted.view, reply = std::move(reply)](QuorumBatch::Results results) mutable {
        reply(BatchResponseOf(*view, /*atomic=*/false, std::move(results)));
      });
}

template void NodeKeyValueService::WriteByQuorum(const Admitted&, const kv::v1::PutRequest&,
                                                 Reply<kv::v1::PutResponse>) const;
template void NodeKeyValueService::WriteByQuorum(const Admitted&, const kv::v1::DeleteRequest&,
                                                 Reply<kv::v1::DeleteResponse>) const;

}  // namespace quorate
