#include "server/service/service_context.h"

#include <algorithm>
#include <string>
#include <utility>

#include "proto/error_detail.h"
#include "server/cluster/peers/liveness.h"
#include "server/exchange/request_sampler.h"

namespace quorate {

void ServiceContext::Write(const kv::v1::Keyspace& keyspace, GroupId group,
                           internal::v1::Command command, CallOptions options,
                           Callback<WriteAnswer> done) const {
  if (sampler != nullptr) {
    sampler->DrawEntry(keyspace.name(), group, &options, &done);
  }
  host->Write(group, std::move(command), options, std::move(done));
}

absl::Status ServiceContext::UnlessStale(absl::Status error, const ClusterView& used) const {
  if (ReasonOf(error) != kv::v1::REASON_KEYSPACE_NOT_FOUND || liveness == nullptr ||
      !liveness->AnyIsAheadOf(used.epoch())) {
    return error;
  }
  return MakeError(
      kv::v1::REASON_TOO_STALE, kv::v1::OUTCOME_NOT_DONE,
      std::string(error.message()) + " on this node, whose cluster state is not the newest");
}

uint64_t ServiceContext::ClusterTimeMicros() const {
  const uint64_t given = host->ClusterTimeMicros();
  // A node without replicas has seen no stamp; stamps follow the wall clock.
  return given != 0 ? given : static_cast<uint64_t>(std::max<WallMicros>(1, clock->WallNow()));
}

}  // namespace quorate
