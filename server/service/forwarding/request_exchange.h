// Requests of clients on their way between nodes: both ends.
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
#include "server/exchange/peer_rpc.h"
#include "server/runtime/metrics.h"
#include "server/service/admission.h"
#include "server/service/forwarding/forwarding_client.h"
#include "server/service/forwarding/replay_window.h"

namespace quorate {

// A request is served at most once, though the network may bring it twice: a write need not have a
// request id, and one that was refused as not done must never be done. So it is meant for one life
// of its receiver, which remembers the numbers that it has seen.
//
// A question is open until its deadline, however slow the other node is, unless that hangs up,
// falls silent or starts anew. Either message may be lost between two nodes that live, so each
// second the asker sends the number alone: a reminder. Who serves it says nothing. Who has never
// seen it says that it is not done, and never will be; who has answered, that the answer is lost.
//
// Owned by the node. Any thread; callbacks come on the thread that received the answer or on a
// loop, and must not block.
class RequestExchange final : public ForwardingClient, public EnvelopeReceiver {
 public:
  // While more waits to be sent to a node, nothing is passed on to it or served for it. The queue
  // is Raft's too: it must neither fill up nor hold up a heartbeat for long.
  static constexpr size_t kQueuedBytesMax = size_t{16} << 20;

  // All outlive it.
  struct Parts {
    Clock* clock;
    Executor* control;
    PeerMessenger* messenger;
    const AddressBook* addresses;
    const Liveness* liveness;
    const PublishedView* view;
    // Serves what is asked of this node, passes nothing on, and never waits on the calling thread.
    KeyValueService* here;
    // What other nodes ask counts against these bounds.
    Admission* admission;
    MetricsRegistry* metrics;
    // Of this life.
    uint64_t nonce;
    // A node without a heartbeat for so long is not asked, nor waited for.
    Duration silence_max;
  };

  explicit RequestExchange(const Parts& parts);

  [[nodiscard]] bool Reaches(NodeId node_id) const override;
  void Ask(NodeId node_id, internal::v1::PassedRequest request, MonotonicTime deadline,
           Callback<internal::v1::PassedAnswer> done) override;
  void OnEnvelope(internal::v1::Envelope envelope) override;

 private:
  struct Question {
    NodeId node_id;
    uint64_t life = 0;
    MonotonicTime deadline;
    MonotonicTime remind_at;
    bool writes = false;
  };
  struct Open {
    Question question;
    Callback<internal::v1::PassedAnswer> done;
    void operator()(absl::StatusOr<internal::v1::PassedAnswer> answer);
  };
  // The newest life of a node that has asked.
  struct Asker {
    uint64_t boot = 0;
    ReplayWindow seen;
    std::set<uint64_t> serving;  // no more than the admission has let in
  };
  // What is known of a number that arrives.
  enum class Arrival : uint8_t { kOfAnotherLife, kNew, kBeingServed, kAnswered };

  // QUEUE_FULL, not done.
  [[nodiscard]] absl::Status CheckRoomTo(NodeId node_id) const;
  void LookLater(uint64_t number, MonotonicTime deadline);
  void Look(uint64_t number);
  // OK: an answer may still come.
  [[nodiscard]] absl::Status WhyUnanswered(const Question& question) const;
  void OnRequest(const internal::v1::Envelope& envelope,
                 const internal::v1::PassedRequest& request);
  // A new one is being served from now on, until Answer.
  [[nodiscard]] Arrival Arrive(const internal::v1::Envelope& envelope,
                               const internal::v1::PassedRequest& request);
  void Serve(NodeId asker, const internal::v1::PassedRequest& request);
  void Answer(NodeId asker, uint64_t number, absl::StatusOr<internal::v1::PassedAnswer> answer);

  const Parts parts_;
  Counter& passed_;
  Counter& unanswered_;
  // Admission control limits how many calls are open.
  PeerRpc<&internal::v1::Envelope::mutable_passed_request,
          &internal::v1::Envelope::mutable_passed_answer, Open>
      rpc_;

  Mutex mutex_;
  std::map<NodeId, Asker> askers_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace quorate

#endif  // SERVER_SERVICE_FORWARDING_REQUEST_EXCHANGE_H_
