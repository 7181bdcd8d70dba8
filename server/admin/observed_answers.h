// Builds the answers about what this node has observed of its clients' requests.
#ifndef SERVER_ADMIN_OBSERVED_ANSWERS_H_
#define SERVER_ADMIN_OBSERVED_ANSWERS_H_

#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "kv/v1/admin.pb.h"
#include "server/cluster/state/cluster_view.h"
#include "server/exchange/request_sampler.h"
#include "server/quorum/conflict_log.h"
#include "server/service/load_tracker.h"

namespace quorate {

[[nodiscard]] absl::StatusOr<kv::v1::ListConflictsResponse> ConflictsAnswerOf(
    const ClusterView& view, const kv::v1::ListConflictsRequest& request, const ConflictLog& log,
    MonotonicTime now);
// `may_read` says whether the caller may see the keys of a keyspace.
[[nodiscard]] absl::StatusOr<kv::v1::GetLoadResponse> LoadAnswerOf(
    const ClusterView& view, const kv::v1::GetLoadRequest& request, const LoadTracker& tracker,
    const std::function<bool(const std::string&)>& may_read);
[[nodiscard]] absl::StatusOr<kv::v1::GetSamplesResponse> SamplesAnswerOf(
    const ClusterView& view, const kv::v1::GetSamplesRequest& request,
    const RequestSampler& sampler);

}  // namespace quorate

#endif  // SERVER_ADMIN_OBSERVED_ANSWERS_H_
