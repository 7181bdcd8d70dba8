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

// Returns whether an owner's refusal will last: it is damaged, or cannot start without dead owners.
[[nodiscard]] bool IsOutOfService(const absl::Status& refusal);

[[nodiscard]] internal::v1::ReadPageRequest PageRequestOf(GroupId group, const PageQuery& query);
[[nodiscard]] PageAnswer PageAnswerOf(internal::v1::ReadPageResponse response);

// Fetches the pages of a scan from the nodes that hold them. Thread-safe.
class PageClient {
 public:
  virtual ~PageClient() = default;
  // Requests a page from `node_id`, which may be this node, without retrying. `done` runs once, by
  // `until`, with the response (which may say "not served") or an error of PendingRpcs::Open.
  virtual void Ask(NodeId node_id, internal::v1::ReadPageRequest request, MonotonicTime until,
                   Callback<internal::v1::ReadPageResponse> done) = 0;
};

// Sends and serves page requests. The node owns it. Thread-safe; callbacks run as in PendingRpcs.
class PageExchange : public PageClient, public EnvelopeReceiver {
 public:
  // The pointers must outlive it. `replicas` serves the requests that do not need the leader.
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
  // Limits concurrent page reads, each of which may hold several MiB. Further requests are refused
  // at once, and their senders retry after a pause.
  static constexpr size_t kServingMax = 256;

  using Reply = absl::AnyInvocable<void(internal::v1::ReadPageResponse)>;
  void Serve(const internal::v1::ReadPageRequest& request, Reply reply);
  // Returns whether this node hosts the requested owner, or stands in for it, and the request's
  // placement is not older than this node's.
  [[nodiscard]] bool IsPlacedHere(const internal::v1::ReadPageRequest& request) const;

  ReplicaHost* const host_;
  ReplicaReader* const replicas_;
  const PublishedView* const view_;

  // Counts running page reads. They share it because they may outlive this object.
  const std::shared_ptr<std::atomic<size_t>> serving_ = std::make_shared<std::atomic<size_t>>(0);
  PeerRpc<&internal::v1::Envelope::mutable_read_page_request,
          &internal::v1::Envelope::mutable_read_page_response>
      rpc_;
};

}  // namespace quorate

#endif  // SERVER_EXCHANGE_PAGE_EXCHANGE_H_
