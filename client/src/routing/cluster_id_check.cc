#include "client/src/routing/cluster_id_check.h"

#include <cstddef>
#include <cstdint>
#include <limits>
#include <memory>
#include <utility>

#include "common/mutex.h"
#include "fmt/format.h"
#include "proto/error_detail.h"

namespace quorate::client {
namespace {

// Shared by the answers.
struct PendingCheck {
  Mutex mutex;
  size_t left ABSL_GUARDED_BY(mutex) = 0;
  absl::AnyInvocable<void(absl::Status)> done ABSL_GUARDED_BY(mutex);

  // The check ends at the last response, or at the first from another cluster.
  void Note(absl::Status status) ABSL_LOCKS_EXCLUDED(mutex) {
    absl::AnyInvocable<void(absl::Status)> end;
    {
      MutexLock lock(&mutex);
      --left;
      if (done == nullptr || (left > 0 && status.ok())) {
        return;
      }
      end = std::exchange(done, nullptr);
    }
    end(std::move(status));
  }
};

}  // namespace

void CheckSameCluster(Transport* transport, const ClusterIdCheck& query,
                      absl::AnyInvocable<void(absl::Status)> done) {
  if (query.endpoints.empty()) {
    done(absl::OkStatus());
    return;
  }
  auto check = std::make_shared<PendingCheck>();
  {
    MutexLock lock(&check->mutex);
    check->left = query.endpoints.size();
    check->done = std::move(done);
  }
  kv::v1::GetClusterStateRequest request;
  request.set_known_epoch(std::numeric_limits<uint64_t>::max());  // the id is enough
  request.set_named_only(true);
  for (const std::string& endpoint : query.endpoints) {
    transport->Call(
        endpoint, request, query.until,
        [check, endpoint, cluster_id = query.cluster_id](
            const absl::StatusOr<kv::v1::GetClusterStateResponse>& answer) {
          check->Note(
              !answer.ok() || answer->cluster_id() == cluster_id
                  ? absl::OkStatus()
                  : MakeError(kv::v1::REASON_WRONG_CLUSTER, kv::v1::OUTCOME_NOT_DONE,
                              fmt::format("the endpoints span two clusters: {} belongs to "
                                          "cluster {}, others to cluster {}; list the nodes of "
                                          "only one",
                                          endpoint, answer->cluster_id(), cluster_id)));
        });
  }
}

}  // namespace quorate::client
