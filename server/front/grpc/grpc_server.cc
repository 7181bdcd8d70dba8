#include "server/front/grpc/grpc_server.h"

#include <grpcpp/resource_quota.h>
#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <optional>
#include <tuple>
#include <type_traits>

#include "common/event_loop.h"
#include "common/status_macros.h"
#include "grpc/health/v1/health.pb.h"
#include "kv/v1/admin.pb.h"
#include "kv/v1/key_value.pb.h"
#include "proto/admin_methods.h"
#include "server/front/grpc/grpc_call.h"
#include "server/front/grpc/grpc_pipeline_call.h"
#include "server/front/grpc/grpc_reflection.h"
#include "server/front/grpc/grpc_scan_call.h"
#include "server/front/grpc/grpc_watch_call.h"
#include "server/runtime/grpc_completion_loop.h"
#include "server/runtime/log.h"
#include "server/runtime/tls/grpc_port.h"

namespace quorate {
namespace {

namespace health = grpc::health::v1;

constexpr size_t kAcceptsPerRareMethod = 2;
constexpr int kClientKeepaliveTimeMs = 10'000;
// An idle gRPC client may read its socket only every 5 s, and answers a ping that late.
constexpr int kClientKeepaliveTimeoutMs = 20'000;
constexpr int kClientPingIntervalMinMs = 1'000;
// A connection without requests for so long is ended in good order.
constexpr int kConnectionIdleMs = 600'000;
constexpr int kHeaderBytesMax = 16 << 10;
// How often memory and unread answers are looked at.
constexpr Duration kTickInterval = std::chrono::milliseconds(100);
// An idle node ticks less often, because wake-ups are its main cost.
constexpr Duration kIdleTickInterval = std::chrono::milliseconds(500);
constexpr Duration kPipelinesInterval = std::chrono::seconds(10);
// A node that stops waits no longer for a watcher that does not read.
constexpr Duration kEndedWatchTimeout = std::chrono::milliseconds(500);

// The service that is declared in the same file as this message.
template <class Message>
const google::protobuf::ServiceDescriptor* ServiceBeside() {
  return Message::descriptor()->file()->service(0);
}

// Only for decltype: the gRPC methods for the rows of a table.
template <class... Rows>
std::tuple<GrpcUnaryMethod<typename Rows::RequestType, typename Rows::ResponseType>...>
GrpcMethodsOf(const std::tuple<Rows...>& table);

absl::Status CheckNamedCluster(const AdminService* admin, const grpc::ServerContext& context) {
  const auto& metadata = context.client_metadata();
  const auto named = metadata.find(kClusterMetadata);
  return named == metadata.end()
             ? absl::OkStatus()
             : admin->CheckCluster({named->second.data(), named->second.size()});
}

class GrpcServerImpl final : public GrpcServer {
 public:
  GrpcServerImpl(const GrpcServerOptions& options, RequestEntry* entry, KeyValueService* key_value,
                 AdminService* admin)
      : options_(options),
        entry_(entry),
        clock_(&entry->clock()),
        services_{key_value, admin},
        watches_(options.watches, entry) {}

  ~GrpcServerImpl() override {
    // A scrape may ask until then. gRPC aborts the process when an operation is given to a queue
    // that was shut down, so the loop stops last, when all work has ended.
    collectors_.clear();
    Drain(Duration::zero());
    if (ticker_) {
      ticker_->Stop();
    }
    if (work_) {
      work_->AwaitEnd();
    }
    server_.reset();
    if (own_loop_) {
      own_loop_->Stop();
    }
  }

  absl::Status Listen();

  [[nodiscard]] int port() const override { return port_->acceptor().port(); }
  void SetServing(bool serving) override { serving_.store(serving); }
  [[nodiscard]] size_t requests_inflight() const override { return entry_->admission().requests(); }
  [[nodiscard]] size_t connections() const override { return port_->acceptor().connections(); }

  void EndWatches() override { watches_.EndAll(); }

  void Drain(Duration grace) override {
    if (!server_ || drained_) {
      return;
    }
    drained_ = true;
    SetServing(false);
    port_->Stop();
    EndWatches();
    // Shutdown waits for open calls, and clients keep their pipelines open until they are asked.
    pipelines_.Drain();
    server_->Shutdown(std::chrono::system_clock::now() + grace);
  }

 private:
  struct Services {
    KeyValueService* key_value;
    AdminService* admin;
  };

  void Name(GrpcMethod* method, GrpcService* service, const std::string& name) {
    *method = {.service = service,
               .descriptor = service->descriptor().FindMethodByName(name),
               .authenticator = services_.key_value,
               .port = port_.get(),
               .entry = {.metrics = entry_->metrics().MethodOf(name)}};
  }

  // Connects a gRPC method to the service as its row says, and starts to accept calls.
  template <class Request, class Response, class Service>
  void Bind(GrpcUnaryMethod<Request, Response>* method, GrpcService* grpc_service,
            Service* service) {
    const auto& row = kMethodOf<Request>;
    Name(method, grpc_service, std::string(row.name));
    method->serve = [service](const CallContext& call, const Request& request,
                              Reply<Response> reply) {
      service->Call(call, request, std::move(reply));
    };
    if constexpr (kMethodOf<Request>.is_admin()) {
      method->check = std::bind_front(CheckNamedCluster, service);
    }
    method->entry = entry_->MethodFor<Request>();
    if constexpr (!std::is_same_v<Request, kv::v1::ScanRequest>) {  // that is a stream
      Accept(*method, row.is_admin() ? kAcceptsPerRareMethod : options_.accepts_per_method);
    }
  }

  template <class Request>
  [[nodiscard]] const auto* DataMethod() const {
    return &std::get<RowOf<Request>(kKeyValueMethods)>(data_methods_);
  }

  template <class Request, class Response>
  void Accept(const GrpcUnaryMethod<Request, Response>& method, size_t calls) {
    for (size_t i = 0; i < calls; ++i) {
      GrpcUnaryCall<Request, Response>::Accept(&method, environment_);
    }
  }

  // Returns the delay until the next tick.
  Duration Tick();
  void AddCollectors();
  void BindMethods();
  void AcceptPipelines();
  void AcceptWatches();
  void BindHealth();
  absl::StatusOr<health::HealthCheckResponse> CheckHealth(
      const health::HealthCheckRequest& request) const;

  const GrpcServerOptions options_;
  RequestEntry* const entry_;
  PendingWrites writes_;
  PendingWrites watch_writes_;
  MonotonicTime pipelines_checked_at_{};
  std::atomic<uint64_t> unread_answers_{0};
  std::vector<std::shared_ptr<void>> collectors_;
  const Clock* const clock_;
  const Services services_;
  OpenWatches watches_;
  std::atomic<bool> serving_{false};
  bool drained_ = false;

  GrpcService key_value_{ServiceBeside<kv::v1::GetRequest>(), options_.authenticates_first};
  GrpcService admin_{ServiceBeside<kv::v1::InitRequest>(), options_.authenticates_first};
  GrpcService health_{ServiceBeside<health::HealthCheckRequest>(), /*authenticates_first=*/false,
                      /*unserved=*/"Watch"};
  GrpcReflection reflection_{{key_value_.descriptor().full_name(), admin_.descriptor().full_name(),
                              health_.descriptor().full_name(), GrpcReflection::name()}};

  decltype(GrpcMethodsOf(kKeyValueMethods)) data_methods_;
  decltype(GrpcMethodsOf(kAdminMethods)) admin_methods_;
  GrpcWatchMethod watch_;
  GrpcPipelines pipelines_;
  GrpcUnaryMethod<health::HealthCheckRequest, health::HealthCheckResponse> check_;

  EventLoop parser_{"parser", clock_, EventLoop::Kind::kOnDemand};  // it outlasts all calls
  GrpcCallEnvironment environment_{};
  std::unique_ptr<GrpcCompletionLoop> own_loop_;
  std::optional<GrpcWork> work_;
  std::unique_ptr<GrpcTicker> ticker_;
  // Destroyed first: it knows the services above and the loop's queue.
  std::unique_ptr<grpc::Server> server_;
  std::unique_ptr<GrpcPort> port_;
};

void Configure(grpc::ServerBuilder& builder, const GrpcServerOptions& options) {
  builder.SetMaxReceiveMessageSize(static_cast<int>(options.message_bytes_max));
  builder.SetMaxSendMessageSize(static_cast<int>(options.answer_bytes_max));
  if (options.network_bytes_max != 0) {
    grpc::ResourceQuota quota("clients");
    quota.Resize(options.network_bytes_max);
    builder.SetResourceQuota(quota);
  }
  builder.AddChannelArgument(GRPC_ARG_MAX_CONCURRENT_STREAMS,
                             static_cast<int>(options.streams_per_connection_max));
  builder.AddChannelArgument(GRPC_ARG_MAX_METADATA_SIZE, kHeaderBytesMax);
  builder.AddChannelArgument(GRPC_ARG_MAX_CONNECTION_IDLE_MS, kConnectionIdleMs);
  builder.AddChannelArgument(GRPC_ARG_KEEPALIVE_TIME_MS, kClientKeepaliveTimeMs);
  builder.AddChannelArgument(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, kClientKeepaliveTimeoutMs);
  builder.AddChannelArgument(GRPC_ARG_KEEPALIVE_PERMIT_WITHOUT_CALLS, 1);
  // Clients may send a keepalive ping every second.
  builder.AddChannelArgument(GRPC_ARG_HTTP2_MIN_RECV_PING_INTERVAL_WITHOUT_DATA_MS,
                             kClientPingIntervalMinMs);
}

absl::Status GrpcServerImpl::Listen() {
  ASSIGN_OR_RETURN(port_, GrpcPort::Listen({.address = options_.listen,
                                            .option = "listen",
                                            .connections_max = options_.connections_max,
                                            .tls = options_.tls,
                                            .accounts = options_.accounts}));
  grpc::ServerBuilder builder;
  Configure(builder, options_);
  port_->AddTo(builder);
  builder.RegisterService(&key_value_);
  builder.RegisterService(&admin_);
  builder.RegisterService(&health_);
  builder.RegisterService(reflection_.service());
  if (options_.loop == nullptr) {
    own_loop_ =
        std::make_unique<GrpcCompletionLoop>(builder, options_.polling_threads, "grpc_clients");
  }
  work_.emplace(own_loop_ ? own_loop_.get() : options_.loop);
  server_ = work_->loop()->Start(builder, &*work_);
  if (!server_) {
    return absl::InternalError("gRPC refused the options of its server");
  }
  environment_ = {clock_, &*work_, entry_, &writes_, &port_->acceptor().corks(), &parser_};
  AddCollectors();
  BindMethods();
  AcceptPipelines();
  AcceptWatches();
  BindHealth();
  reflection_.Accept(&*work_);
  ticker_ = std::make_unique<GrpcTicker>(&*work_, kTickInterval, [this] { return Tick(); });
  // Last: a call of a method that nobody has accepted yet would wait.
  port_->Start();
  return absl::OkStatus();
}

Duration GrpcServerImpl::Tick() {
  const MonotonicTime now = clock_->Now();
  const bool is_busy = entry_->Tick();
  if (now - pipelines_checked_at_ >= kPipelinesInterval) {
    pipelines_checked_at_ = now;
    // gRPC ends no idle connection while a stream is open on it.
    pipelines_.CloseUnused(now - std::chrono::milliseconds(kConnectionIdleMs));
  }
  const Duration timeout = entry_->admission().IsCrowded()
                               ? std::min(options_.slow_reader_timeout, kCrowdedReaderTimeout)
                               : options_.slow_reader_timeout;
  const bool stops = watches_.ended();
  const size_t cut = writes_.CutOff(now, timeout) +
                     watch_writes_.CutOff(now, stops ? kEndedWatchTimeout : timeout);
  if (cut != 0) {
    unread_answers_.fetch_add(cut, std::memory_order_relaxed);
    LogWarning("grpc_server/unread_answers", {{"requests_ended", cut}});
  }
  return is_busy || stops ? kTickInterval : kIdleTickInterval;
}

void GrpcServerImpl::AddCollectors() {
  MetricsRegistry& registry = entry_->registry();
  const auto add = [&](const char* name, const char* help, const char* kind, auto value) {
    collectors_.push_back(registry.AddCollector({.name = name, .help = help}, kind, [value] {
      return std::vector<Sample>{{.label_values = {}, .value = static_cast<double>(value())}};
    }));
  };
  add("quorate_connections", "Open connections to the gRPC port.", "gauge",
      [this] { return port_->acceptor().connections(); });
  add("quorate_connections_refused_total", "Connections closed because there were too many.",
      "counter", [this] { return port_->acceptor().refused(); });
  add("quorate_unread_answers_total",
      "Requests cancelled because the client did not read the response.", "counter",
      [this] { return unread_answers_.load(std::memory_order_relaxed); });
}

void GrpcServerImpl::BindMethods() {
  std::apply([this](auto&... each) { (Bind(&each, &key_value_, services_.key_value), ...); },
             data_methods_);
  std::apply([this](auto&... each) { (Bind(&each, &admin_, services_.admin), ...); },
             admin_methods_);
  for (size_t i = 0; i < options_.accepts_per_method; ++i) {
    GrpcScanCall::Accept(DataMethod<kv::v1::ScanRequest>(), environment_);
  }
}

void GrpcServerImpl::AcceptPipelines() {
  GrpcMethod pipeline;
  Name(&pipeline, &key_value_, "Pipeline");
  pipelines_.Start(
      {.accept = [this, pipeline](auto* context, auto* stream,
                                  GrpcTag* tag) { pipeline.Accept(context, stream, &*work_, tag); },
       .pipeline = pipeline,
       .get = DataMethod<kv::v1::GetRequest>(),
       .put = DataMethod<kv::v1::PutRequest>(),
       .remove = DataMethod<kv::v1::DeleteRequest>(),
       .increment = DataMethod<kv::v1::IncrementRequest>(),
       .touch = DataMethod<kv::v1::TouchRequest>()},
      environment_);
}

void GrpcServerImpl::AcceptWatches() {
  Name(&watch_, &key_value_, "Watch");
  watch_.watches = &watches_;
  GrpcCallEnvironment environment = environment_;
  environment.writes = &watch_writes_;
  for (size_t i = 0; i < options_.accepts_per_method; ++i) {
    GrpcWatchCall::Accept(&watch_, environment);
  }
}

void GrpcServerImpl::BindHealth() {
  check_.service = &health_;
  check_.descriptor = health_.descriptor().FindMethodByName("Check");
  check_.serve = [this](const CallContext&, const health::HealthCheckRequest& request,
                        Reply<health::HealthCheckResponse> reply) { reply(CheckHealth(request)); };
  Accept(check_, kAcceptsPerRareMethod);
}

absl::StatusOr<health::HealthCheckResponse> GrpcServerImpl::CheckHealth(
    const health::HealthCheckRequest& request) const {
  const std::string& name = request.service();
  if (!name.empty() && name != key_value_.descriptor().full_name() &&
      name != admin_.descriptor().full_name()) {
    return absl::NotFoundError("this node has no service " + name);
  }
  health::HealthCheckResponse response;
  response.set_status(serving_.load() ? health::HealthCheckResponse::SERVING
                                      : health::HealthCheckResponse::NOT_SERVING);
  return response;
}

}  // namespace

absl::StatusOr<std::unique_ptr<GrpcServer>> GrpcServer::Start(const GrpcServerOptions& options,
                                                              RequestEntry* entry,
                                                              KeyValueService* key_value,
                                                              AdminService* admin) {
  auto server = std::make_unique<GrpcServerImpl>(options, entry, key_value, admin);
  RETURN_IF_ERROR(server->Listen());
  return server;
}

}  // namespace quorate
