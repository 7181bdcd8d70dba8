#include "server/service/forwarding/partition_client.h"

#include <utility>

#include "fmt/format.h"
#include "proto/error_detail.h"
#include "server/service/forwarding/forwarded_call.h"

namespace quorate {

using internal::v1::AppliedResult;
using internal::v1::Command;

namespace {

// Drops the routing hints, which the client would take for those of its own request.
absl::Status ErrorAt(const std::string& where, kv::v1::Reason reason, const absl::Status& error) {
  const kv::v1::ErrorDetail original = DetailOf(error).value_or(kv::v1::ErrorDetail());
  kv::v1::ErrorDetail detail;
  detail.set_reason(reason);
  detail.set_outcome(OutcomeOf(error));
  detail.set_field(original.field());
  detail.set_retry_delay_ms(original.retry_delay_ms());
  return MakeError(detail, fmt::format("{}: {}", where, std::string(error.message())));
}

}  // namespace

Command PartitionClient::CommandOf(TransactionKind kind, const internal::v1::AttemptId& attempt) {
  Command command;
  command.mutable_transaction()->set_kind(kind);
  *command.mutable_transaction()->mutable_attempt() = attempt;
  return command;
}

Coroutine<AppliedResult> PartitionClient::Send(GroupId group, Command command,
                                               MonotonicTime deadline) {
  internal::v1::ForwardedRequest request;
  request.mutable_step()->set_group_id(group.value());
  *request.mutable_step()->mutable_command() = std::move(command);
  auto answer = co_await Await<internal::v1::ForwardedResponse>([&](auto done) {
    ForwardedCall::StartRound(&forwarding_, host_->LeaderOf(group), std::move(request), deadline,
                              std::move(done));
  });
  if (answer.ok()) {
    co_return std::move(*answer->mutable_step());
  }
  const absl::Status& error = answer.status();
  co_return ErrorAt(NameOf(group),
                    IsForAnotherNode(error) ? kv::v1::REASON_NO_LEADER : ReasonOf(error), error);
}

Coroutine<AppliedResult> PartitionClient::SendToOwner(NodeId node, ReplicaId owner, Command command,
                                                      MonotonicTime deadline) {
  internal::v1::ForwardedRequest request;
  request.mutable_step()->set_group_id(GroupOfOwner(owner).value());
  *request.mutable_step()->mutable_command() = std::move(command);
  CO_ASSIGN(internal::v1::ForwardedResponse answer, Ask(node, std::move(request), deadline));
  co_return std::move(*answer.mutable_step());
}

Coroutine<internal::v1::ForwardedResponse> PartitionClient::Ask(
    NodeId node, internal::v1::ForwardedRequest request, MonotonicTime deadline) const {
  if (!client_->Reaches(node)) {
    co_return MakeError(kv::v1::REASON_NO_LEADER, kv::v1::OUTCOME_NOT_DONE,
                        fmt::format("node {} is out of reach", node.value()));
  }
  auto answer = co_await Await<internal::v1::ForwardedResponse>(
      [&](auto done) { client_->Ask(node, std::move(request), deadline, std::move(done)); });
  if (!answer.ok()) {
    co_return ErrorAt(fmt::format("node {}", node.value()), ReasonOf(answer.status()),
                      answer.status());
  }
  co_return answer;
}

Coroutine<AppliedResult> PartitionClient::SendStep(GroupId group, TransactionKind kind,
                                                   internal::v1::AttemptId attempt,
                                                   MonotonicTime deadline) {
  // A group with a higher id may be one that this node has not heard of yet.
  if (const auto view = view_->Get(); view->group(group.value()).keyspace == nullptr &&
                                      group.value() < view->state().next_group_id()) {
    co_return AppliedResult();
  }
  co_return co_await Send(group, CommandOf(kind, attempt), deadline);
}

Coroutine<> PartitionClient::Finish(GroupId group, TransactionKind kind,
                                    internal::v1::AttemptId attempt) {
  CO_TRY(SendStep(group, kind, std::move(attempt), clock_->Now() + kTimeout));
  co_return absl::OkStatus();
}

void PartitionClient::TellMetaLeader(internal::v1::ForwardedRequest request) const {
  if (const NodeId leader = meta_->leader(); !leader.IsZero() && client_->Reaches(leader)) {
    client_->Ask(leader, std::move(request), clock_->Now() + kTimeout,
                 [](const auto& /*answer*/) {});
  }
}

Coroutine<> PartitionClient::Propose(internal::v1::ClusterCommand command, Duration timeout) const {
  co_return co_await Await([&](auto done) {
    meta_->Propose(std::move(command), clock_->Now() + timeout, std::move(done));
  });
}

std::string PartitionClient::NameOf(GroupId group) const {
  const auto view = view_->Get();
  const GroupPlace place = view->group(group.value());
  if (place.keyspace == nullptr) {
    return fmt::format("group {}", group.value());
  }
  return fmt::format("partition {} of {}{}", place.placement->partition(),
                     RulesOf(*place.keyspace).subject, RealName(place.keyspace->name()));
}

}  // namespace quorate
