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
#include <vector>

#include "common/mutex.h"
#include "common/tls/connection_probes.h"
#include "internal/v1/peer.grpc.pb.h"
#include "server/runtime/grpc_completion_loop.h"
#include "server/runtime/peer_transport_options.h"

namespace quorate {

struct NodeKeys;

// Counters for both directions. Thread-safe.
struct PeerTransportCounters {
  std::atomic<uint64_t> envelopes_sent{0};
  std::atomic<uint64_t> envelopes_received{0};
  std::atomic<uint64_t> envelopes_dropped{0};
  std::atomic<uint64_t> frames_sent{0};
};

// Whom an envelope was for, as reported by PeerNetwork::NoteAddressee.
enum class Addressee : uint8_t { kUnknown, kThisNode, kAnother };

// The sending end of one connection to one address. It connects when there is something to send.
//
// At most one gRPC operation is in flight. `busy_` means that a thread owns the stream: first the
// sender that set it, then the loop thread that completes each operation. Only the owner starts
// operations, and never under the lock. Its pending operation or the transport keeps it alive.
class PeerSendStream final : public GrpcTag, public std::enable_shared_from_this<PeerSendStream> {
 public:
  PeerSendStream(std::string address, PeerConnection connection,
                 const GrpcPeerTransportOptions& options, const Clock* clock, GrpcWork* work,
                 PeerTransportCounters* counters, ConnectionProbes* probes);

  // Thread-safe. Envelopes sent within a Burst go out in one frame, at the latest when it ends.
  void Send(std::string bytes) ABSL_LOCKS_EXCLUDED(mutex_);
  // The state of the send queue.
  struct Queue {
    size_t envelopes = 0;
    size_t bytes = 0;
    bool broken = false;                           // see PeerNetwork::LinkState
    std::optional<MonotonicTime> writing_since{};  // when the current frame's write began
  };
  [[nodiscard]] Queue queue() const ABSL_LOCKS_EXCLUDED(mutex_) {
    MutexLock lock(&mutex_);
    return {.envelopes = queue_.size(),
            .bytes = queue_bytes_,
            .broken = broken_,
            .writing_since = writing_since_};
  }
  // Closes the stream permanently and returns true if it has been idle since `since`.
  bool CloseIfUnusedSince(MonotonicTime since) ABSL_LOCKS_EXCLUDED(mutex_);
  // What the control connection shares with the peer's other connections.
  struct ControlState {
    // Its resolved address, which the others dial to avoid DNS. Empty if it is not connected.
    std::string target{};
    // After a break: when it last worked. The others drop connections that are older.
    std::optional<MonotonicTime> broken_since{};
  };
  // Reports each break only once.
  [[nodiscard]] ControlState TakeControlState() ABSL_LOCKS_EXCLUDED(mutex_);
  void Follow(const ControlState& control_state) ABSL_LOCKS_EXCLUDED(mutex_);
  // Drops the queue and cancels the pending operation. Later sends are dropped.
  void Close() ABSL_LOCKS_EXCLUDED(mutex_);

  void Proceed(bool ok) override;

 private:
  enum class Phase { kStarting, kWriting, kFinishing };
  // One gRPC call. A broken one is replaced.
  struct Call {
    grpc::ClientContext context;
    internal::v1::DeliverEnd end;
    grpc::Status status;
    std::unique_ptr<grpc::ClientAsyncWriter<grpc::ByteBuffer>> writer;
    MonotonicTime opened;
  };

  void SendQueued() ABSL_LOCKS_EXCLUDED(mutex_);
  // Called by the owner. Starts the next operation, or releases ownership if the queue is empty.
  void Step() ABSL_LOCKS_EXCLUDED(mutex_);
  void StartCall() ABSL_LOCKS_EXCLUDED(mutex_);
  void LogConnectFailure();
  void CallEnded() ABSL_LOCKS_EXCLUDED(mutex_);
  std::vector<std::string> TakeFrame() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void DropQueue() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const std::string address_;
  const PeerConnection connection_;
  const GrpcPeerTransportOptions options_;
  const Clock* const clock_;
  GrpcWork* const work_;
  PeerTransportCounters* const counters_;
  ConnectionProbes* const probes_;

  // Only the owning thread uses these.
  std::shared_ptr<grpc::Channel> channel_;  // created for the first call
  std::shared_ptr<const NodeKeys> keys_;    // the channel's keys; null: plaintext
  std::string target_;                      // the channel's target
  MonotonicTime worked_at_;                 // when an operation last succeeded
  std::string logged_cause_;                // the last connect failure logged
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
    // The limit of open streams, far above any realistic number of nodes.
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
  // Since when only envelopes for other nodes have arrived.
  std::optional<MonotonicTime> for_others_since_;
};

}  // namespace quorate

#endif  // SERVER_RUNTIME_PEER_STREAM_GRPC_H_
