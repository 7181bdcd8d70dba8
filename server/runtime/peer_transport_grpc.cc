#include "server/runtime/peer_transport_grpc.h"

#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "common/address.h"
#include "common/status_macros.h"
#include "server/runtime/peer_stream_grpc.h"
#include "server/runtime/resolved_names.h"
#include "server/runtime/tls/grpc_port.h"
#include "server/runtime/tls/node_tls.h"

namespace quorate {
namespace {

constexpr size_t kAccepts = 8;
constexpr int kPingIntervalMinMs = 200;
constexpr int kServerKeepaliveTimeMs = 10'000;
constexpr int kServerKeepaliveTimeoutMs = 60'000;  // the answer may wait behind data
constexpr Duration kSlowWrite = std::chrono::milliseconds(250);
// A node keeps a stream open for as long as it wants its connection.
constexpr int kWithoutStreamMs = 10'000;
// Lets a whole frame arrive before gRPC has measured what the link can hold.
constexpr int kLookaheadBytes = 4 << 20;

// Either wildcard stands for every address that the machine has, with IPv6 or without.
absl::StatusOr<std::unique_ptr<GrpcPort>> ListenForPeers(const GrpcPeerTransportOptions& options) {
  const auto listen = [&](const std::string& address) {
    return GrpcPort::Listen({.address = address,
                             .option = "peer-listen",
                             .connections_max = options.connections_max,
                             .tls = options.tls,
                             .accounts = options.accounts,
                             .needs_certificate = true});
  };
  if (const auto [host, port] = HostAndPortOf(options.listen); host == "0.0.0.0" || host == "::") {
    for (const char* wildcard : {"[::]:", "0.0.0.0:"}) {
      if (auto listening = listen(wildcard + port); listening.ok()) {
        return listening;
      }
    }
  }
  return listen(options.listen);
}

ConnectionProbes::Source DialledWith(const NodeTls* tls) {
  if (ModeOf(tls) < TlsMode::kPrefer) {
    return nullptr;
  }
  return [tls] { return tls->keys()->material; };
}

class GrpcPeerTransportImpl final : public GrpcPeerTransport {
 public:
  GrpcPeerTransportImpl(const GrpcPeerTransportOptions& options, const Clock* clock)
      : options_(options),
        clock_(clock),
        probes_(clock, DialledWith(options.tls)),
        names_(clock),
        next_sweep_(clock->Now() + options.sweep_interval) {}
  ~GrpcPeerTransportImpl() override;

  absl::Status Listen();

  void Send(const std::string& address, std::string bytes) override {
    SendOn(PeerConnection::kMain, address, std::move(bytes));
  }
  void SendOn(PeerConnection connection, const std::string& address, std::string bytes) override;
  void KeepConnected(const std::string& address, const std::string& marker) override;
  void NoteAddressee(bool is_this_node) override {
    addressee_ = is_this_node ? Addressee::kThisNode : Addressee::kAnother;
  }
  [[nodiscard]] std::optional<std::vector<std::string>> AddressesOf(
      const std::string& address) override {
    return names_.AddressesOf(address);
  }
  void SetReceiver(Receiver receiver) override {
    MutexLock lock(&receiver_mutex_);
    receiver_ = std::move(receiver);
  }
  [[nodiscard]] LinkState LinkStateOf(const std::string& address) const override;
  [[nodiscard]] int port() const override { return port_->acceptor().port(); }
  [[nodiscard]] PeerTransportStats stats() const override;

 private:
  // By PeerConnection; null: not in use.
  using Connections = std::array<std::shared_ptr<PeerSendStream>, 3>;
  using Streams = std::map<std::string, Connections>;

  Addressee Receive(std::string envelope) {
    // Held during the call, so that calls come one by one and SetReceiver(nullptr) waits for them.
    MutexLock lock(&receiver_mutex_);
    if (receiver_) {
      receiver_(std::move(envelope));
    }
    return std::exchange(addressee_, Addressee::kUnknown);
  }
  // Combines the queues of all connections. `writing_since` is the bulk connection's.
  static PeerSendStream::Queue QueueOf(const Connections& connections);
  void AddCollectors();
  std::shared_ptr<PeerSendStream> StreamTo(PeerConnection connection, const std::string& address);
  void DropIfStuck(PeerConnection connection, const std::string& address);
  void CloseUnusedStreams(MonotonicTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(streams_mutex_);

  const GrpcPeerTransportOptions options_;
  const Clock* const clock_;
  ConnectionProbes probes_;
  ResolvedNames names_;
  PeerTransportCounters counters_;

  Mutex receiver_mutex_;
  Receiver receiver_ ABSL_GUARDED_BY(receiver_mutex_);
  Addressee addressee_ = Addressee::kUnknown;  // of the thread that is in Receive

  mutable Mutex streams_mutex_;
  Streams streams_ ABSL_GUARDED_BY(streams_mutex_);
  bool closed_ ABSL_GUARDED_BY(streams_mutex_) = false;
  MonotonicTime next_sweep_ ABSL_GUARDED_BY(streams_mutex_);

  internal::v1::Peer::AsyncService service_;
  PeerReceiveStream::Environment environment_{};
  std::unique_ptr<GrpcCompletionLoop> own_loop_;
  std::optional<GrpcWork> work_;
  std::unique_ptr<grpc::Server> server_;
  std::unique_ptr<GrpcPort> port_;
  // Declared last, because they read the other members.
  std::vector<std::shared_ptr<void>> collectors_;
};

GrpcPeerTransportImpl::~GrpcPeerTransportImpl() {
  collectors_.clear();
  if (!server_) {
    return;
  }
  port_->Stop();
  SetReceiver(nullptr);
  Streams streams;
  {
    MutexLock lock(&streams_mutex_);
    closed_ = true;
    streams.swap(streams_);
  }
  for (const auto& [address, connections] : streams) {
    for (const auto& stream : connections) {
      if (stream != nullptr) {
        stream->Close();
      }
    }
  }
  // With a deadline: without one gRPC waits for the peers to end their streams.
  server_->Shutdown(std::chrono::system_clock::now());
  work_->AwaitEnd();
  server_.reset();
  if (own_loop_) {
    own_loop_->Stop();
  }
}

absl::Status GrpcPeerTransportImpl::Listen() {
  ASSIGN_OR_RETURN(port_, ListenForPeers(options_));
  grpc::ServerBuilder builder;
  builder.SetMaxReceiveMessageSize(static_cast<int>(options_.receive_bytes_max));
  // Ends what a vanished sender left open; the sending end looks for dead links more eagerly.
  builder.AddChannelArgument(GRPC_ARG_KEEPALIVE_TIME_MS, kServerKeepaliveTimeMs);
  builder.AddChannelArgument(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, kServerKeepaliveTimeoutMs);
  builder.AddChannelArgument(GRPC_ARG_MAX_CONNECTION_IDLE_MS, kWithoutStreamMs);
  // That end pings more than gRPC allows by default, and would lose its connection for it.
  builder.AddChannelArgument(GRPC_ARG_HTTP2_MIN_RECV_PING_INTERVAL_WITHOUT_DATA_MS,
                             kPingIntervalMinMs);
  builder.AddChannelArgument(GRPC_ARG_HTTP2_MAX_PING_STRIKES, 0);
  builder.AddChannelArgument(GRPC_ARG_HTTP2_STREAM_LOOKAHEAD_BYTES, kLookaheadBytes);
  port_->AddTo(builder);
  builder.RegisterService(&service_);
  if (options_.loop == nullptr) {
    own_loop_ = std::make_unique<GrpcCompletionLoop>(builder, 1, "grpc_peers");
  }
  work_.emplace(own_loop_ ? own_loop_.get() : options_.loop);
  server_ = work_->loop()->Start(builder, &*work_);
  if (!server_) {
    return absl::InternalError("gRPC refused the options of its server for peers");
  }
  environment_.service = &service_;
  environment_.work = &*work_;
  environment_.counters = &counters_;
  environment_.clock = clock_;
  environment_.receive = [this](std::string envelope) { return Receive(std::move(envelope)); };
  AddCollectors();
  for (size_t i = 0; i < kAccepts; ++i) {
    PeerReceiveStream::Accept(&environment_);
  }
  port_->Start();
  return absl::OkStatus();
}

void GrpcPeerTransportImpl::AddCollectors() {
  using Queue = PeerSendStream::Queue;
  const auto add = [this](const char* name, const char* help, std::vector<std::string> labels,
                          const char* kind, std::function<std::vector<Sample>()> collect) {
    collectors_.push_back(options_.metrics->AddCollector(
        {.name = name, .help = help, .labels = std::move(labels)}, kind, std::move(collect)));
  };
  const auto count = [&](const char* name, const char* help, uint64_t PeerTransportStats::* field) {
    add(name, help, {}, "counter",
        [this, field] { return std::vector<Sample>{{{}, static_cast<double>(stats().*field)}}; });
  };
  const auto queues = [&](const char* name, const char* help, size_t Queue::* field) {
    add(name, help, {"peer"}, "gauge", [this, field] {
      std::vector<Sample> samples;
      MutexLock lock(&streams_mutex_);
      for (const auto& [address, connections] : streams_) {
        samples.push_back({{address}, static_cast<double>(QueueOf(connections).*field)});
      }
      return samples;
    });
  };
  count("quorate_peer_envelopes_sent_total", "Envelopes sent to other nodes.",
        &PeerTransportStats::envelopes_sent);
  count("quorate_peer_envelopes_received_total", "Envelopes received from other nodes.",
        &PeerTransportStats::envelopes_received);
  count("quorate_peer_envelopes_dropped_total",
        "Envelopes not sent: queue full, no connection or too large.",
        &PeerTransportStats::envelopes_dropped);
  count("quorate_peer_frames_sent_total", "Messages that carried the envelopes sent.",
        &PeerTransportStats::frames_sent);
  queues("quorate_peer_queue_envelopes", "Envelopes that wait to be sent.", &Queue::envelopes);
  queues("quorate_peer_queue_bytes", "Size of the envelopes that wait to be sent.", &Queue::bytes);
}

PeerSendStream::Queue GrpcPeerTransportImpl::QueueOf(const Connections& connections) {
  PeerSendStream::Queue all;
  for (size_t connection = 0; connection < connections.size(); ++connection) {
    const PeerSendStream::Queue one = connections[connection] == nullptr
                                          ? PeerSendStream::Queue()
                                          : connections[connection]->queue();
    all.envelopes += one.envelopes;
    all.bytes += one.bytes;
    all.broken = all.broken || one.broken;
    if (static_cast<PeerConnection>(connection) == PeerConnection::kBulk) {
      all.writing_since = one.writing_since;
    }
  }
  return all;
}

void GrpcPeerTransportImpl::SendOn(PeerConnection connection, const std::string& address,
                                   std::string bytes) {
  if (const auto stream = StreamTo(connection, address)) {
    stream->Send(std::move(bytes));
  } else {
    counters_.envelopes_dropped.fetch_add(1, std::memory_order_relaxed);
  }
}

void GrpcPeerTransportImpl::KeepConnected(const std::string& address, const std::string& marker) {
  const auto control = StreamTo(PeerConnection::kControl, address);
  if (control == nullptr) {
    return;
  }
  const PeerSendStream::ControlState control_state = control->TakeControlState();
  for (const PeerConnection connection : {PeerConnection::kMain, PeerConnection::kBulk}) {
    DropIfStuck(connection, address);
    if (const auto stream = StreamTo(connection, address)) {
      stream->Follow(control_state);
      stream->Send(marker);
    }
  }
}

// gRPC ends a cancelled call only once the socket has taken its last write. After a cut, TCP may
// not try that again until half a minute after the link is back. So a new stream takes over, and
// the old one ends by itself.
void GrpcPeerTransportImpl::DropIfStuck(PeerConnection connection, const std::string& address) {
  MutexLock lock(&streams_mutex_);
  const auto found = streams_.find(address);
  if (found == streams_.end()) {
    return;
  }
  std::shared_ptr<PeerSendStream>& stream = found->second[static_cast<size_t>(connection)];
  const PeerSendStream::Queue queue = stream == nullptr ? PeerSendStream::Queue() : stream->queue();
  if (queue.broken && queue.writing_since) {
    std::exchange(stream, nullptr)->Close();
  }
}

PeerNetwork::LinkState GrpcPeerTransportImpl::LinkStateOf(const std::string& address) const {
  MutexLock lock(&streams_mutex_);
  const auto found = streams_.find(address);
  if (found == streams_.end()) {
    return {};
  }
  const PeerSendStream::Queue queue = QueueOf(found->second);
  return {.queued_bytes = queue.bytes,
          .slow = queue.writing_since && clock_->Now() - *queue.writing_since >= kSlowWrite,
          .broken = queue.broken};
}

std::shared_ptr<PeerSendStream> GrpcPeerTransportImpl::StreamTo(PeerConnection connection,
                                                                const std::string& address) {
  const MonotonicTime now = clock_->Now();
  MutexLock lock(&streams_mutex_);
  if (closed_) {
    return nullptr;
  }
  if (now >= next_sweep_) {
    CloseUnusedStreams(now);
  }
  if (streams_.size() >= options_.streams_max && !streams_.contains(address)) {
    return nullptr;
  }
  std::shared_ptr<PeerSendStream>& stream = streams_[address][static_cast<size_t>(connection)];
  if (stream == nullptr) {
    stream = std::make_shared<PeerSendStream>(address, connection, options_, clock_, &*work_,
                                              &counters_, &probes_);
  }
  return stream;
}

void GrpcPeerTransportImpl::CloseUnusedStreams(MonotonicTime now) {
  next_sweep_ = now + options_.sweep_interval;
  for (auto& [address, connections] : streams_) {
    for (std::shared_ptr<PeerSendStream>& stream : connections) {
      if (stream != nullptr && stream->CloseIfUnusedSince(now - options_.idle_max)) {
        stream = nullptr;
      }
    }
  }
  std::erase_if(streams_, [](const auto& each) { return each.second == Connections(); });
}

PeerTransportStats GrpcPeerTransportImpl::stats() const {
  PeerTransportStats stats;
  stats.envelopes_sent = counters_.envelopes_sent.load();
  stats.envelopes_received = counters_.envelopes_received.load();
  stats.envelopes_dropped = counters_.envelopes_dropped.load();
  stats.frames_sent = counters_.frames_sent.load();
  MutexLock lock(&streams_mutex_);
  stats.streams = streams_.size();
  return stats;
}

}  // namespace

absl::StatusOr<std::unique_ptr<GrpcPeerTransport>> GrpcPeerTransport::Start(
    const GrpcPeerTransportOptions& options, const Clock* clock) {
  auto transport = std::make_unique<GrpcPeerTransportImpl>(options, clock);
  RETURN_IF_ERROR(transport->Listen());
  return transport;
}

}  // namespace quorate
