#ifndef SERVER_QUORUM_OWNER_EXCHANGE_H_
#define SERVER_QUORUM_OWNER_EXCHANGE_H_

#include <cstddef>
#include <cstdint>
#include <map>

#include "common/mutex.h"
#include "internal/v1/peer.pb.h"
#include "server/cluster/state/cluster_view.h"
#include "server/exchange/note_exchange.h"
#include "server/exchange/page_exchange.h"
#include "server/exchange/peer_rpc.h"
#include "server/exchange/replay_window.h"
#include "server/quorum/conflict_log.h"
#include "server/quorum/hint_store.h"
#include "server/quorum/quorum_partition.h"
#include "server/quorum/recent_merges.h"
#include "server/replication/replica_host.h"
#include "server/runtime/fair_share.h"
#include "server/runtime/runtime.h"

namespace quorate {

// Sends and serves the requests from coordinators to owners in quorum keyspaces. The node owns it.
// Thread-safe; callbacks run as in PendingRpcs, or on a replication loop.
class OwnerExchange : public EnvelopeReceiver {
 public:
  // The pointers must outlive it. `hints` serves the requests for which this node is a stand-in.
  // `notes` may be null if no write is sampled.
  OwnerExchange(const Runtime& runtime, PeerMessenger* messenger, PageExchange* pages,
                ReplicaHost* host, const PublishedView* view, ConflictLog* conflicts,
                HintStore* hints, uint64_t nonce, NoteExchange* notes = nullptr)
      : clock_(runtime.clock),
        pages_(pages),
        host_(host),
        view_(view),
        conflicts_(conflicts),
        hints_(hints),
        notes_(notes),
        rpc_(runtime.clock, runtime.workers[0], messenger, nonce),
        waiting_(runtime.workers[0], /*first=*/0) {}

  // Implements OwnerClient::Ask. A request to this node sends no message.
  void Ask(NodeId node_id, internal::v1::OwnerRequest request, MonotonicTime until,
           Callback<internal::v1::OwnerAnswer> done);

  // Implements OwnerClient::AskPage. A stand-in returns its hints for all the partition's owners.
  void AskPage(const QuorumPartition& partition, const QuorumPartition::Owner& owner,
               const PageQuery& query, MonotonicTime until, Callback<PageAnswer> done);
  void OnEnvelope(internal::v1::Envelope envelope) override;

 private:
  // Limits the requests served at a time, each of which may hold a value. Further ones are refused
  // at once, and a stuck partition is refused sooner, when it has used its share.
  static constexpr size_t kServingMax = 8192;

  void Serve(internal::v1::OwnerRequest request, MonotonicTime deadline,
             absl::AnyInvocable<void(internal::v1::OwnerAnswer)> done);
  // Detects a duplicated message. Writes need this: one that was refused here may have ended as not
  // done, or gone to another owner, so its duplicate must not be accepted later.
  [[nodiscard]] bool IsDuplicate(const internal::v1::Envelope& received, uint64_t number);
  // The fields of a request that the placement check needs.
  struct Target {
    uint64_t group = 0;
    uint64_t owner = 0;
    uint64_t placement_epoch = 0;
    bool fence = false;
  };
  // Returns whether this node's view has the owner, and the request's placement is not older. A
  // fence must not be newer either, because it is this node's view that refuses older reads.
  [[nodiscard]] bool IsPlacedHere(const Target& target) const;

  Clock* const clock_;
  PageExchange* const pages_;
  ReplicaHost* const host_;
  const PublishedView* const view_;
  ConflictLog* const conflicts_;
  HintStore* const hints_;
  NoteExchange* const notes_;
  RecentMerges merges_;
  FairSlots serving_{kServingMax};
  FairSlots asking_{PendingRpcs<internal::v1::OwnerAnswer>::kOpenMax};
  PeerRpc<&internal::v1::Envelope::mutable_owner_request,
          &internal::v1::Envelope::mutable_owner_answer>
      rpc_;
  // Incoming requests that wait for a write to be stored. The write continues after they time out.
  PendingRpcs<internal::v1::OwnerAnswer> waiting_;

  Mutex mutex_;
  std::map<NodeId, ReplayWindow> seen_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_QUORUM_OWNER_EXCHANGE_H_
