// Keeps the router's cluster state and distances fresh.
#ifndef CLIENT_SRC_ROUTING_REFRESHER_H_
#define CLIENT_SRC_ROUTING_REFRESHER_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "client/src/calls/request_ids.h"
#include "client/src/routing/router.h"
#include "client/src/transport/transport.h"
#include "common/executor.h"
#include "common/mutex.h"

namespace quorate::client {

// Any user may send this, it uses the connection of requests, and its answer is empty.
[[nodiscard]] kv::v1::GetClusterStateRequest ProbeRequest();

// Asks nodes in turn for the cluster state until one responds. A request names only the keyspaces
// that callers wait for, since a client uses few of a large cluster's. One request runs at a time:
// a new caller shares it if it covers the caller's keyspace, or else waits for the next. Each
// request starts at a different node, so that retries get past a lagging one.
// While a caller has little time left, further nodes are asked without giving up the first.
//
// The first state binds the client to its cluster, once all endpoints agree (cluster_id_check.h).
//
// Each client has one, kept alive by its requests. Thread-safe.
class Refresher : public std::enable_shared_from_this<Refresher> {
 public:
  using Waiter = absl::AnyInvocable<void(absl::Status)>;

  // The pointers must outlive the transport's last response.
  Refresher(Transport* transport, const Clock* clock, Executor* executor,
            std::shared_ptr<Router> router, std::shared_ptr<RequestIds> ids, uint64_t first_turn)
      : transport_(transport),
        clock_(clock),
        executor_(executor),
        router_(std::move(router)),
        ids_(std::move(ids)),
        turn_(first_turn) {}

  // Refreshes `keyspace`, or only the nodes if the name is empty or invalid. `waiter` gets OK once
  // the router is updated, NOT_INITIALISED if every node said so, and WRONG_CLUSTER if the
  // endpoints span two clusters or all nodes now belong to another. Any other error means that no
  // node sent a state. `waiter` may run inline. The caller does not need the result after
  // `deadline`.
  void Refresh(const std::string& keyspace, MonotonicTime deadline, Waiter waiter);

  struct Query {
    KeyspaceNames keyspaces{};
    // The request's round-trip time.
    Duration took{};
    // The caller's deadline.
    MonotonicTime deadline = MonotonicTime::max();
    // The endpoint that responded; empty if unknown.
    std::string answered_by{};
  };
  // Installs a response in the router. It can fail with WRONG_CLUSTER.
  void Take(kv::v1::GetClusterStateResponse answer, Query query, Waiter done);
  // Sends the probes that are due when a request on `route` goes to `chosen`; see Distances.
  void Probe(const Route& route, uint64_t chosen, MonotonicTime now);
  // Refuses later refreshes, and ends waiting for the one under way (kCancelled).
  void Close();

 private:
  struct Progress;
  struct Waiting {
    std::string keyspace;
    MonotonicTime deadline;
    Waiter waiter;
  };

  [[nodiscard]] bool IsClosed() ABSL_LOCKS_EXCLUDED(mutex_);
  void AskNext(std::shared_ptr<Progress> progress);
  // If `deadline` is near, plans a hedge: a request beside those under way.
  void PlanHedge(MonotonicTime deadline) ABSL_LOCKS_EXCLUDED(mutex_);
  void Hedge(uint64_t turn) ABSL_LOCKS_EXCLUDED(mutex_);
  // Returns false once the refresh of this turn is complete.
  [[nodiscard]] bool IsRunning(uint64_t turn) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    return running_ && turn + 1 == turn_;
  }
  void OnAnswer(std::shared_ptr<Progress> progress, const Target& target,
                absl::StatusOr<kv::v1::GetClusterStateResponse> answer);
  void OnFailure(std::shared_ptr<Progress> progress, const Target& target,
                 const absl::Status& status);
  // Returns the earliest deadline among the callers that still wait.
  [[nodiscard]] MonotonicTime DeadlineAfter(MonotonicTime now) ABSL_LOCKS_EXCLUDED(mutex_);
  // Combines the nodes' errors after none returned a state.
  [[nodiscard]] static absl::Status Verdict(const Progress& progress);
  // Completes the waiters that the request covered (all, after an error), and serves the rest next.
  void Complete(const Progress& progress, const absl::Status& status);

  Transport* const transport_;
  const Clock* const clock_;
  Executor* const executor_;
  const std::shared_ptr<Router> router_;
  const std::shared_ptr<RequestIds> ids_;

  Mutex mutex_;
  bool running_ ABSL_GUARDED_BY(mutex_) = false;
  bool closed_ ABSL_GUARDED_BY(mutex_) = false;
  uint64_t turn_ ABSL_GUARDED_BY(mutex_);
  // These two are of the running refresh.
  Tried asked_ ABSL_GUARDED_BY(mutex_);
  bool hedge_planned_ ABSL_GUARDED_BY(mutex_) = false;
  std::vector<Waiting> waiting_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate::client

#endif  // CLIENT_SRC_ROUTING_REFRESHER_H_
