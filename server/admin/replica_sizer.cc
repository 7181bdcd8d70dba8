#include "server/admin/replica_sizer.h"

#include <algorithm>
#include <utility>

#include "common/status_macros.h"
#include "proto/error_detail.h"
#include "proto/keyspace_settings.h"
#include "server/cluster/state/cluster_view.h"
#include "server/redis/stored_key.h"
#include "server/storage/data_store_sizes.h"

namespace quorate {
namespace {

absl::StatusOr<SampledSize> CountedSizeOf(const DataStore& data, ReplicaId cache) {
  ASSIGN_OR_RETURN(const auto meta, data.ReadMeta(data.Snapshot(), cache));
  return SampledSize{.keys = meta.cached_keys(), .bytes = meta.cached_bytes(), .exact = true};
}

absl::StatusOr<SampledSize> MeasureReplica(const DataStore& data, const ClusterView& view,
                                           const kv::v1::ReplicaStatus& replica,
                                           SampleBounds bounds) {
  const ReplicaId id(replica.incarnation());
  const kv::v1::Keyspace* const keyspace = view.keyspace(replica.keyspace());
  const bool is_redis = keyspace != nullptr && IsRedis(keyspace->policy());
  bounds.bytes_max /= is_redis ? 2 : 1;
  // Only a cache's replica has a size already, with its hits and misses.
  ASSIGN_OR_RETURN(SampledSize size,
                   replica.has_size() ? CountedSizeOf(data, id) : data.Sample(id, bounds));
  if (is_redis) {  // scripts and the pages of collections are records, but not keys
    ASSIGN_OR_RETURN(const SampledSize users,
                     SampleKeysBeginningWith(redis::kUserKeyKind, data, id, bounds));
    size.keys = users.keys;
    size.exact &= users.exact;
  }
  return size;
}

}  // namespace

void ReplicaSizer::Add(MonotonicTime deadline, std::shared_ptr<const ClusterView> view,
                       kv::v1::ListReplicasResponse response,
                       Reply<kv::v1::ListReplicasResponse> reply) {
  if (++answers_ > kAnswersMax) {
    --answers_;
    reply(MakeError(kv::v1::REASON_QUEUE_FULL, kv::v1::OUTCOME_NOT_DONE,
                    "too many requests for replica sizes are running; try again"));
    return;
  }
  auto answer = std::make_unique<Answer>(Answer{.deadline = deadline,
                                                .view = std::move(view),
                                                .response = std::move(response),
                                                .reply = std::move(reply)});
  background_->Post([this, answer = std::move(answer)]() mutable { Step(std::move(answer)); });
}

void ReplicaSizer::Step(std::unique_ptr<Answer> answer) {
  const int replicas = answer->response.replicas_size();
  if (answer->next == replicas) {
    --answers_;
    answer->reply(std::move(answer->response));
    return;
  }
  if (clock_->Now() >= answer->deadline) {
    --answers_;
    answer->reply(MakeError(kv::v1::REASON_DEADLINE, kv::v1::OUTCOME_NOT_DONE,
                            "the deadline passed before all replicas were sized"));
    return;
  }
  kv::v1::ReplicaStatus& replica = *answer->response.mutable_replicas(answer->next++);
  const uint64_t bytes =
      std::clamp(kAllBytes / static_cast<uint64_t>(replicas), kEachBytesMin, kEachBytesMax);
  const bool expires_by_clock = replica.role() == kv::v1::REPLICA_ROLE_OWNER;
  const auto sample =
      MeasureReplica(*data_, *answer->view, replica,
                     {.bytes_max = bytes,
                      .deleted_max = bytes / 64,
                      .now_us = expires_by_clock ? static_cast<uint64_t>(clock_->WallNow()) : 0});
  if (sample.ok()) {
    replica.mutable_size()->set_keys(sample->keys);
    replica.mutable_size()->set_bytes(sample->bytes);
    replica.mutable_size()->set_exact(sample->exact);
  } else {
    replica.clear_size();
  }
  background_->Post([this, answer = std::move(answer)]() mutable { Step(std::move(answer)); });
}

}  // namespace quorate
