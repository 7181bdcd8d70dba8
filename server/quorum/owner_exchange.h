// What coordinators and owners of quorum keyspaces say to each other: both ends.
#ifndef SERVER_QUORUM_OWNER_EXCHANGE_H_
#define SERVER_QUORUM_OWNER_EXCHANGE_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <set>
#include <utility>

#include "common/mutex.h"
#include "internal/v1/peer.pb.h"
#include "server/cluster/state/cluster_view.h"
#include "server/exchange/page_exchange.h"
#include "server/exchange/peer_rpc.h"
#include "server/quorum/conflict_log.h"
#include "server/quorum/hint_store.h"
#include "server/quorum/quorum_partition.h"
#include "server/quorum/recent_merges.h"
#include "server/replication/replica_host.h"
#include "server/runtime/fair_share.h"
#include "server/runtime/runtime.h"

namespace quorate {

// Owned by the node. Any thread; callbacks as in pending_rpcs.h, or on the loops of replication.
class OwnerExchange : public EnvelopeReceiver {
 public:
  // The pointers outlive it. `hints` answers in the place of owners. `nonce`:
  // PendingRpcs's.
  OwnerExchange(const Runtime& runtime, PeerMessenger* messenger, PageExchange* pages,
                ReplicaHost* host, const PublishedView* view, ConflictLog* conflicts,
                HintStore* hints, uint64_t nonce)
      : clock_(runtime.clock),
        pages_(pages),
        host_(host),
        view_(view),
        conflicts_(conflicts),
        hints_(hints),
        rpc_(runtime.clock, runtime.workers[0], messenger, nonce),
        waiting_(runtime.workers[0], /*first=*/0) {}

  // Asks an owner, once. `done` is called once, by `until`: with the answer, which may be a
  // refusal, or with an error when there was none. This node asks itself without a message.
  void Ask(NodeId node_id, internal::v1::OwnerRequest request, MonotonicTime until,
           Callback<internal::v1::OwnerAnswer> done);

  // The same for a page of what it has, or, where it stands in for an owner, of what it keeps for
  // any of them; an error when it was not served.
  void AskPage(const QuorumPartition& partition, const QuorumPartition::Owner& owner,
               const PageQuery& query, MonotonicTime until, Callback<PageAnswer> done);
  void OnEnvelope(internal::v1::Envelope envelope) override;

 private:
  // Requests being served, each holding a value perhaps; more are refused at once, and those for a
  // partition that is stuck before that.
  static constexpr size_t kServingMax = 8192;

  void Serve(internal::v1::OwnerRequest request, MonotonicTime deadline,
             absl::AnyInvocable<void(internal::v1::OwnerAnswer)> done);
  // A message that came twice. Other requests can bear it; a sibling write that was refused once is
  // then with another owner, and must not be taken here later.
  [[nodiscard]] bool IsRepeat(NodeId from_node, uint64_t question);
  // What an owner is asked by.
  struct Asked {
    uint64_t group = 0;
    uint64_t owner = 0;
    uint64_t placement_epoch = 0;
    bool fence = false;
  };
  // Whether the owner is one by this node's view, and the asker's is not older; for a fence, not
  // newer neither, since this node's own view is what refuses older reads.
  [[nodiscard]] bool IsPlacedHere(const Asked& asked) const;

  Clock* const clock_;
  PageExchange* const pages_;
  ReplicaHost* const host_;
  const PublishedView* const view_;
  ConflictLog* const conflicts_;
  HintStore* const hints_;
  RecentMerges merges_;
  SharedPlaces serving_{kServingMax};
  SharedPlaces asking_{PendingRpcs<internal::v1::OwnerAnswer>::kOpenMax};
  PeerRpc<&internal::v1::Envelope::mutable_owner_request,
          &internal::v1::Envelope::mutable_owner_answer>
      rpc_;
  // What is asked of this node and waits for a write to be stored. The write outlasts its asker.
  PendingRpcs<internal::v1::OwnerAnswer> waiting_;

  // Of sibling writes, the last so many questions.
  static constexpr size_t kTakenMax = 10'000;
  using Asking = std::pair<NodeId, uint64_t /*question*/>;
  Mutex mutex_;
  std::set<Asking> taken_ ABSL_GUARDED_BY(mutex_);
  std::deque<Asking> taken_in_order_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_QUORUM_OWNER_EXCHANGE_H_
