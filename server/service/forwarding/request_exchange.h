#ifndef SERVER_SERVICE_FORWARDING_REQUEST_EXCHANGE_H_
#define SERVER_SERVICE_FORWARDING_REQUEST_EXCHANGE_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "common/mutex.h"
#include "internal/v1/peer.pb.h"
#include "raft/types.h"
#include "server/cluster/peers/address_book.h"
#include "server/cluster/peers/liveness.h"
#include "server/cluster/state/cluster_view.h"
#include "server/entry/request_entry.h"
#include "server/exchange/peer_rpc.h"
#include "server/exchange/replay_window.h"
#include "server/runtime/metrics.h"
#include "server/service/forwarding/forwarding_client.h"

namespace quorate {

// Forwards clients' requests to other nodes, and serves those forwarded here. A request is served
// at most once even if the network duplicates it, because a write need not have a request id, and
// one refused as "not done" must never be done. So each request names one run of its receiver, by
// that run's nonce, and the receiver remembers the numbers that it has seen.
//
// A call stays open until its deadline unless the receiver disconnects, falls silent or restarts.
// Messages can be lost between live nodes, so each second the sender sends a reminder: the number
// without the request. A receiver that is still serving the call ignores it. One that never saw the
// call replies "not done" and will never serve it. One that has answered reports the answer lost.
//
// The node owns it. Thread-safe. Callbacks run on the receiving thread or a loop; none may block.
class RequestExchange final : public ForwardingClient, public EnvelopeReceiver {
 public:
  // While the send queue to a node is longer, nothing is forwarded to it or served for it. Raft
  // shares the queue, so it must neither fill up nor delay a heartbeat for long.
  static constexpr size_t kQueuedBytesMax = size_t{16} << 20;

  // The pointers must outlive the exchange.
  struct Parts {
    Clock* clock;
    Executor* control;
    PeerMessenger* messenger;
    const AddressBook* addresses;
    const Liveness* liveness;
    const PublishedView* view;
    // Serves requests locally. It never forwards them and never blocks the calling thread.
    KeyValueService* here;
    // Requests from other nodes count against its limits.
    RequestEntry* entry;
    MetricsRegistry* metrics;
    // Identifies this run of the node.
    uint64_t nonce;
    // A node that sends no heartbeat for this long is neither asked nor waited for.
    Duration silence_max;
  };

  explicit RequestExchange(const Parts& parts);

  // Call this once, before the first request. The server itself sends through this exchange.
  void ServeTransactionsBy(NodeRequestServer* server) { transactions_ = server; }
  void ServeRecordsBy(NodeRequestServer* server) { records_ = server; }

  [[nodiscard]] bool Reaches(NodeId node_id) const override;
  void Ask(NodeId node_id, internal::v1::ForwardedRequest request, MonotonicTime deadline,
           Callback<internal::v1::ForwardedResponse> done) override;
  void OnEnvelope(internal::v1::Envelope envelope) override;

 private:
  class Incoming;
  struct Forwarded {
    NodeId node_id;
    uint64_t receiver_nonce = 0;
    MonotonicTime deadline;
    MonotonicTime remind_at;
    bool writes = false;
  };
  struct Completion {
    Forwarded call;
    Callback<internal::v1::ForwardedResponse> done;
    void operator()(absl::StatusOr<internal::v1::ForwardedResponse> answer);
  };
  // The requests received from another node.
  struct Sender {
    ReplayWindow seen;
    std::set<uint64_t> serving;  // limited by admission control
  };
  enum class Arrival : uint8_t { kOfAnotherRun, kNew, kBeingServed, kAnswered };

  // Returns QUEUE_FULL (not done) if the send queue exceeds kQueuedBytesMax.
  [[nodiscard]] absl::Status CheckQueueTo(NodeId node_id) const;
  void ScheduleCheck(uint64_t number, MonotonicTime deadline);
  void CheckCall(uint64_t number);
  // Returns OK while an answer may still arrive.
  [[nodiscard]] absl::Status WhyUnanswered(const Forwarded& call) const;
  void OnRequest(const internal::v1::Envelope& envelope, internal::v1::ForwardedRequest request);
  // Classifies an incoming number. A new one counts as being served until Answer is called.
  [[nodiscard]] Arrival Arrive(const internal::v1::Envelope& envelope,
                               const internal::v1::ForwardedRequest& request);
  void Serve(NodeId sender, internal::v1::ForwardedRequest request);
  void Dispatch(CallContext call, const internal::v1::ForwardedRequest& request,
                Callback<internal::v1::ForwardedResponse> done);
  void Answer(NodeId sender, uint64_t number,
              absl::StatusOr<internal::v1::ForwardedResponse> answer);

  const Parts parts_;
  NodeRequestServer* transactions_ = nullptr;
  NodeRequestServer* records_ = nullptr;
  Counter& forwarded_;
  Counter& unanswered_;
  // Admission control limits how many calls are open.
  PeerRpc<&internal::v1::Envelope::mutable_forwarded_request,
          &internal::v1::Envelope::mutable_forwarded_response, Completion>
      rpc_;

  Mutex mutex_;
  std::map<NodeId, Sender> senders_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_SERVICE_FORWARDING_REQUEST_EXCHANGE_H_
