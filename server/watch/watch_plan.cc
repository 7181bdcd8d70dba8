#include "server/watch/watch_plan.h"

#include <algorithm>
#include <bit>
#include <optional>
#include <utility>

#include "common/routing_key.h"
#include "common/status_macros.h"
#include "proto/error_detail.h"
#include "server/cluster/state/keyspace_policy.h"

namespace quorate {
namespace {

using internal::v1::WatchCursor;

// Fills in the keys. Returns the routing key that all of them have, if they have one.
std::optional<std::string_view> PlanKeys(const kv::v1::WatchRequest& request, RoutingRule rule,
                                         internal::v1::ChangesRequest* poll) {
  if (!request.key().empty()) {
    poll->set_begin(request.key());
    poll->set_end(request.key() + '\0');
    return RoutingKey(request.key(), rule);
  }
  poll->set_begin(request.prefix().empty() ? request.begin() : request.prefix());
  poll->set_end(request.prefix().empty() ? request.end() : PrefixEnd(request.prefix()));
  if (request.routing_key().empty()) {
    return RoutingKeyOfPrefix(request.prefix(), rule);
  }
  if (rule == RoutingRule::kTag) {
    poll->set_routing_key(request.routing_key());
  } else {  // only the key itself has it
    const std::string behind = request.routing_key() + '\0';
    poll->set_begin(std::max(poll->begin(), request.routing_key()));
    poll->set_end(poll->end().empty() ? behind : std::min(poll->end(), behind));
  }
  return request.routing_key();
}

absl::Status Resume(std::string_view bytes, WatchPlan* plan) {
  ASSIGN_OR_RETURN(auto token, DecodeWatchToken(bytes));
  if (token.bounds_hash != plan->token.bounds_hash) {
    return InvalidField("resume_token",
                        "belongs to a watch of other keys, or of another keyspace or cluster");
  }
  if (std::pair(token.keyspace_id, token.generation) >
      std::pair(plan->token.keyspace_id, plan->token.generation)) {
    return MakeError(kv::v1::REASON_TOO_STALE, kv::v1::OUTCOME_NOT_DONE,
                     "the token is for partitions that this node does not know yet");
  }
  if (token.keyspace_id < plan->token.keyspace_id) {
    plan->begins_with_gap = true;
    return absl::OkStatus();
  }
  // The watcher checks the count of former partitions, if they are still kept.
  const bool is_former = token.generation < plan->token.generation;
  if ((is_former ? !std::has_single_bit(token.partitions)
                 : token.partitions != plan->token.partitions) ||
      token.cursors.size() != (plan->routing_hash ? 1 : token.partitions)) {
    return InvalidField("resume_token", "does not fit the keyspace's partitions");
  }
  plan->token = std::move(token);
  plan->resumes = true;
  plan->first_partition = PartitionOfHash(plan->routing_hash.value_or(0), plan->token.partitions);
  return absl::OkStatus();
}

}  // namespace

void WatchPlan::StartIn(const kv::v1::Keyspace& partitions, const WatchCursor& cursor) {
  token.partitions = partitions.policy().partitions();
  token.generation = partitions.generation();
  token.cursors.assign(routing_hash ? 1 : token.partitions, cursor);
  first_partition = PartitionOfHash(routing_hash.value_or(0), token.partitions);
}

absl::StatusOr<WatchPlan> PlanWatch(std::string_view cluster_id, const kv::v1::Keyspace& keyspace,
                                    const kv::v1::WatchRequest& request) {
  WatchPlan plan{.keyspace = keyspace.name(),
                 .token = {.bounds_hash = WatchBoundsHash(cluster_id, request),
                           .keyspace_id = keyspace.keyspace_id()},
                 .fail_on_gap = request.fail_on_gap()};
  plan.poll.set_keys_only(request.keys_only());
  if (const auto routing_key = PlanKeys(request, RoutingRuleOf(keyspace), &plan.poll)) {
    plan.routing_hash = RoutingHash(*routing_key);
  }
  WatchCursor first;
  first.set_phase(request.from_now() ? WatchCursor::PHASE_NOW : WatchCursor::PHASE_FIRST_PAGE);
  plan.StartIn(keyspace, first);
  if (!request.resume_token().empty()) {
    RETURN_IF_ERROR(Resume(request.resume_token(), &plan));
  }
  return plan;
}

WatchPlan PlanMessages(const kv::v1::Keyspace& keyspace) {
  WatchPlan plan{.keyspace = keyspace.name(),
                 .token = {.keyspace_id = keyspace.keyspace_id()},
                 .fail_on_gap = true};
  plan.poll.set_messages(true);
  WatchCursor first;
  first.set_phase(WatchCursor::PHASE_NOW);
  plan.StartIn(keyspace, first);
  return plan;
}

}  // namespace quorate
