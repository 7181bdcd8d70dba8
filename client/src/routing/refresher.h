// Keeps the router's cluster state fresh.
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

// Asks nodes in turn for the cluster state until one answers. Each question names the keyspaces
// that are waited for, and no others: of a large cluster a client uses few. One question at a time:
// who comes while one is under way gets its result if it is about the same keyspace, else that of
// the next one. Each begins at another node, so that repeated ones get past a node that is behind
// the others.
//
// The first state decides which cluster it is, once all endpoints agree (cluster_id_check.h).
//
// One per client, shared with the answers it waits for; any thread.
class Refresher : public std::enable_shared_from_this<Refresher> {
 public:
  using Waiter = absl::AnyInvocable<void(absl::Status)>;

  // All outlive the last answer of the transport.
  Refresher(Transport* transport, const Clock* clock, std::shared_ptr<Router> router,
            std::shared_ptr<RequestIds> ids, uint64_t first_turn)
      : transport_(transport),
        clock_(clock),
        router_(std::move(router)),
        ids_(std::move(ids)),
        turn_(first_turn) {}

  // OK: a node answered, and the router has what it said of `keyspace`; empty, or a name that none
  // can have: of the nodes. NOT_INITIALISED: every node answered that. WRONG_CLUSTER: the endpoints
  // are of two clusters, or every node is of another one by now. Any other error: no node answered
  // with a state. `waiter` may run before this returns, and is of no use behind `deadline`.
  void Refresh(const std::string& keyspace, MonotonicTime deadline, Waiter waiter);

  struct Question {
    KeyspaceNames keyspaces{};
    // How long its answer took.
    Duration took{};
    // Of who waits for it.
    MonotonicTime deadline = MonotonicTime::max();
    // The endpoint that answered; empty: one of them.
    std::string answered_by{};
  };
  // The answer to it. Errors: WRONG_CLUSTER.
  void Take(kv::v1::GetClusterStateResponse answer, Question question, Waiter done);
  // Refuses later refreshes, and ends waiting for the one under way (kCancelled).
  void Close();

 private:
  struct Progress;
  struct Waiting {
    std::string keyspace;
    MonotonicTime deadline;
    Waiter waiter;
  };

  void AskNext(std::shared_ptr<Progress> progress);
  void OnAnswer(std::shared_ptr<Progress> progress, const Target& target,
                absl::StatusOr<kv::v1::GetClusterStateResponse> answer);
  void OnFailure(std::shared_ptr<Progress> progress, const Target& target,
                 const absl::Status& status);
  // The earliest of those who still wait.
  [[nodiscard]] MonotonicTime DeadlineAfter(MonotonicTime now) ABSL_LOCKS_EXCLUDED(mutex_);
  // What the nodes said together, after none gave a state.
  [[nodiscard]] static absl::Status Verdict(const Progress& progress);
  // Ends those who waited for what was asked, all of them after an error, and goes on with the
  // rest.
  void Complete(const Progress& progress, const absl::Status& status);

  Transport* const transport_;
  const Clock* const clock_;
  const std::shared_ptr<Router> router_;
  const std::shared_ptr<RequestIds> ids_;

  Mutex mutex_;
  bool running_ ABSL_GUARDED_BY(mutex_) = false;
  bool closed_ ABSL_GUARDED_BY(mutex_) = false;
  uint64_t turn_ ABSL_GUARDED_BY(mutex_);
  std::vector<Waiting> waiting_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate::client

#endif  // CLIENT_SRC_ROUTING_REFRESHER_H_
