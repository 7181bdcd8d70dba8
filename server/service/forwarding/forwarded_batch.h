// What a node could not do of a batch that is not atomic, on its way to those that can.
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
#include "server/service/batch_plan.h"
#include "server/service/forwarding/forwarding_context.h"
#include "server/service/forwarding/leader_search.h"
#include "server/service/services.h"

namespace quorate {

// Keeps BatchRun's promises over several nodes: each partition's stages one after the other,
// nothing of a partition after one of its operations was refused, and no more values than one
// answer holds. That is why a stage is sent only when the one before is answered: only this node
// knows whether a value still fits. Stages for the same node travel together, and no node waits for
// another.
//
// Keeps itself alive until it is done. Any thread; each result is written by its partition's share,
// which is never in two places at once.
class ForwardedBatch : public std::enable_shared_from_this<ForwardedBatch> {
 public:
  // `response`: this node's own. `reply` gets it, with what others have served, by the deadline of
  // `call`.
  static void Start(ForwardingContext* context, CallContext call, kv::v1::BatchRequest request,
                    kv::v1::BatchResponse response, Reply<kv::v1::BatchResponse> reply);

 private:
  // What is left of one partition.
  struct Share {
    LeaderSearch search;
    BatchStages stages{};
    size_t next = 0;          // of stages
    std::vector<int> open{};  // positions of the stage before it that have no result yet
  };
  using Shares = std::vector<Share*>;

  ForwardedBatch(ForwardingContext* context, CallContext call, kv::v1::BatchRequest request,
                 kv::v1::BatchResponse response, Reply<kv::v1::BatchResponse> reply);

  void FindShares();
  // Each of them is sent to a node, pauses, or ends.
  void Step(const Shares& shares);
  void Ask(NodeId node_id, Shares shares);
  void OnAnswer(NodeId node_id, const Shares& shares,
                absl::StatusOr<internal::v1::PassedAnswer> answer);
  // `results`: one for each of the share's open positions. False: the share has ended.
  [[nodiscard]] bool Take(NodeId node_id, Share& share, std::vector<kv::v1::BatchResult> results);
  [[nodiscard]] bool Fits(size_t value_bytes);
  // False: there is none.
  [[nodiscard]] static bool OpenNextStage(Share& share);
  // What is open is refused so, and the stages after it are not tried.
  void Refuse(Share& share, const absl::Status& status);
  void EndShare();

  ForwardingContext* const context_;
  const CallContext call_;
  const kv::v1::BatchRequest request_;
  kv::v1::BatchResponse response_;
  std::vector<Share> shares_;
  // Values given so far.
  std::atomic<size_t> value_bytes_{0};
  std::atomic<size_t> shares_left_{0};
  Reply<kv::v1::BatchResponse> reply_;
};

}  // namespace quorate

#endif  // SERVER_SERVICE_FORWARDING_FORWARDED_BATCH_H_
