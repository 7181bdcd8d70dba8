#include "client/src/transport/grpc_transport.h"

#include <grpcpp/grpcpp.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "client/src/transport/grpc_call.h"
#include "client/src/transport/grpc_watch.h"
#include "client/src/transport/node_error.h"
#include "common/address.h"
#include "common/api_limits.h"
#include "common/mutex.h"
#include "common/tls/grpc_dial.h"
#include "fmt/format.h"
#include "proto/admin_methods.h"
#include "proto/key_value_methods.h"
#include "proto/regions.h"

namespace quorate::client {
namespace {

// Larger requests use a unary call, since they would block the pipeline.
constexpr size_t kPipelinedBytesMax = size_t{256} << 10;
// Servers bound the streams of a connection; those beyond would wait, and look like silence.
constexpr size_t kWatchesPerConnectionMax = 512;
// Many calls find out at once that a connection leads to the wrong node, and names lag.
constexpr Duration kReconnectInterval = std::chrono::seconds(1);

grpc::ChannelArguments ChannelArgs(const GrpcDial& dial, const std::string& address) {
  grpc::ChannelArguments args;
  args.SetMaxReceiveMessageSize(kGrpcAnswerBytesMax);
  args.SetMaxSendMessageSize(kGrpcAnswerBytesMax);
  // Retries are ours: gRPC does not know which requests are safe to repeat.
  args.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);
  args.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, 100);
  args.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS, 500 * dial.connect_time_factor());
  args.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, 1000);
  // A lost packet to a name server costs this and not the resolver's own many seconds; and a node
  // that comes back at another address of its name is looked for at once, not every 30 seconds.
  args.SetInt(GRPC_ARG_DNS_ARES_QUERY_TIMEOUT_MS, 2000);
  args.SetInt(GRPC_ARG_DNS_MIN_TIME_BETWEEN_RESOLUTIONS_MS, 1000);
  // The time-out is also TCP_USER_TIMEOUT: a link that was cut and healed is reconnected within
  // seconds instead of after TCP's own retransmission back-off.
  args.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, 5000);
  args.SetInt(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, 3000);
  // Keep pinging the node, however long a response takes.
  args.SetInt(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);
  // A proxy's loopback is not ours.
  args.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, IsLoopback(address) ? 0 : 1);
  // Two clients in one process do not share connections.
  args.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  return args;
}

ConnectionProbes::Source SourceOf(const TlsPaths& tls, const Clock* clock) {
  if (tls.empty()) {
    return nullptr;
  }
  return [tls, clock] { return ReadClientMaterial(tls, WallSecondsOf(*clock)); };
}

template <class Request>
size_t ValueBytesIn(const Request& request) {
  size_t bytes = 0;
  if constexpr (requires { request.value(); }) {
    bytes += request.value().size();
  }
  if constexpr (requires { request.condition(); }) {
    bytes += request.condition().if_value().size();
  }
  return bytes;
}

// All other writes of keys have a request id.
template <class Request>
bool IsQuorumWrite(const Request& request) {
  if constexpr (std::is_same_v<Request, kv::v1::BatchRequest>) {
    return !request.header().has_request_id() &&
           !std::ranges::all_of(request.operations(), &kv::v1::BatchOperation::has_get);
  } else if constexpr (requires { request.context(); }) {
    return !request.header().has_request_id();
  } else {
    return false;
  }
}

// These are how a client finds out which cluster is at an address, so any cluster may answer them.
template <class Request>
constexpr bool kAsksForCluster = std::is_same_v<Request, kv::v1::GetClusterStateRequest> ||
                                 std::is_same_v<Request, kv::v1::GetNodeStatusRequest> ||
                                 std::is_same_v<Request, kv::v1::InitRequest>;

class Impl final : public GrpcTransport {
 public:
  Impl(const Clock* clock, Executor* poller, const TlsPaths& tls, const std::string& token_file,
       const std::string& region)
      : clock_(clock),
        token_(clock, token_file),
        // No keyspace can name any other, and gRPC would abort on some.
        region_(IsRegionWord(region) ? region : ""),
        dial_(GrpcDial::Following(tls)),
        probes_(clock, SourceOf(tls, clock)) {
    poller->Post([this] { Poll(); });
  }
  ~Impl() override { Shutdown(); }

  std::unique_ptr<WatchChannel> Watch(const std::string& address,
                                      const kv::v1::WatchRequest& request) override {
    // Watches hold their streams indefinitely, so they get as many separate connections as needed.
    for (size_t i = 0;; ++i) {
      auto node = NodeAt(address, "watches " + std::to_string(i) + " of " + address);
      if (node->watches.fetch_add(1) < kWatchesPerConnectionMax) {
        return OpenGrpcWatch(&calls_, std::move(node), request);
      }
      node->watches.fetch_sub(1);
    }
  }
  void Reconnect(const std::string& address) override;
  void TieAdminCalls(const std::function<uint64_t()>& cluster) override { cluster_ = cluster; }
  void Shutdown() override;

 private:
  void Dispatch(const std::string& address, MonotonicTime deadline, const ClientRpc& rpc) override {
    VisitRpc(rpc, [&](const auto& request, auto done) {
      Send(address, request, deadline, std::move(done));
    });
  }

  template <class Request, class Response>
  void Send(const std::string& address, const Request& request, MonotonicTime deadline,
            Done<Response> done) {
    // Liveness probes have their own connection, so that they do not wait behind large values.
    auto node = std::is_same_v<Request, kv::v1::GetNodeStatusRequest>
                    ? NodeAt(address, "status of " + address)
                    : NodeAt(address);
    if constexpr (!kMethodOf<Request>.is_admin() && requires { request.key(); }) {
      if (node->pipeline->IsOpen() && ValueBytesIn(request) <= kPipelinedBytesMax) {
        SendOn(*node->pipeline, request, deadline, std::move(done));
        return;
      }
    }
    auto call = std::make_unique<GrpcUnaryCall<Request, Response>>(std::move(node), deadline,
                                                                   request, std::move(done));
    if (IsQuorumWrite(request)) {  // it can go elsewhere only while it is known to be unsent
      call->ShareTime();
    }
    if constexpr (kMethodOf<Request>.is_admin() && !kAsksForCluster<Request>) {
      if (const uint64_t cluster = cluster_(); cluster != 0) {
        call->AddMetadata(kClusterMetadata, fmt::format("{:016x}", cluster));
      }
    }
    calls_.Run(std::move(call));
  }

  void Send(const std::string& address, kv::v1::ScanRequest request, MonotonicTime deadline,
            Done<kv::v1::ScanResponse> done) {
    request.set_single_page(true);
    calls_.Run(std::make_unique<GrpcScanCall>(NodeAt(address), deadline, std::move(request),
                                              std::move(done)));
  }

  template <class Request, class Response>
  static void SendOn(GrpcPipeline& pipeline, const Request& request, MonotonicTime deadline,
                     Done<Response> done) {
    kv::v1::PipelineOperation operation;
    *FieldFor<Request>(&operation) = request;
    pipeline.Send(std::move(operation), deadline,
                  [done = std::move(done)](absl::StatusOr<kv::v1::PipelineAnswer> answer) mutable {
                    if (!answer.ok()) {
                      done(answer.status());
                    } else if (absl::Status status = StatusOfAnswer(*answer); !status.ok()) {
                      done(std::move(status));
                    } else {
                      done(std::move(*FieldFor<Request>(&*answer)));
                    }
                  });
  }

  std::shared_ptr<GrpcNode> NodeAt(const std::string& address) { return NodeAt(address, address); }
  // `name` tells connections to one address apart.
  std::shared_ptr<GrpcNode> NodeAt(const std::string& address, const std::string& name)
      ABSL_LOCKS_EXCLUDED(mutex_);
  void Poll();

  const Clock* const clock_;
  TokenFile token_;
  const std::string region_;
  std::function<uint64_t()> cluster_ = [] { return uint64_t{0}; };
  const GrpcDial dial_;
  ConnectionProbes probes_;
  grpc::CompletionQueue queue_;
  GrpcCalls calls_{clock_, &queue_};

  Mutex mutex_;
  CondVar changed_;
  bool closed_ ABSL_GUARDED_BY(mutex_) = false;
  bool poll_ended_ ABSL_GUARDED_BY(mutex_) = false;
  std::map<std::string, std::shared_ptr<GrpcNode>> nodes_ ABSL_GUARDED_BY(mutex_);
  // These belong to replaced connections, and keep themselves alive until their streams end.
  std::vector<std::weak_ptr<GrpcPipeline>> retired_ ABSL_GUARDED_BY(mutex_);
};

std::shared_ptr<GrpcNode> Impl::NodeAt(const std::string& address, const std::string& name) {
  {
    MutexLock lock(&mutex_);
    const auto found = nodes_.find(name);
    if (found != nodes_.end()) {
      return found->second;
    }
  }
  auto node = std::make_shared<GrpcNode>();
  node->address = address;
  node->created_at = clock_->Now();
  node->probes = &probes_;
  node->token = &token_;
  node->region = region_;
  node->channel = dial_.ChannelTo(address, ChannelArgs(dial_, address));
  node->key_value = kv::v1::KeyValue::NewStub(node->channel);
  node->pipeline = std::make_shared<GrpcPipeline>(clock_, &queue_, node->channel, &token_, region_);
  MutexLock lock(&mutex_);
  return nodes_.try_emplace(name, std::move(node)).first->second;
}

void Impl::Reconnect(const std::string& address) {
  std::vector<std::shared_ptr<GrpcNode>> replaced;
  {
    MutexLock lock(&mutex_);
    std::erase_if(retired_, [](const auto& pipeline) { return pipeline.expired(); });
    for (auto& [name, node] : nodes_) {
      if (node->address == address && clock_->Now() - node->created_at >= kReconnectInterval) {
        retired_.push_back(node->pipeline);
        replaced.push_back(std::exchange(node, nullptr));
      }
    }
    std::erase_if(nodes_, [](const auto& each) { return each.second == nullptr; });
  }
  for (const auto& node : replaced) {
    node->pipeline->Retire();
  }
}

void Impl::Poll() {
  while (HandleNextEvents(&queue_)) {
  }
  MutexLock lock(&mutex_);
  poll_ended_ = true;
  changed_.NotifyAll();
}

void Impl::Shutdown() {
  std::vector<std::shared_ptr<GrpcPipeline>> pipelines;
  {
    MutexLock lock(&mutex_);
    if (closed_) {
      return;
    }
    closed_ = true;
    for (const auto& [name, node] : nodes_) {
      pipelines.push_back(node->pipeline);
    }
    for (const auto& retired : retired_) {
      if (auto pipeline = retired.lock()) {
        pipelines.push_back(std::move(pipeline));
      }
    }
  }
  // gRPC aborts the process when an operation is given to a queue that is shut down, so every call
  // and stream has ended before. All streams are broken off before the first is awaited.
  calls_.Close();
  for (const auto& pipeline : pipelines) {
    pipeline->Cancel();
  }
  for (const auto& pipeline : pipelines) {
    pipeline->AwaitIdle();
  }
  queue_.Shutdown();
  MutexLock lock(&mutex_);
  while (!poll_ended_) {
    changed_.Wait(&mutex_);
  }
}

}  // namespace

std::unique_ptr<GrpcTransport> GrpcTransport::Create(const Clock* clock, Executor* poller,
                                                     const TlsPaths& tls,
                                                     const std::string& token_file,
                                                     const std::string& region) {
  return std::make_unique<Impl>(clock, poller, tls, token_file, region);
}

}  // namespace quorate::client
