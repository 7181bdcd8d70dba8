// Quorate by its own API: each request goes to the leader of its key's partition, and a write
// carries a request id, as the client library does it.
#include <algorithm>
#include <limits>
#include <map>
#include <random>
#include <utility>

#include "client/src/transport/grpc_pipeline.h"
#include "common/clock.h"
#include "common/routing_key.h"
#include "fmt/format.h"
#include "kv/v1/admin.grpc.pb.h"
#include "kv/v1/key_value.grpc.pb.h"
#include "proto/error_detail.h"
#include "proto/grpc_status.h"
#include "proto/key_value_methods.h"
#include "proto/keyspace_settings.h"
#include "proto/result_status.h"
#include "tools/kvbench/target_grpc.h"

namespace quorate::kvbench {
namespace {

using QuorateStub = kv::v1::KeyValue::Stub;

constexpr std::chrono::seconds kTimeout{10};
// RequestHeader.fence of a put with a ttl: a node that knows no expiry refuses it.
constexpr uint64_t kNeedsExpiry = (uint64_t{1} << 63) + 12;

bool IsConflict(const grpc::Status& status) {
  const auto detail = DetailOf(FromGrpc(status));
  return detail && detail->outcome() == kv::v1::OUTCOME_NOT_DONE &&
         (detail->reason() == kv::v1::REASON_CONDITION_FALSE ||
          detail->reason() == kv::v1::REASON_CONFLICT);
}

class QuorateTarget final : public Target {
 public:
  QuorateTarget(const Options& options, const kv::v1::GetClusterStateResponse& state,
                const kv::v1::Keyspace& keyspace);

  void Open(grpc::CompletionQueue* queue) override;
  void Close(grpc::CompletionQueue* queue) override;
  std::unique_ptr<Operation> NewOperation(RequestKind kind, size_t client) override;
  [[nodiscard]] bool AreApart(size_t key, size_t other_key) const override {
    return partitions_.size() == 1 ? key != other_key
                                   : PartitionOf(KeyName(key)) != PartitionOf(KeyName(other_key));
  }

  // ---- For the operations.
  [[nodiscard]] uint32_t PartitionOf(const std::string& key) const {
    return PartitionOfKey(key, rule_, static_cast<uint32_t>(partitions_.size()));
  }
  [[nodiscard]] QuorateStub* LeaderOf(uint32_t partition, size_t client) const {
    const auto& stubs = ServerOf(partition).stubs;
    return stubs[client % stubs.size()].get();
  }
  // None: each operation is a call of its own.
  [[nodiscard]] client::GrpcPipeline* PipelineTo(uint32_t partition, size_t client) const {
    const auto& pipelines = ServerOf(partition).pipelines;
    return pipelines.empty() ? nullptr : pipelines[client % pipelines.size()].get();
  }
  [[nodiscard]] MonotonicTime Deadline() const { return clock_.Now() + kTimeout; }
  // A server refused: asks the one it names next, else another replica.
  void NoteRefusal(uint32_t partition, const grpc::Status& status);
  // A request that is passed on is never refused for the node that it went to. So only the answer
  // shows that the one asked has come to lead, and that nothing is passed any more.
  void NoteServed(uint32_t partition, const kv::v1::ConsistencyReceipt& receipt) {
    const auto server = passed_ ? server_of_node_.find(receipt.node_id()) : server_of_node_.end();
    if (server != server_of_node_.end() && receipt.served_by() != kv::v1::SERVED_BY_REPLICA) {
      partitions_[partition].leader = server->second;
    }
  }
  void NoteClusterTime(uint64_t time_us) { cluster_time_us_ = std::max(cluster_time_us_, time_us); }
  void FillHeader(kv::v1::RequestHeader* header) const {
    header->set_keyspace(keyspace_);
    // Routed, by a placement that is never out of date: a node that does not lead names who does.
    header->set_placement_epoch(passed_ ? 0 : std::numeric_limits<uint64_t>::max());
  }
  void FillRequestId(kv::v1::RequestId* id) {
    id->set_client_id(client_id_);
    id->set_sequence(++sequence_);
    id->set_cluster_time_us(cluster_time_us_);
  }
  void RenewValue(std::string* value) { values_.Renew(value); }

 private:
  struct Server {
    std::string address;
    std::vector<std::shared_ptr<grpc::Channel>> channels;
    std::vector<std::unique_ptr<QuorateStub>> stubs;
    std::vector<std::shared_ptr<client::GrpcPipeline>> pipelines;
  };
  struct Partition {
    std::vector<size_t> replicas;
    size_t leader = 0;  // as far as known; of servers_
  };

  [[nodiscard]] const Server& ServerOf(uint32_t partition) const {
    return servers_[(partitions_[partition].leader + (passed_ ? 1 : 0)) % servers_.size()];
  }

  const KernelClock clock_;
  const bool pipelined_;
  const bool passed_;
  const std::string keyspace_;
  ValueSource values_;
  const std::optional<std::chrono::milliseconds> ttl_;
  const RoutingRule rule_;
  std::string client_id_;
  uint64_t sequence_ = 0;
  uint64_t cluster_time_us_;
  std::vector<Server> servers_;
  std::map<uint64_t, size_t> server_of_node_;
  std::vector<Partition> partitions_;
};

template <class Message, class Response>
class QuorateOperation : public UnaryOperation<QuorateStub, Message, Response> {
 public:
  using Base = UnaryOperation<QuorateStub, Message, Response>;

  QuorateOperation(typename Base::Method method, QuorateTarget* target, size_t client)
      : Base(method), target_(target), client_(client) {
    target_->FillHeader(request_.mutable_header());
  }

  void Start(const Request& request, bool repeated, grpc::CompletionQueue* queue,
             GrpcEvent* answered) override {
    if (!repeated) {
      std::string key = KeyName(request.key);
      partition_ = target_->PartitionOf(key);
      if constexpr (kIsTransaction) {
        FillPuts(request);
      } else {
        request_.set_key(std::move(key));
      }
      if constexpr (!std::is_same_v<Message, kv::v1::GetRequest>) {
        target_->FillRequestId(request_.mutable_header()->mutable_request_id());
      }
      if constexpr (std::is_same_v<Message, kv::v1::PutRequest>) {
        target_->RenewValue(request_.mutable_value());
      }
    }
    if constexpr (!kIsTransaction) {  // pipelines carry none
      if (client::GrpcPipeline* const pipeline = target_->PipelineTo(partition_, client_)) {
        SendBy(*pipeline, answered);
        return;
      }
    }
    Base::Send(target_->LeaderOf(partition_, client_), request_, queue, answered);
  }

  Outcome End() override {
    if (Base::status().ok()) {
      target_->NoteClusterTime(Base::response().header().cluster_time_us());
      target_->NoteServed(partition_, Base::response().header().receipt());
      return Outcome::kDone;
    }
    if (kIsTransaction && IsConflict(Base::status())) {
      return Outcome::kConflict;
    }
    // Only a write with a context makes room for siblings, and kvbench sends none.
    if (!IsTransient(Base::status()) ||
        ReasonOf(FromGrpc(Base::status())) == kv::v1::REASON_TOO_MANY_SIBLINGS) {
      return Outcome::kFailed;
    }
    target_->NoteRefusal(partition_, Base::status());
    return Outcome::kTryAgain;
  }

  [[nodiscard]] std::string version() const override { return Base::response().header().version(); }

 protected:
  Message request_;

 private:
  static constexpr bool kIsTransaction = std::is_same_v<Message, kv::v1::TransactRequest>;

  void FillPuts(const Request& request) {
    request_.clear_operations();
    for (size_t i = 0; i < 2; ++i) {
      kv::v1::BatchPut* const put = request_.add_operations()->mutable_put();
      put->set_key(KeyName(i == 0 ? request.key : request.other_key));
      target_->RenewValue(put->mutable_value());
      if (request.is_transfer) {
        put->mutable_condition()->set_if_version(request.versions[i]);
      }
    }
  }

  void SendBy(client::GrpcPipeline& pipeline, GrpcEvent* answered) {
    kv::v1::PipelineOperation operation;
    *FieldFor<Message>(&operation) = request_;
    (void)pipeline.IsOpen();  // opens it anew, should it have ended
    pipeline.Send(std::move(operation), target_->Deadline(),
                  [this, answered](absl::StatusOr<kv::v1::PipelineAnswer> answer) {
                    if (!answer.ok()) {
                      Base::Receive(ToGrpc(answer.status()), {});
                    } else {
                      Base::Receive(ToGrpc(StatusIn(*answer)),
                                    std::move(*FieldFor<Message>(&*answer)));
                    }
                    answered->Happened(true);
                  });
  }

  QuorateTarget* const target_;
  const size_t client_;
  uint32_t partition_ = 0;
};

using QuorateGet = QuorateOperation<kv::v1::GetRequest, kv::v1::GetResponse>;
using QuorateTransaction = QuorateOperation<kv::v1::TransactRequest, kv::v1::BatchResponse>;

class QuoratePut final : public QuorateOperation<kv::v1::PutRequest, kv::v1::PutResponse> {
 public:
  QuoratePut(QuorateTarget* target, size_t client, bool conditional,
             std::optional<std::chrono::milliseconds> ttl)
      : QuorateOperation(&QuorateStub::AsyncPut, target, client) {
    if (conditional) {
      request_.mutable_condition()->set_if_present(true);
    }
    if (ttl) {
      request_.set_ttl_ms(static_cast<uint64_t>(ttl->count()));
      request_.mutable_header()->set_fence(kNeedsExpiry);
    }
  }
};

class QuorateIncrement final
    : public QuorateOperation<kv::v1::IncrementRequest, kv::v1::IncrementResponse> {
 public:
  QuorateIncrement(QuorateTarget* target, size_t client)
      : QuorateOperation(&QuorateStub::AsyncIncrement, target, client) {
    request_.set_delta(1);
  }
};

// A stream of its own, which it reads to the end. The leader of the first key merges the
// partitions.
class QuorateScan final : public Operation, private GrpcEvent {
 public:
  QuorateScan(QuorateTarget* target, size_t client) : target_(target), client_(client) {
    target_->FillHeader(request_.mutable_header());
    request_.mutable_header()->clear_placement_epoch();
  }

  void Start(const Request& request, bool /*repeated*/, grpc::CompletionQueue* queue,
             GrpcEvent* answered) override {
    request_.set_begin(KeyName(request.key));
    request_.set_limit(request.scan_keys);
    partition_ = target_->PartitionOf(request_.begin());
    answered_ = answered;
    page_.Clear();
    found_ = false;
    reader_.reset();
    SetDeadline(&context_.emplace(), kTimeout);
    reader_ = target_->LeaderOf(partition_, client_)
                  ->AsyncScan(&*context_, request_, queue, static_cast<GrpcEvent*>(this));
  }
  Outcome End() override {
    if (IsTransient(status_)) {
      target_->NoteRefusal(partition_, status_);
      return Outcome::kTryAgain;
    }
    return status_.ok() && found_ ? Outcome::kDone : Outcome::kFailed;
  }
  [[nodiscard]] std::string error() const override {
    return status_.ok() ? "the scan found no key: were they loaded?" : status_.error_message();
  }

 private:
  void Happened(bool ok) override {
    found_ = found_ || !page_.entries().empty();
    if (ok) {
      reader_->Read(&page_, static_cast<GrpcEvent*>(this));
    } else {
      reader_->Finish(&status_, answered_);
    }
  }

  QuorateTarget* const target_;
  const size_t client_;
  uint32_t partition_ = 0;
  GrpcEvent* answered_ = nullptr;
  kv::v1::ScanRequest request_;
  std::optional<grpc::ClientContext> context_;
  std::unique_ptr<grpc::ClientAsyncReader<kv::v1::ScanResponse>> reader_;
  kv::v1::ScanResponse page_;
  bool found_ = false;
  grpc::Status status_;
};

// Of this process among all, so that its request ids are its own.
std::string NewClientId() {
  std::random_device random;
  std::string id;
  while (id.size() < 16) {
    id.push_back(static_cast<char>(random() & 0xff));
  }
  return id;
}

QuorateTarget::QuorateTarget(const Options& options, const kv::v1::GetClusterStateResponse& state,
                             const kv::v1::Keyspace& keyspace)
    : pipelined_(options.pipeline),
      passed_(options.passed),
      keyspace_(options.keyspace),
      values_(options),
      ttl_(options.ttl),
      rule_(RoutingRuleOf(keyspace.policy())),
      client_id_(NewClientId()),
      cluster_time_us_(state.cluster_time_us()) {
  for (const kv::v1::Node& node : state.nodes()) {
    server_of_node_[node.node_id()] = servers_.size();
    Server& server = servers_.emplace_back();
    server.address = node.address();
    server.channels = OpenChannels(options, node.address(), options.connections);
    for (const auto& channel : server.channels) {
      server.stubs.push_back(kv::v1::KeyValue::NewStub(channel));
    }
  }
  std::map<uint64_t, uint64_t> leader_of_group;
  for (const kv::v1::LeaderHint& hint : state.leaders()) {
    leader_of_group[hint.group_id()] = hint.node_id();
  }
  for (const kv::v1::PartitionPlacement& placement : keyspace.partitions()) {
    Partition& partition = partitions_.emplace_back();
    for (const kv::v1::ReplicaRef& replica : placement.replicas()) {
      partition.replicas.push_back(server_of_node_[replica.node_id()]);
    }
    const auto leader = leader_of_group.find(placement.group_id());
    partition.leader = leader != leader_of_group.end() ? server_of_node_[leader->second]
                                                       : partition.replicas.front();
  }
}

void QuorateTarget::NoteRefusal(uint32_t number, const grpc::Status& status) {
  Partition& partition = partitions_[number];
  const auto detail = DetailOf(FromGrpc(status));
  if (detail && detail->reason() == kv::v1::REASON_QUEUE_FULL) {
    return;  // it is busy, but still the right one
  }
  if (detail && !detail->leader().address().empty()) {
    for (size_t i = 0; i < servers_.size(); ++i) {
      if (servers_[i].address == detail->leader().address()) {
        partition.leader = i;
      }
    }
    return;
  }
  const auto& replicas = partition.replicas;
  const auto found = std::find(replicas.begin(), replicas.end(), partition.leader);
  const bool last = found == replicas.end() || found + 1 == replicas.end();
  partition.leader = last ? replicas.front() : *(found + 1);
}

// Channel::WaitForConnected would try again until the deadline, also if the node is down.
bool ConnectOnce(grpc::Channel& channel, std::chrono::system_clock::time_point until) {
  grpc_connectivity_state state = channel.GetState(/*try_to_connect=*/true);
  while ((state == GRPC_CHANNEL_IDLE || state == GRPC_CHANNEL_CONNECTING) &&
         channel.WaitForStateChange(state, until)) {
    state = channel.GetState(/*try_to_connect=*/true);
  }
  return state == GRPC_CHANNEL_READY;
}

void QuorateTarget::Open(grpc::CompletionQueue* queue) {
  if (!pipelined_) {
    return;
  }
  const auto until = std::chrono::system_clock::now() + kTimeout;
  for (Server& server : servers_) {
    for (const auto& channel : server.channels) {
      auto pipeline = std::make_shared<client::GrpcPipeline>(&clock_, queue, channel);
      if (ConnectOnce(*channel, until)) {
        Poll(queue, until, [&] { return pipeline->IsOpen(); });
      }
      server.pipelines.push_back(std::move(pipeline));
    }
  }
}

void QuorateTarget::Close(grpc::CompletionQueue* queue) {
  for (Server& server : servers_) {
    for (const auto& pipeline : server.pipelines) {
      pipeline->Cancel();
      Poll(queue, std::chrono::system_clock::time_point::max(), [&] { return pipeline->IsIdle(); });
    }
    server.pipelines.clear();
  }
}

std::unique_ptr<Operation> QuorateTarget::NewOperation(RequestKind kind, size_t client) {
  switch (kind) {
    case RequestKind::kGet:
      return std::make_unique<QuorateGet>(&QuorateStub::AsyncGet, this, client);
    case RequestKind::kIncrement:
      return std::make_unique<QuorateIncrement>(this, client);
    case RequestKind::kScan:
      return std::make_unique<QuorateScan>(this, client);
    case RequestKind::kTransaction:
      return std::make_unique<QuorateTransaction>(&QuorateStub::AsyncTransact, this, client);
    default:
      return std::make_unique<QuoratePut>(this, client, kind == RequestKind::kConditionalPut, ttl_);
  }
}

}  // namespace

absl::StatusOr<std::unique_ptr<Target>> ConnectQuorate(const Options& options) {
  absl::Status failure;
  for (const std::string& address : options.endpoints) {
    const auto stub = kv::v1::Admin::NewStub(OpenChannels(options, address, 1).front());
    grpc::ClientContext context;
    SetDeadline(&context, std::chrono::seconds(5));
    kv::v1::GetClusterStateResponse state;
    const grpc::Status status =
        stub->GetClusterState(&context, kv::v1::GetClusterStateRequest(), &state);
    if (!status.ok()) {
      failure = absl::UnavailableError(fmt::format("{}: {}", address, status.error_message()));
      continue;
    }
    for (const kv::v1::Keyspace& keyspace : state.keyspaces()) {
      if (keyspace.name() != options.keyspace) {
        continue;
      }
      if (options.watchers != 0 && keyspace.partitions_size() != 1) {
        return absl::FailedPreconditionError(
            fmt::format("--watchers needs a keyspace of one partition; '{}' has {}",
                        options.keyspace, keyspace.partitions_size()));
      }
      return std::make_unique<QuorateTarget>(options, state, keyspace);
    }
    failure = absl::NotFoundError(fmt::format("{}: no keyspace '{}'", address, options.keyspace));
  }
  return failure;
}

}  // namespace quorate::kvbench
