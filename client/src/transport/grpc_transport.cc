#include "client/src/transport/grpc_transport.h"

#include <grpcpp/grpcpp.h>

#include <chrono>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "client/src/transport/grpc_call.h"
#include "client/src/transport/grpc_watch.h"
#include "client/src/transport/node_error.h"
#include "common/address.h"
#include "common/mutex.h"
#include "common/tls/grpc_dial.h"
#include "proto/pipeline_fields.h"

namespace quorate::client {
namespace {

constexpr int kMessageBytesMax = 20 << 20;
// What is larger has a call of its own: in a pipeline all others would wait behind it.
constexpr size_t kPipelinedBytesMax = size_t{256} << 10;
// Servers bound the streams of a connection; those beyond would wait, and look like silence.
constexpr size_t kWatchesPerConnectionMax = 512;
// Many calls find out at once that a connection leads to the wrong node, and names lag.
constexpr Duration kReconnectInterval = std::chrono::seconds(1);

grpc::ChannelArguments ChannelArgs(const GrpcDial& dial, const std::string& address) {
  grpc::ChannelArguments args;
  args.SetMaxReceiveMessageSize(kMessageBytesMax);
  args.SetMaxSendMessageSize(kMessageBytesMax);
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
  // However long an answer takes: that the node lives is asked all the time.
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

class Impl final : public GrpcTransport {
 public:
  Impl(const Clock* clock, Executor* poller, const TlsPaths& tls, const std::string& token_file)
      : clock_(clock),
        token_(clock, token_file),
        dial_(GrpcDial::Following(tls)),
        probes_(clock, SourceOf(tls, clock)) {
    poller->Post([this] { Poll(); });
  }
  ~Impl() override { Shutdown(); }

  void Get(const std::string& address, const kv::v1::GetRequest& request, MonotonicTime deadline,
           Done<kv::v1::GetResponse> done) override {
    Single(address, request, deadline, std::move(done), &kv::v1::KeyValue::Stub::AsyncGet);
  }
  void Put(const std::string& address, const kv::v1::PutRequest& request, MonotonicTime deadline,
           Done<kv::v1::PutResponse> done) override {
    Single(address, request, deadline, std::move(done), &kv::v1::KeyValue::Stub::AsyncPut,
           request.value().size() + request.condition().if_value().size());
  }
  void Delete(const std::string& address, const kv::v1::DeleteRequest& request,
              MonotonicTime deadline, Done<kv::v1::DeleteResponse> done) override {
    Single(address, request, deadline, std::move(done), &kv::v1::KeyValue::Stub::AsyncDelete,
           request.condition().if_value().size());
  }
  void Increment(const std::string& address, const kv::v1::IncrementRequest& request,
                 MonotonicTime deadline, Done<kv::v1::IncrementResponse> done) override {
    Single(address, request, deadline, std::move(done), &kv::v1::KeyValue::Stub::AsyncIncrement);
  }
  void Touch(const std::string& address, const kv::v1::TouchRequest& request,
             MonotonicTime deadline, Done<kv::v1::TouchResponse> done) override {
    Single(address, request, deadline, std::move(done), &kv::v1::KeyValue::Stub::AsyncTouch,
           request.condition().if_value().size());
  }
  void Batch(const std::string& address, const kv::v1::BatchRequest& request,
             MonotonicTime deadline, Done<kv::v1::BatchResponse> done) override {
    Unary<kv::v1::BatchResponse>(address, deadline, std::move(done),
                                 // A plain capture would be const, and be copied at each move.
                                 [request = request](GrpcNode& node, grpc::ClientContext* context,
                                                     grpc::CompletionQueue* queue) {
                                   return node.key_value->AsyncBatch(context, request, queue);
                                 });
  }
  void ScanPage(const std::string& address, const kv::v1::ScanRequest& request,
                MonotonicTime deadline, Done<kv::v1::ScanResponse> done) override {
    kv::v1::ScanRequest single = request;
    single.set_single_page(true);
    calls_.Run(std::make_unique<GrpcScanCall>(NodeAt(address), deadline, std::move(single),
                                              std::move(done)));
  }
  std::unique_ptr<WatchChannel> Watch(const std::string& address,
                                      const kv::v1::WatchRequest& request) override {
    // Over connections of their own, as many as it takes: they keep their streams for good.
    for (size_t i = 0;; ++i) {
      auto node = NodeAt(address, "watches " + std::to_string(i) + " of " + address);
      if (node->watches.fetch_add(1) < kWatchesPerConnectionMax) {
        return OpenGrpcWatch(&calls_, std::move(node), request);
      }
      node->watches.fetch_sub(1);
    }
  }
  void Init(const std::string& address, const kv::v1::InitRequest& request, MonotonicTime deadline,
            Done<kv::v1::InitResponse> done) override {
    Administer(NodeAt(address), request, deadline, std::move(done), &AdminStub::AsyncInit);
  }
  void GetClusterState(const std::string& address, const kv::v1::GetClusterStateRequest& request,
                       MonotonicTime deadline,
                       Done<kv::v1::GetClusterStateResponse> done) override {
    Administer(NodeAt(address), request, deadline, std::move(done),
               &AdminStub::AsyncGetClusterState);
  }
  void GetNodeStatus(const std::string& address, const kv::v1::GetNodeStatusRequest& request,
                     MonotonicTime deadline, Done<kv::v1::GetNodeStatusResponse> done) override {
    // Over a connection of its own: whether a node lives is asked while large values are on their
    // way to it.
    Administer(NodeAt(address, "status of " + address), request, deadline, std::move(done),
               &AdminStub::AsyncGetNodeStatus);
  }
  void CreateKeyspace(const std::string& address, const kv::v1::CreateKeyspaceRequest& request,
                      MonotonicTime deadline, Done<kv::v1::CreateKeyspaceResponse> done) override {
    Administer(NodeAt(address), request, deadline, std::move(done),
               &AdminStub::AsyncCreateKeyspace);
  }
  void AlterKeyspace(const std::string& address, const kv::v1::AlterKeyspaceRequest& request,
                     MonotonicTime deadline, Done<kv::v1::AlterKeyspaceResponse> done) override {
    Administer(NodeAt(address), request, deadline, std::move(done), &AdminStub::AsyncAlterKeyspace);
  }
  void DropKeyspace(const std::string& address, const kv::v1::DropKeyspaceRequest& request,
                    MonotonicTime deadline, Done<kv::v1::DropKeyspaceResponse> done) override {
    Administer(NodeAt(address), request, deadline, std::move(done), &AdminStub::AsyncDropKeyspace);
  }
  void ListReplicas(const std::string& address, const kv::v1::ListReplicasRequest& request,
                    MonotonicTime deadline, Done<kv::v1::ListReplicasResponse> done) override {
    Administer(NodeAt(address), request, deadline, std::move(done), &AdminStub::AsyncListReplicas);
  }
  void MovePartition(const std::string& address, const kv::v1::MovePartitionRequest& request,
                     MonotonicTime deadline, Done<kv::v1::MovePartitionResponse> done) override {
    Administer(NodeAt(address), request, deadline, std::move(done), &AdminStub::AsyncMovePartition);
  }
  void RecoverPartition(const std::string& address, const kv::v1::RecoverPartitionRequest& request,
                        MonotonicTime deadline,
                        Done<kv::v1::RecoverPartitionResponse> done) override {
    Administer(NodeAt(address), request, deadline, std::move(done),
               &AdminStub::AsyncRecoverPartition);
  }
  void TransferLeader(const std::string& address, const kv::v1::TransferLeaderRequest& request,
                      MonotonicTime deadline, Done<kv::v1::TransferLeaderResponse> done) override {
    Administer(NodeAt(address), request, deadline, std::move(done),
               &AdminStub::AsyncTransferLeader);
  }
  void DrainNode(const std::string& address, const kv::v1::DrainNodeRequest& request,
                 MonotonicTime deadline, Done<kv::v1::DrainNodeResponse> done) override {
    Administer(NodeAt(address), request, deadline, std::move(done), &AdminStub::AsyncDrainNode);
  }
  void RunRepair(const std::string& address, const kv::v1::RunRepairRequest& request,
                 MonotonicTime deadline, Done<kv::v1::RunRepairResponse> done) override {
    Administer(NodeAt(address), request, deadline, std::move(done), &AdminStub::AsyncRunRepair);
  }
  void GetRepairStatus(const std::string& address, const kv::v1::GetRepairStatusRequest& request,
                       MonotonicTime deadline,
                       Done<kv::v1::GetRepairStatusResponse> done) override {
    Administer(NodeAt(address), request, deadline, std::move(done),
               &AdminStub::AsyncGetRepairStatus);
  }
  void ListConflicts(const std::string& address, const kv::v1::ListConflictsRequest& request,
                     MonotonicTime deadline, Done<kv::v1::ListConflictsResponse> done) override {
    Administer(NodeAt(address), request, deadline, std::move(done), &AdminStub::AsyncListConflicts);
  }
  void ListTasks(const std::string& address, const kv::v1::ListTasksRequest& request,
                 MonotonicTime deadline, Done<kv::v1::ListTasksResponse> done) override {
    Administer(NodeAt(address), request, deadline, std::move(done), &AdminStub::AsyncListTasks);
  }
  void ExplainPartition(const std::string& address, const kv::v1::ExplainPartitionRequest& request,
                        MonotonicTime deadline,
                        Done<kv::v1::ExplainPartitionResponse> done) override {
    Administer(NodeAt(address), request, deadline, std::move(done),
               &AdminStub::AsyncExplainPartition);
  }
  void RecoverCluster(const std::string& address, const kv::v1::RecoverClusterRequest& request,
                      MonotonicTime deadline, Done<kv::v1::RecoverClusterResponse> done) override {
    Administer(NodeAt(address), request, deadline, std::move(done),
               &AdminStub::AsyncRecoverCluster);
  }
  void GetAccess(const std::string& address, const kv::v1::GetAccessRequest& request,
                 MonotonicTime deadline, Done<kv::v1::GetAccessResponse> done) override {
    Administer(NodeAt(address), request, deadline, std::move(done), &AdminStub::AsyncGetAccess);
  }
  void ChangeAccess(const std::string& address, const kv::v1::ChangeAccessRequest& request,
                    MonotonicTime deadline, Done<kv::v1::ChangeAccessResponse> done) override {
    Administer(NodeAt(address), request, deadline, std::move(done), &AdminStub::AsyncChangeAccess);
  }

  void Reconnect(const std::string& address) override;
  void Shutdown() override;

 private:
  using AdminStub = kv::v1::Admin::Stub;

  template <class Request, class Response>
  void Administer(std::shared_ptr<GrpcNode> at, const Request& request, MonotonicTime deadline,
                  Done<Response> done,
                  std::unique_ptr<grpc::ClientAsyncResponseReader<Response>> (AdminStub::*method)(
                      grpc::ClientContext*, const Request&, grpc::CompletionQueue*)) {
    UnaryAt<Response>(std::move(at), deadline, std::move(done),
                      [request = request, method](GrpcNode& node, grpc::ClientContext* context,
                                                  grpc::CompletionQueue* queue) {
                        return (node.admin.get()->*method)(context, request, queue);
                      });
  }
  template <class Response, class StartFunction>
  void Unary(const std::string& address, MonotonicTime deadline, Done<Response> done,
             StartFunction start) {
    UnaryAt<Response>(NodeAt(address), deadline, std::move(done), std::move(start));
  }
  template <class Response, class StartFunction>
  void UnaryAt(std::shared_ptr<GrpcNode> node, MonotonicTime deadline, Done<Response> done,
               StartFunction start) {
    calls_.Run(std::make_unique<GrpcUnaryCall<Response, StartFunction>>(
        std::move(node), deadline, std::move(start), std::move(done)));
  }

  // Over the node's pipeline if there is one, else by a call of its own.
  template <class Request, class Response>
  void Single(const std::string& address, const Request& request, MonotonicTime deadline,
              Done<Response> done,
              std::unique_ptr<grpc::ClientAsyncResponseReader<Response>> (
                  kv::v1::KeyValue::Stub::*method)(grpc::ClientContext*, const Request&,
                                                   grpc::CompletionQueue*),
              size_t bytes = 0) {
    const std::shared_ptr<GrpcNode> at = NodeAt(address);
    GrpcPipeline& pipeline = *at->pipeline;
    if (!pipeline.IsOpen() || bytes > kPipelinedBytesMax) {
      Unary<Response>(address, deadline, std::move(done),
                      [request = request, method](GrpcNode& node, grpc::ClientContext* context,
                                                  grpc::CompletionQueue* queue) {
                        return (node.key_value.get()->*method)(context, request, queue);
                      });
      return;
    }
    kv::v1::PipelineOperation operation;
    *RequestIn<Request>(&operation) = request;
    pipeline.Send(std::move(operation), deadline,
                  [done = std::move(done)](absl::StatusOr<kv::v1::PipelineAnswer> answer) mutable {
                    if (!answer.ok()) {
                      done(answer.status());
                    } else if (absl::Status status = StatusOfAnswer(*answer); !status.ok()) {
                      done(std::move(status));
                    } else {
                      done(std::move(*ResponseIn<Response>(&*answer)));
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
  node->channel = dial_.ChannelTo(address, ChannelArgs(dial_, address));
  node->key_value = kv::v1::KeyValue::NewStub(node->channel);
  node->admin = kv::v1::Admin::NewStub(node->channel);
  node->pipeline = std::make_shared<GrpcPipeline>(clock_, &queue_, node->channel, &token_);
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
  void* tag = nullptr;
  bool ok = false;
  while (queue_.Next(&tag, &ok)) {
    static_cast<GrpcEvent*>(tag)->Happened(ok);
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
                                                     const std::string& token_file) {
  return std::make_unique<Impl>(clock, poller, tls, token_file);
}

}  // namespace quorate::client
