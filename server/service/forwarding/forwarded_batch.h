#ifndef SERVER_SERVICE_FORWARDING_FORWARDED_BATCH_H_
#define SERVER_SERVICE_FORWARDING_FORWARDED_BATCH_H_

#include <atomic>
#include <cstddef>
#include <memory>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "internal/v1/peer.pb.h"
#include "kv/v1/key_value.pb.h"
#include "server/entry/services.h"
#include "server/service/batch_plan.h"
#include "server/service/forwarding/forwarding_context.h"
#include "server/service/forwarding/leader_search.h"

namespace quorate {

// Forwards the parts of a non-atomic batch that this node could not serve, with BatchRun's
// guarantees: a partition's stages run in sequence and stop at a rejection, and the values fit one
// response. Only this node knows what still fits, so it sends a stage once the previous one is
// answered. Stages for the same node share a request, and nodes proceed independently.
//
// It keeps itself alive until it is done, and runs on any thread. Only a partition's Share writes
// that partition's results, and never on two threads at once.
class ForwardedBatch : public std::enable_shared_from_this<ForwardedBatch> {
 public:
  // Adds the other nodes' results to the local `response`, and replies by the call's deadline.
  static void Start(ForwardingContext* context, CallContext call, kv::v1::BatchRequest request,
                    kv::v1::BatchResponse response, Reply<kv::v1::BatchResponse> reply);

 private:
  // One partition's remaining operations.
  struct Share {
    LeaderSearch search;
    BatchStages stages{};
    size_t next = 0;          // index of the next stage
    std::vector<int> open{};  // positions in the current stage that have no result yet
    absl::Status expired{};   // the client may send that write again, so no later stage may run
  };
  using Shares = std::vector<Share*>;

  ForwardedBatch(ForwardingContext* context, CallContext call, kv::v1::BatchRequest request,
                 kv::v1::BatchResponse response, Reply<kv::v1::BatchResponse> reply);

  void FindShares();
  // Sends, delays or finishes each share.
  void Step(const Shares& shares);
  void Ask(NodeId node_id, Shares shares);
  void OnAnswer(NodeId node_id, const Shares& shares,
                absl::StatusOr<internal::v1::ForwardedResponse> answer);
  // Records one result per open position. Returns false if the share has finished.
  [[nodiscard]] bool Take(NodeId node_id, Share& share, std::vector<kv::v1::BatchResult> results);
  [[nodiscard]] bool Fits(size_t value_bytes);
  // Returns false if no stage is left.
  [[nodiscard]] static bool OpenNextStage(Share& share);
  // Fails the open operations with `status`, and skips the later stages.
  void Refuse(Share& share, const absl::Status& status);
  void EndShare();

  ForwardingContext* const context_;
  const CallContext call_;
  const kv::v1::BatchRequest request_;
  kv::v1::BatchResponse response_;
  std::vector<Share> shares_;
  // The size of the values in the response so far.
  std::atomic<size_t> value_bytes_{0};
  std::atomic<size_t> shares_left_{0};
  Reply<kv::v1::BatchResponse> reply_;
};

}  // namespace quorate

#endif  // SERVER_SERVICE_FORWARDING_FORWARDED_BATCH_H_
