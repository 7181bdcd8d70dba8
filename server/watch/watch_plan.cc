#include "server/watch/watch_plan.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "common/routing_key.h"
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
  auto token = DecodeWatchToken(bytes);
  if (!token.ok()) {
    return token.status();
  }
  if (token->bounds_hash != plan->token.bounds_hash) {
    return InvalidField("resume_token",
                        "belongs to a watch of other keys, or of another keyspace or cluster");
  }
  if (token->keyspace_id > plan->token.keyspace_id) {
    return MakeError(kv::v1::REASON_TOO_STALE, kv::v1::OUTCOME_NOT_DONE,
                     "the token is for a recreated keyspace that this node does not know yet");
  }
  if (token->keyspace_id < plan->token.keyspace_id) {
    plan->begins_with_gap = true;
    return absl::OkStatus();
  }
  if (token->partitions != plan->token.partitions ||
      token->cursors.size() != plan->token.cursors.size()) {
    return InvalidField("resume_token", "does not fit the keyspace's partitions");
  }
  plan->token = *std::move(token);
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<WatchPlan> PlanWatch(std::string_view cluster_id, const kv::v1::Keyspace& keyspace,
                                    const kv::v1::WatchRequest& request) {
  const uint32_t partitions = keyspace.policy().partitions();
  WatchPlan plan{.keyspace = keyspace.name(),
                 .token = {.bounds_hash = WatchBoundsHash(cluster_id, request),
                           .keyspace_id = keyspace.keyspace_id(),
                           .partitions = partitions},
                 .fail_on_gap = request.fail_on_gap()};
  plan.poll.set_keys_only(request.keys_only());
  const auto routing_key = PlanKeys(request, RoutingRuleOf(keyspace), &plan.poll);
  if (routing_key) {
    plan.first_partition = PartitionOfHash(RoutingHash(*routing_key), partitions);
  }
  WatchCursor first;
  first.set_phase(request.from_now() ? WatchCursor::PHASE_NOW : WatchCursor::PHASE_FIRST_PAGE);
  plan.token.cursors.assign(routing_key ? 1 : partitions, first);
  if (!request.resume_token().empty()) {
    if (absl::Status resumed = Resume(request.resume_token(), &plan); !resumed.ok()) {
      return resumed;
    }
  }
  return plan;
}

}  // namespace quorate
