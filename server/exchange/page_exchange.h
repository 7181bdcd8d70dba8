// Pages of partitions read on other nodes, for scans: both ends.
#ifndef SERVER_EXCHANGE_PAGE_EXCHANGE_H_
#define SERVER_EXCHANGE_PAGE_EXCHANGE_H_

#include <atomic>
#include <cstdint>
#include <memory>

#include "absl/status/statusor.h"
#include "internal/v1/peer.pb.h"
#include "raft/types.h"
#include "server/cluster/state/cluster_view.h"
#include "server/exchange/peer_rpc.h"
#include "server/replication/replica_host.h"
#include "server/runtime/runtime.h"

namespace quorate {

class ReplicaReader;

[[nodiscard]] internal::v1::ReadPageRequest PageRequestOf(GroupId group, const PageQuery& query);
[[nodiscard]] PageAnswer PageAnswerOf(internal::v1::ReadPageResponse response);

// Any thread.
class PageClient {
 public:
  virtual ~PageClient() = default;
  // Asks `node_id`, which may be this node, once, for a page. `done` is called once, by `until`:
  // with the answer, which may say that it was not served, or DEADLINE_EXCEEDED, or
  // RESOURCE_EXHAUSTED when too many questions are open.
  virtual void Ask(NodeId node_id, internal::v1::ReadPageRequest request, MonotonicTime until,
                   Callback<internal::v1::ReadPageResponse> done) = 0;
};

// Owned by the node. Any thread; callbacks come on the thread that received the answer or on the
// control loop, and must not block.
class PageExchange : public PageClient, public EnvelopeReceiver {
 public:
  // The pointers outlive it. `replicas` reads the pages that any replica may serve.
  // `nonce`: PendingRpcs's.
  PageExchange(const Runtime& runtime, PeerMessenger* messenger, ReplicaHost* host,
               ReplicaReader* replicas, const PublishedView* view, uint64_t nonce)
      : host_(host),
        replicas_(replicas),
        view_(view),
        rpc_(runtime.clock, runtime.workers[0], messenger, nonce) {}

  void Ask(NodeId node_id, internal::v1::ReadPageRequest request, MonotonicTime until,
           Callback<internal::v1::ReadPageResponse> done) override;
  void OnEnvelope(internal::v1::Envelope envelope) override;

 private:
  // Pages being read for others; each may come to some MiB. More are told so at once, and asked for
  // again after a pause.
  static constexpr size_t kServingMax = 256;

  using Reply = absl::AnyInvocable<void(internal::v1::ReadPageResponse)>;
  void Serve(const internal::v1::ReadPageRequest& request, Reply reply);
  // Whether the owner that is asked for is one here, or stood in for, by a placement that is not
  // older.
  [[nodiscard]] bool IsPlacedHere(const internal::v1::ReadPageRequest& request) const;

  ReplicaHost* const host_;
  ReplicaReader* const replicas_;
  const PublishedView* const view_;

  // Pages being read for others; shared with what reads them, which may outlive this.
  const std::shared_ptr<std::atomic<size_t>> serving_ = std::make_shared<std::atomic<size_t>>(0);
  PeerRpc<&internal::v1::Envelope::mutable_read_page_request,
          &internal::v1::Envelope::mutable_read_page_response>
      rpc_;
};

}  // namespace quorate

#endif  // SERVER_EXCHANGE_PAGE_EXCHANGE_H_
