// NodeKeyValueService: reads of raft keyspaces that no lease serves at once, and sessions.
#include <algorithm>
#include <chrono>
#include <optional>
#include <string>
#include <utility>

#include "common/routing_key.h"
#include "proto/error_detail.h"
#include "proto/session_token.h"
#include "server/cluster/state/keyspace_policy.h"
#include "server/cluster/state/state_lookup.h"
#include "server/exchange/replica_reader.h"
#include "server/service/key_value_service.h"

namespace quorate {
namespace {

HashRange RangeOf(const kv::v1::Keyspace& keyspace, const kv::v1::PartitionPlacement& placement) {
  return HashRangeOf(placement.partition(), keyspace.policy().partitions());
}

// No write waits for a read replica, so it may lag for long. The read then goes on to the leader.
void LeaveTimeForLeader(MonotonicTime now, CallOptions* options, Callback<ReplicaRead>* done) {
  constexpr Duration kWaitMax = std::chrono::seconds(1);
  options->deadline = now + std::min((options->deadline - now) / 2, kWaitMax);
  *done = [reply = std::move(*done)](absl::StatusOr<ReplicaRead> read) mutable {
    reply(ReasonOf(read.status()) != kv::v1::REASON_DEADLINE
              ? std::move(read)
              : MakeError(kv::v1::REASON_NO_LEADER, kv::v1::OUTCOME_NOT_DONE,
                          "this read replica has not caught up with the session"));
  };
}

}  // namespace

Duration NodeKeyValueService::BoundOf(const kv::v1::RequestHeader& header,
                                      const kv::v1::KeyspacePolicy& policy) {
  const uint32_t bound = header.staleness_bound_ms() != 0   ? header.staleness_bound_ms()
                         : policy.staleness_bound_ms() != 0 ? policy.staleness_bound_ms()
                                                            : kStalenessBoundMsDefault;
  return std::chrono::milliseconds(bound);
}

kv::v1::SessionToken NodeKeyValueService::NextToken(const Admitted& admitted,
                                                    const Version& partition_version) {
  kv::v1::SessionToken token = *admitted.session;
  if (!partition_version.IsNone()) {
    const HashRange range = RangeOf(*admitted.keyspace, *admitted.placement);
    kv::v1::SessionTokenEntry entry;
    entry.set_keyspace_id(admitted.keyspace->keyspace_id());
    entry.set_hash_begin(range.begin);
    entry.set_hash_end(range.end);
    entry.set_version(partition_version.ToBytes());
    AddSeen(entry, &token);
  }
  return token;
}

absl::Status NodeKeyValueService::InSession(const Admitted& admitted,
                                            const Version& partition_version,
                                            absl::Status refused) {
  auto detail = DetailOf(refused);
  if (admitted.session == nullptr || !detail) {
    return refused;
  }
  *detail->mutable_session_token() = NextToken(admitted, partition_version);
  return MakeError(*detail, std::string(refused.message()));
}

void NodeKeyValueService::AnswerGet(const Admitted& admitted, std::optional<Duration> age,
                                    ReadAnswer answer, Reply<kv::v1::GetResponse>& reply) const {
  const Version seen = answer.partition_version;
  auto response = GetResponseOf(*admitted.view, age, std::move(answer));
  if (!response.ok()) {
    reply(InSession(admitted, seen, response.status()));
    return;
  }
  if (admitted.session != nullptr) {
    *response->mutable_header()->mutable_session_token() = NextToken(admitted, seen);
  }
  reply(std::move(response));
}

void NodeKeyValueService::GetFromReplica(const Admitted& admitted, kv::v1::ReadMode mode,
                                         const kv::v1::GetRequest& request,
                                         Reply<kv::v1::GetResponse> reply) const {
  const GroupId group = admitted.group();
  CallOptions options = admitted.options();
  options.in_place = admitted.session == nullptr;
  if (mode == kv::v1::READ_MODE_LINEARIZABLE) {
    options.at_follower = context_->MayReadAtFollower(request.header());
    context_->host->Get(
        group, request.key(), options,
        [this, admitted, reply = std::move(reply)](absl::StatusOr<ReadAnswer> answer) mutable {
          answer.ok() ? AnswerGet(admitted, Duration::zero(), *std::move(answer), reply)
                      : reply(WithLeaderAddress(answer.status(), *admitted.view));
        });
    return;
  }
  auto done = [this, admitted, reply = std::move(reply)](absl::StatusOr<ReplicaRead> read) mutable {
    read.ok() ? AnswerGet(admitted, read->age, std::move(read->answer), reply)
              : reply(WithLeaderAddress(read.status(), *admitted.view));
  };
  ReplicaReader& reader = *context_->replica_reader;
  if (mode == kv::v1::READ_MODE_BOUNDED) {
    reader.GetBounded(group, request.key(), BoundOf(request.header(), admitted.keyspace->policy()),
                      options, std::move(done));
  } else if (mode == kv::v1::READ_MODE_SESSION) {
    const HashRange range = RangeOf(*admitted.keyspace, *admitted.placement);
    const std::string seen =
        SeenIn(*admitted.session, admitted.keyspace->keyspace_id(), range.begin, range.end);
    Callback<ReplicaRead> answer = std::move(done);
    if (ReplicaOn(admitted.view->self(), admitted.placement->read_replicas()) != nullptr) {
      LeaveTimeForLeader(context_->clock->Now(), &options, &answer);
    }
    reader.GetSince(group, request.key(), Version::FromBytes(seen).value_or(Version()), options,
                    std::move(answer));
  } else {
    reader.GetAny(group, request.key(), options, std::move(done));
  }
}

}  // namespace quorate
