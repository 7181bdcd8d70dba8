// etcd by its own API. All requests go to the leader, which is what it does best.
#include <utility>

#include "bench/etcd.grpc.pb.h"
#include "fmt/format.h"
#include "tools/kvbench/target_grpc.h"

namespace quorate::kvbench {
namespace {

using EtcdStub = etcdserverpb::KV::Stub;

Outcome OutcomeOf(const grpc::Status& status) {
  if (status.ok()) {
    return Outcome::kDone;
  }
  return IsTransient(status) ? Outcome::kTryAgain : Outcome::kFailed;
}

class EtcdRange final
    : public UnaryOperation<EtcdStub, etcdserverpb::RangeRequest, etcdserverpb::RangeResponse> {
 public:
  explicit EtcdRange(EtcdStub* stub) : UnaryOperation(&EtcdStub::AsyncRange), stub_(stub) {}

  void Start(const Request& request, bool /*repeated*/, grpc::CompletionQueue* queue,
             GrpcEvent* answered) override {
    request_.set_key(KeyName(request.key));
    if (request.kind == RequestKind::kScan) {
      request_.set_range_end(std::string(1, '\0'));
      request_.set_limit(static_cast<int64_t>(request.scan_keys));
    }
    Send(stub_, request_, queue, answered);
  }
  Outcome End() override {
    if (status().ok() && response().kvs().empty()) {
      return Outcome::kFailed;
    }
    return OutcomeOf(status());
  }
  [[nodiscard]] std::string error() const override {
    return status().ok() ? "the key is absent: was it loaded?" : UnaryOperation::error();
  }

 private:
  EtcdStub* const stub_;
  etcdserverpb::RangeRequest request_;
};

class EtcdPut final
    : public UnaryOperation<EtcdStub, etcdserverpb::PutRequest, etcdserverpb::PutResponse> {
 public:
  EtcdPut(EtcdStub* stub, ValueSource* values)
      : UnaryOperation(&EtcdStub::AsyncPut), stub_(stub), values_(values) {}

  void Start(const Request& request, bool repeated, grpc::CompletionQueue* queue,
             GrpcEvent* answered) override {
    if (!repeated) {
      request_.set_key(KeyName(request.key));
      values_->Renew(request_.mutable_value());
    }
    Send(stub_, request_, queue, answered);
  }
  Outcome End() override { return OutcomeOf(status()); }

 private:
  EtcdStub* const stub_;
  ValueSource* const values_;
  etcdserverpb::PutRequest request_;
};

class EtcdTarget final : public Target {
 public:
  EtcdTarget(const Options& options, const std::string& leader) : values_(options) {
    for (auto& channel : OpenChannels(options, leader, options.connections)) {
      stubs_.push_back(etcdserverpb::KV::NewStub(std::move(channel)));
    }
  }

  std::unique_ptr<Operation> NewOperation(RequestKind kind, size_t client) override {
    EtcdStub* stub = stubs_[client % stubs_.size()].get();
    if (kind != RequestKind::kPut) {
      return std::make_unique<EtcdRange>(stub);
    }
    return std::make_unique<EtcdPut>(stub, &values_);
  }

 private:
  ValueSource values_;
  std::vector<std::unique_ptr<EtcdStub>> stubs_;
};

bool Leads(const Options& options, const std::string& address, std::string* why) {
  const auto stub = etcdserverpb::Maintenance::NewStub(OpenChannels(options, address, 1).front());
  grpc::ClientContext context;
  SetDeadline(&context, std::chrono::seconds(5));
  context.set_wait_for_ready(true);
  etcdserverpb::StatusResponse answer;
  const grpc::Status status = stub->Status(&context, etcdserverpb::StatusRequest(), &answer);
  if (!status.ok()) {
    *why = fmt::format("{}: {}", address, status.error_message());
  }
  return status.ok() && answer.leader() != 0 && answer.leader() == answer.header().member_id();
}

}  // namespace

absl::StatusOr<std::unique_ptr<Target>> ConnectEtcd(const Options& options) {
  std::string why = "no member says that it leads";
  for (const std::string& address : options.endpoints) {
    if (Leads(options, address, &why)) {
      return std::make_unique<EtcdTarget>(options, address);
    }
  }
  return absl::UnavailableError(why);
}

}  // namespace quorate::kvbench
