#include "server/front/grpc/grpc_scan_call.h"

#include <utility>

#include "kv/v1/key_value.grpc.pb.h"
#include "server/front/scan_pages.h"

namespace quorate {

// gRPC completes this tag when an accepted call ends. That may be in the middle of a page, if the
// client disconnects, or after the GrpcScanCall is deleted.
class GrpcScanCall::EndOfCall final : public GrpcTag {
 public:
  EndOfCall(GrpcWork* work, std::shared_ptr<std::atomic<bool>> given_up)
      : work_(work), given_up_(std::move(given_up)) {
    work_->Begin();
  }

  void Proceed(bool /*ok*/) override {
    given_up_->store(true);
    GrpcWork* const work = work_;
    delete this;
    work->End();
  }

 private:
  GrpcWork* const work_;
  const std::shared_ptr<std::atomic<bool>> given_up_;
};

// The request for one page. The service may still be reading it after the call is deleted.
class GrpcScanCall::Page final : public IncomingRequest<kv::v1::ScanRequest> {
 public:
  explicit Page(GrpcScanCall* call)
      : IncomingRequest(call->environment_.entry, call->method_->entry, call->request_),
        call_(call),
        work_(call->environment_.work) {
    work_->Begin();
    if (call->ticket_) {
      ticket().emplace(*std::move(call->ticket_));
    }
  }
  ~Page() { work_->End(); }

 private:
  void Respond(absl::StatusOr<kv::v1::ScanResponse>&& page) override {
    call_->ticket_.emplace(*std::move(ticket()));
    call_->Send(page);
  }

  GrpcScanCall* const call_;
  GrpcWork* const work_;
};

void GrpcScanCall::Accept(const GrpcScanMethod* method, const GrpcCallEnvironment& environment) {
  auto* call = new GrpcScanCall(method, environment);
  method->Accept(&call->server_context_, &call->stream_, environment.work, call);
}

GrpcScanCall::GrpcScanCall(const GrpcScanMethod* method, const GrpcCallEnvironment& environment)
    : GrpcIncomingCall(method, environment.entry),
      method_(method),
      environment_(environment),
      stream_(&server_context_),
      end_of_call_(new EndOfCall(environment.work, given_up_)) {
  environment_.work->Begin();
  // gRPC requires this before the call is requested.
  server_context_.AsyncNotifyWhenDone(end_of_call_);
}

void GrpcScanCall::End() {
  // In this order: when all work has ended the server goes, and then the entry.
  GrpcWork* const work = environment_.work;
  delete this;
  work->End();
}

void GrpcScanCall::Abandon() {
  end_of_call_->Proceed(false);  // gRPC does not give the tag back
  End();
}

void GrpcScanCall::OnWritten(bool ok) {
  environment_.writes->End(this);
  if (finished_) {
    End();
  } else if (ok) {
    AskForPage();
  } else {
    Send(absl::CancelledError());
  }
}

void GrpcScanCall::Serve() {
  deadline_ = ExplicitDeadline(server_context_, &request_.header(), environment_.clock->Now());
  AskForPage();
}

void GrpcScanCall::AskForPage() {
  std::make_shared<Page>(this)->Enter(
      {.caller = caller_, .deadline = deadline_, .given_up = given_up_}, method_->serve);
}

void GrpcScanCall::Send(const absl::StatusOr<kv::v1::ScanResponse>& page) {
  finished_ = !page.ok() || !AdvanceScan(*page, &request_);
  environment_.writes->Begin(this);
  if (!page.ok()) {
    stream_.Finish(ToGrpc(page.status()), this);
  } else if (finished_) {
    stream_.WriteAndFinish(*page, grpc::WriteOptions(), grpc::Status::OK, this);
  } else {
    stream_.Write(*page, this);
  }
}

}  // namespace quorate
