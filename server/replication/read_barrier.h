#ifndef SERVER_REPLICATION_READ_BARRIER_H_
#define SERVER_REPLICATION_READ_BARRIER_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/functional/any_invocable.h"
#include "common/mutex.h"
#include "internal/v1/peer.pb.h"
#include "server/replication/gate.h"
#include "server/replication/host_context.h"
#include "server/replication/standing.h"

namespace quorate {

// Confirms the linearizable reads of all groups of a node together, without a clock or a worker.
//
// A later leader needs a vote from every majority. So if a majority is still in a leader's term
// after a read has begun, that leader has applied every write that the read must see (Raft thesis,
// section 6.4). The barrier sends a peer one message for all reads that have gathered, and the peer
// answers at once from the Standing of its replicas.
//
// A leader asks just enough voters, the fastest first. A follower asks its leader, if the two are a
// majority, and is told the index to apply. It never waits for a third node, and never retries: a
// read that gets no pass goes through its group's worker, which handles every unusual case.
//
// The host owns it, and its pending tasks share ownership. Thread-safe.
class ReadBarrier : public std::enable_shared_from_this<ReadBarrier> {
 public:
  // An answer is late after this and two round trips. Its peer is then avoided.
  static constexpr Duration kPatience = std::chrono::milliseconds(25);
  // While reads avoid a peer, its round trip is measured this often.
  static constexpr Duration kProbeInterval = std::chrono::milliseconds(500);
  // A near peer has one message open at a time, and reads gather meanwhile. At a distance, that
  // would add up to a round trip to each.
  static constexpr size_t kOpenMaxDistant = 64;

  using Passed = absl::AnyInvocable<void(std::optional<ReadPass>)>;

  explicit ReadBarrier(std::shared_ptr<HostContext> context)
      : context_(std::move(context)), last_id_(context_->runtime.seed) {}

  // Calls `done` once, well before the deadline, on this thread, a receiving one or a worker's.
  void Await(GroupId group, const CallOptions& options, Passed done);
  void OnMessage(NodeId from_node, const internal::v1::BarrierMessage& message);
  // Ends the reads that wait, and all later ones, without a pass.
  void Close();

 private:
  // The reads of one group that share their questions. It takes no more once one has been sent.
  struct Round {
    GroupSlot* slot = nullptr;
    ReadPass pass{};
    size_t missing = 0;  // confirmations; 0: it has ended
    Duration patience{};
    std::vector<Passed> reads{};
    bool is_confirmed = false;
  };
  using Rounds = std::vector<std::shared_ptr<Round>>;
  struct Question {
    std::shared_ptr<Round> round;
    ReplicaId to;
  };
  struct Open {
    MonotonicTime sent_at;
    MonotonicTime late_at;
    std::vector<Question> questions;
  };
  struct Peer {
    std::vector<Question> unsent{};
    std::map<uint64_t /*rpc id*/, Open> open{};
    MonotonicTime sent_at = MonotonicTime::min();
    Duration took{};  // by its last answer; the maximum if that was late
    bool wants_probe = false;
  };

  [[nodiscard]] Duration PatienceWith(NodeId node) const;
  // Returns null if too few peers answer in time.
  std::shared_ptr<Round> Begin(GroupSlot* slot, const std::shared_ptr<const Standing>& standing,
                               MonotonicTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Sends what each peer has room for.
  void Send();
  internal::v1::BarrierMessage OpenMessage(NodeId node, Peer& peer, MonotonicTime now)
      ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void OnResponse(NodeId from_node, const internal::v1::BarrierMessage& response);
  // Fails the questions for the peers that are late at `now`.
  void EndLate(MonotonicTime now);
  // Counts an answer, and adds its round to `ended` if that decides it.
  void Count(const Question& question, const internal::v1::BarrierMessage::Answer& answer,
             Rounds* ended) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void StopGathering(const Round& round) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  static void Finish(const Rounds& ended);

  const std::shared_ptr<HostContext> context_;
  Gate timers_;

  Mutex mutex_;
  absl::flat_hash_map<const GroupSlot*, std::shared_ptr<Round>> gathering_ ABSL_GUARDED_BY(mutex_);
  std::map<NodeId, Peer> peers_ ABSL_GUARDED_BY(mutex_);
  // It starts at random, so that a response to an earlier run of the node matches nothing.
  uint64_t last_id_ ABSL_GUARDED_BY(mutex_);
  // Messages share a timer, since one for each would wake its loop for every read.
  MonotonicTime timer_at_ ABSL_GUARDED_BY(mutex_) = MonotonicTime::max();
  bool is_closed_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace quorate

#endif  // SERVER_REPLICATION_READ_BARRIER_H_
