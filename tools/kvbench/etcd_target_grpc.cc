// etcd by its own API. All requests go to the leader, which is what it does best.
#include <string>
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
  [[nodiscard]] std::string version() const override {
    return std::to_string(response().kvs(0).mod_revision());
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

class EtcdTransaction final
    : public UnaryOperation<EtcdStub, etcdserverpb::TxnRequest, etcdserverpb::TxnResponse> {
 public:
  EtcdTransaction(EtcdStub* stub, ValueSource* values)
      : UnaryOperation(&EtcdStub::AsyncTxn), stub_(stub), values_(values) {}

  void Start(const Request& request, bool repeated, grpc::CompletionQueue* queue,
             GrpcEvent* answered) override {
    if (!repeated) {
      FillPuts(request);
    }
    Send(stub_, request_, queue, answered);
  }
  Outcome End() override {
    return status().ok() && !response().succeeded() ? Outcome::kConflict : OutcomeOf(status());
  }
  [[nodiscard]] std::string error() const override {
    return status().ok() ? "a key has changed since it was read" : UnaryOperation::error();
  }

 private:
  void FillPuts(const Request& request) {
    request_.Clear();
    for (size_t i = 0; i < 2; ++i) {
      etcdserverpb::PutRequest* const put = request_.add_success()->mutable_request_put();
      put->set_key(KeyName(i == 0 ? request.key : request.other_key));
      values_->Renew(put->mutable_value());
      if (request.is_transfer) {
        etcdserverpb::Compare* const compare = request_.add_compare();
        compare->set_target(etcdserverpb::Compare::MOD);
        compare->set_key(put->key());
        compare->set_mod_revision(std::stoll(request.versions[i]));
      }
    }
  }

  EtcdStub* const stub_;
  ValueSource* const values_;
  etcdserverpb::TxnRequest request_;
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
    if (kind == RequestKind::kTransaction) {
      return std::make_unique<EtcdTransaction>(stub, &values_);
    }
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
