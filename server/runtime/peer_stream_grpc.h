// The two ends of one Peer.Deliver stream.
#ifndef SERVER_RUNTIME_PEER_STREAM_GRPC_H_
#define SERVER_RUNTIME_PEER_STREAM_GRPC_H_

#include <grpcpp/channel.h>
#include <grpcpp/client_context.h>
#include <grpcpp/server_context.h>
#include <grpcpp/support/async_stream.h>

#include <atomic>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "common/mutex.h"
#include "common/tls/connection_probes.h"
#include "internal/v1/peer.grpc.pb.h"
#include "server/runtime/grpc_completion_loop.h"
#include "server/runtime/peer_transport_options.h"

namespace quorate {

struct NodeKeys;

// Counts of both directions; any thread.
struct PeerTransportCounters {
  std::atomic<uint64_t> envelopes_sent{0};
  std::atomic<uint64_t> envelopes_received{0};
  std::atomic<uint64_t> envelopes_dropped{0};
  std::atomic<uint64_t> frames_sent{0};
};

// What PeerNetwork::NoteAddressee has said of an envelope.
enum class Addressee : uint8_t { kNotTold, kThisNode, kAnother };

// The sending end of one connection to one address, connected when there is something to send.
//
// At most one gRPC operation is in flight. `busy_` says that somebody owns the stream: first the
// sender that set it, then a thread of the loop with each operation's end; only the owner gives
// operations, and never under the lock. Kept alive by its operation, else by the transport.
class PeerSendStream final : public GrpcTag, public std::enable_shared_from_this<PeerSendStream> {
 public:
  PeerSendStream(std::string address, PeerConnection connection,
                 const GrpcPeerTransportOptions& options, const Clock* clock, GrpcWork* work,
                 PeerTransportCounters* counters, ConnectionProbes* probes);

  // Any thread. What is sent within a Burst leaves at its end at the latest, in one frame.
  void Send(std::string bytes) ABSL_LOCKS_EXCLUDED(mutex_);
  // What waits to be sent.
  struct Queue {
    size_t envelopes = 0;
    size_t bytes = 0;
    bool broken = false;                           // as PeerNetwork::Way's
    std::optional<MonotonicTime> writing_since{};  // of the frame under way
  };
  [[nodiscard]] Queue queue() const ABSL_LOCKS_EXCLUDED(mutex_) {
    MutexLock lock(&mutex_);
    return {.envelopes = queue_.size(),
            .bytes = queue_bytes_,
            .broken = broken_,
            .writing_since = writing_since_};
  }
  // True when it carried nothing since `since` and is now closed for good.
  bool CloseIfUnusedSince(MonotonicTime since) ABSL_LOCKS_EXCLUDED(mutex_);
  // What the control connection knows for the other connections.
  struct ControlState {
    // Where it is connected. The others dial that, so they need no name server. Empty: nowhere.
    std::string target{};
    // When a connection that has broken last worked. Older ones of the others are given up.
    std::optional<MonotonicTime> broken_since{};
  };
  // Tells each break once.
  [[nodiscard]] ControlState TakeControlState() ABSL_LOCKS_EXCLUDED(mutex_);
  void Follow(const ControlState& control_state) ABSL_LOCKS_EXCLUDED(mutex_);
  // Drops what waits and cancels what is under way. Later sends are dropped.
  void Close() ABSL_LOCKS_EXCLUDED(mutex_);

  void Proceed(bool ok) override;

 private:
  enum class Phase { kStarting, kWriting, kFinishing };
  // One gRPC call. A broken one is replaced.
  struct Call {
    grpc::ClientContext context;
    internal::v1::DeliverEnd end;
    grpc::Status status;
    std::unique_ptr<grpc::ClientAsyncWriter<internal::v1::Frame>> writer;
    MonotonicTime opened;
  };

  void SendQueued() ABSL_LOCKS_EXCLUDED(mutex_);
  // For the owner: gives the next operation, or gives up ownership when nothing waits.
  void Step() ABSL_LOCKS_EXCLUDED(mutex_);
  void StartCall() ABSL_LOCKS_EXCLUDED(mutex_);
  void TellWhyNotConnected();
  void CallEnded() ABSL_LOCKS_EXCLUDED(mutex_);
  internal::v1::Frame TakeFrame() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void DropQueue() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const std::string address_;
  const PeerConnection connection_;
  const GrpcPeerTransportOptions options_;
  const Clock* const clock_;
  GrpcWork* const work_;
  PeerTransportCounters* const counters_;
  ConnectionProbes* const probes_;

  // The owner's.
  std::unique_ptr<internal::v1::Peer::Stub> stub_;  // from the first call on
  std::shared_ptr<const NodeKeys> keys_;            // of its channel; null: plaintext
  std::string target_;                              // of its channel
  MonotonicTime worked_at_;                         // when an operation last ended well
  std::string cause_told_;                          // why it cannot connect
  Phase phase_ = Phase::kStarting;
  bool was_open_ = false;

  mutable Mutex mutex_;
  bool busy_ ABSL_GUARDED_BY(mutex_) = false;
  bool broken_ ABSL_GUARDED_BY(mutex_) = false;
  bool closed_ ABSL_GUARDED_BY(mutex_) = false;
  ControlState control_state_ ABSL_GUARDED_BY(mutex_);
  bool needs_new_channel_ ABSL_GUARDED_BY(mutex_) = false;
  std::optional<MonotonicTime> writing_since_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<PeerSendStream> self_ ABSL_GUARDED_BY(mutex_);  // while busy
  // Replaced by the owner only.
  std::shared_ptr<Call> call_ ABSL_GUARDED_BY(mutex_);
  std::deque<std::string> queue_ ABSL_GUARDED_BY(mutex_);
  size_t queue_bytes_ ABSL_GUARDED_BY(mutex_) = 0;
  MonotonicTime retry_after_ ABSL_GUARDED_BY(mutex_){};
  MonotonicTime last_used_ ABSL_GUARDED_BY(mutex_){};
};

// The receiving end. Owns itself from Accept until the stream has ended; one operation at
// a time, on the loop's threads.
class PeerReceiveStream final : public GrpcTag {
 public:
  // What all receiving ends share.
  struct Environment {
    internal::v1::Peer::AsyncService* service;
    GrpcWork* work;
    PeerTransportCounters* counters;
    const Clock* clock;
    std::function<Addressee(std::string envelope)> receive;
    // Streams that may be open at a time: far above any sensible number of nodes.
    size_t streams_max = 4096;
    std::atomic<size_t> streams = 0;
  };

  // Waits for one more stream. `environment` outlives it.
  static void Accept(Environment* environment);

  void Proceed(bool ok) override;

 private:
  enum class Phase { kAccepting, kReading, kFinishing };

  explicit PeerReceiveStream(Environment* environment);
  ~PeerReceiveStream() = default;
  void End();

  void Begin();
  void TakeFrame();

  Environment* const environment_;
  grpc::ServerContext context_;
  grpc::ServerAsyncReader<internal::v1::DeliverEnd, internal::v1::Frame> reader_;
  internal::v1::Frame frame_;
  Phase phase_ = Phase::kAccepting;
  std::optional<MonotonicTime> for_others_since_;  // and nothing for this node since
};

}  // namespace quorate

#endif  // SERVER_RUNTIME_PEER_STREAM_GRPC_H_
